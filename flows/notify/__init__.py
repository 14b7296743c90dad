"""`--notify`: decides what scans and watches announce, and when."""
