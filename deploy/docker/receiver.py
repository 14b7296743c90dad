"""An example of a receiver for `notify`: it checks each message's Standard Webhooks signature, and prints it."""

import base64
import hmac
import json
import os
import sys
import time
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

BODY_BYTES_MAX, AGE_SECONDS_MAX = 1 << 20, 300


def is_signed(headers: Message, body: bytes, secret: str) -> bool:
    """Whether a message was signed with the secret, and recently."""
    key = base64.b64decode(secret.removeprefix("whsec_")) if secret.startswith("whsec_") else secret.encode()
    sent = headers.get("webhook-timestamp", "")
    if not sent.isdecimal() or abs(time.time() - float(sent)) > AGE_SECONDS_MAX:
        return False
    signed = f"{headers.get('webhook-id')}.{sent}.".encode() + body
    expected = b"v1," + base64.b64encode(hmac.digest(key, signed, "sha256"))
    return any(hmac.compare_digest(expected, one.encode()) for one in headers.get("webhook-signature", "").split())


class Handler(BaseHTTPRequestHandler):
    """Takes messages at any path."""

    timeout = 10

    def do_POST(self) -> None:
        """Print a message. A receiver that acts on messages should skip a `webhook-id` that it has seen."""
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or int(length) > BODY_BYTES_MAX:
            self.send_error(400)
        elif not is_signed(self.headers, body := self.rfile.read(int(length)), os.environ["GOSSIP_NOTIFY_SECRET"]):
            self.send_error(401)
        else:
            sys.stdout.write(json.dumps(json.loads(body), indent=2) + "\n")
            sys.stdout.flush()
            self.send_response(204)
            self.end_headers()


if __name__ == "__main__":
    ThreadingHTTPServer(("", 8080), Handler).serve_forever()
