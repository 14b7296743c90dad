"""Git hosts: the names of organisations, their listings, and one module that describes each host's API."""
