"""Google Cloud Storage (`gs://`) through the JSON API. gcsfs supplies credentials, endpoint and connections.

The requests are built here, because gcsfs retries its own, drops the status of errors, and decompresses stored gzip.
"""

from __future__ import annotations

import json
from contextlib import suppress
from typing import Any
from urllib.parse import quote

from gossip.connectors.objects.answers import Answer, AnswerStore
from gossip.connectors.objects.buckets import NOT_THE_STORE, PAGE_KEYS, BucketStore, Page
from gossip.connectors.objects.entries import STRONG, Entry, version_of
from gossip.connectors.objects.failures import CHANGED, ChangedError, ForeignError, StatusError, lowered

_FIELDS = "name,size,etag,generation"
_ERROR_BYTES_MAX = 64 * 1024


class GcsStore(AnswerStore, BucketStore):
    """Reads objects as they are stored. One with `Content-Encoding: gzip` is later unpacked like any gzip file."""

    def _page(self, bucket: str, prefix: str, token: str | None, after: str = "") -> Page:
        params = {"prefix": prefix, "maxResults": str(PAGE_KEYS), "fields": f"items({_FIELDS}),nextPageToken"}
        params |= {"startOffset": after} if after else {}
        page = self._run(_get_json, f"b/{quote(bucket)}/o", params | ({"pageToken": token} if token else {}))
        return list(map(_entry, page.get("items", ()))), page.get("nextPageToken")

    def _head(self, bucket: str, name: str) -> Entry:
        return _entry(self._run(_get_json, _object(bucket, name), {"fields": _FIELDS}))

    async def _answer(self, fs: Any, entry: Entry, span: str | None) -> Answer:
        generation = entry.version[len(STRONG) :]
        url = f"{fs.base.removesuffix('storage/v1/')}download/storage/v1/{_object(*self._named(entry.key))}"
        params = {"alt": "media"} | ({"ifGenerationMatch": generation} if generation.isdecimal() else {})
        # Without this header a gzip-encoded object arrives decompressed, longer than listed, and ignoring the range.
        headers = {"Accept-Encoding": "gzip"} | ({"Range": span} if span else {})
        answer = await _get(fs, url, params, headers, unpack=False)
        now = answer.headers.get("x-goog-generation")
        if now is None and answer.content_type == "text/html":
            answer.close()
            raise ForeignError(f"{NOT_THE_STORE} (a web page)")
        if "ifGenerationMatch" in params and now not in (None, generation):
            answer.close()
            raise ChangedError(f"{self.shown(entry.key)}: {CHANGED}")
        return Answer(lowered(answer.headers), answer.content.read, answer.close)


def _object(bucket: str, name: str) -> str:
    return f"b/{quote(bucket)}/o/{quote(name, safe='')}"


def _entry(found: dict[str, Any]) -> Entry:
    return Entry(found["name"], int(found["size"]), version_of(found))


async def _get_json(fs: Any, path: str, params: dict[str, str]) -> dict[str, Any]:
    async with await _get(fs, fs.base + path, params, {}, unpack=True) as answer:
        body = await answer.read()
    with suppress(ValueError):
        if isinstance(found := json.loads(body), dict):
            return found
    raise ForeignError(NOT_THE_STORE + (" (a web page)" if answer.content_type == "text/html" else ""))


async def _get(fs: Any, url: str, params: dict[str, str], headers: dict[str, str], *, unpack: bool) -> Any:
    """Send a GET and return aiohttp's response. An error status raises."""
    fs.credentials.apply(headers)
    if fs.requester_pays:
        params = {**params, "userProject": fs.requester_pays if isinstance(fs.requester_pays, str) else fs.project}
    session = await fs._set_session()  # noqa: SLF001 - the public form is for other threads
    answer = await session.get(url, params=params, headers=headers, timeout=fs.requests_timeout, auto_decompress=unpack)
    if answer.status < 300:
        return answer
    async with answer:
        body = await Answer({}, answer.content.read, answer.close).up_to(_ERROR_BYTES_MAX)
    code = _reason(body)
    if answer.status == 404 and (b"bucket does not exist" in body or (code and url.endswith("/o"))):
        code = "NoSuchBucket"
    # Errors of downloads are plain text, not JSON.
    if answer.status == 404 and code is None and not body.startswith(b"No such object"):
        raise ForeignError(f"{NOT_THE_STORE} (HTTP 404)")
    raise StatusError(answer.status, lowered(answer.headers), code)


def _reason(body: bytes) -> str | None:
    """Return the code in an error response of the API, or None if the body is not such an error."""
    with suppress(ValueError, LookupError, TypeError, AttributeError):
        error = json.loads(body)["error"]
        return str((error.get("errors") or [{}])[0].get("reason") or error["code"])
    return None
