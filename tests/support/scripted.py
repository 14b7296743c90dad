"""A server on loopback whose responses a function gives, and a listing in Gitea's form for it."""

import json

from tests.support.stores.service import Reply, Service


class Scripted(Service):
    """Answers each request with `answer(request)`."""

    def __init__(self, answer):
        super().__init__()
        self.answer = answer

    def url(self, path=""):
        """The name of the organisation `acme` on this server, with `path` as further options."""
        return f"org+{self.address}/acme?kind=gitea{path and '&'}{path}"

    def key_of(self, request):
        """No request is about an object."""

    def usual(self, request):
        """The response of the function."""
        return self.answer(request)


def in_turn(*replies):
    """A function that gives the replies one after the other, and then repeats the last."""
    left = list(replies)
    return lambda _request: left.pop(0) if len(left) > 1 else left[0]


def as_json(value, **headers):
    """A successful response. An underscore in the name of a header stands for a hyphen."""
    return Reply(200, {name.replace("_", "-"): str(text) for name, text in headers.items()}, json.dumps(value).encode())


def repository(request, number, **fields):
    """An item of Gitea's listing."""
    url = f"http://{request.headers['Host']}/acme/app-{number}.git"
    return {"id": number, "full_name": f"acme/app-{number}", "clone_url": url, **fields}
