"""Notifications: their content, their routes, the queue that keeps them, and the clients that send them."""
