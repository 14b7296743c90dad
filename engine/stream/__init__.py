"""Message handling for streams: text in JSON fields, multi-part rules across messages, and redaction."""
