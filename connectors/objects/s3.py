"""Amazon S3 and compatible stores (`s3://`)."""

from __future__ import annotations

from typing import Any

from gossip.connectors.objects.answers import Answer, AnswerStore
from gossip.connectors.objects.buckets import NOT_THE_STORE, PAGE_KEYS, BucketStore, Page
from gossip.connectors.objects.entries import STRONG, Entry, version_of
from gossip.connectors.objects.failures import CHANGED, ChangedError, ForeignError, lowered, traces_of
from gossip.schemas.errors import PermanentError


class S3Store(AnswerStore, BucketStore):
    """Objects are read as they are stored, whatever their `Content-Encoding`."""

    def _connect(self) -> tuple[Any, str]:
        fs, root = super()._connect()
        fs.retries = 1  # Gossip's own retries respect the request limit and the retry deadline
        return fs, root

    async def _call(self, fs: Any, method: str, params: dict[str, Any]) -> Any:
        await fs.set_session()
        client = await fs.get_s3(params["Bucket"])
        client.meta.events.register("response-received.s3", _refuse_pages, unique_id="gossip")
        try:
            return await fs._call_s3(method, **params)  # noqa: SLF001 - the public form gives a body for another thread
        except FileNotFoundError as err:
            if method != "head_object" and traces_of(err).code is None:
                raise ForeignError(f"{NOT_THE_STORE} (HTTP 404)") from err
            raise

    def _page(self, bucket: str, prefix: str, token: str | None, after: str = "") -> Page:
        params = {"Bucket": bucket, "Prefix": prefix, "MaxKeys": PAGE_KEYS}
        way, _, place = (token or f"StartAfter {after}").partition(" ")
        page = self._run(self._call, "list_objects_v2", params | ({way: place} if place else {}))
        if not page.keys() & {"Contents", "IsTruncated", "KeyCount", "Name"}:
            raise ForeignError(NOT_THE_STORE)
        entries = [Entry(one["Key"], int(one["Size"]), version_of(one)) for one in page.get("Contents", ())]
        if not page.get("IsTruncated"):
            return entries, None
        if page.get("NextContinuationToken"):
            return entries, f"ContinuationToken {page['NextContinuationToken']}"
        if entries:  # some stores report that more follows but give no token
            return entries, f"StartAfter {entries[-1].key}"
        raise PermanentError(f"{self.place.shown}: the store cuts its listing short, and does not say how to go on")

    def _head(self, bucket: str, name: str) -> Entry:
        params = {"Bucket": bucket, "Key": name}
        try:
            found = self._run(self._call, "head_object", params)
        except FileNotFoundError:
            found = None
        if found is None:  # a HEAD response has no error code to tell a missing key from a missing bucket or route
            found = self._run(self._call, "get_object", params)
            self.fs.loop.call_soon_threadsafe(found["Body"].close)
        # Use only the ETag: a listing has no version ids, and the two versions must be comparable.
        return Entry(name, int(found.get("ContentLength", -1)), version_of({"ETag": found.get("ETag")}))

    async def _answer(self, fs: Any, entry: Entry, span: str | None) -> Answer:
        bucket, name = self._named(entry.key)
        params = {"Bucket": bucket, "Key": name} | ({"Range": span} if span else {})
        if entry.version.startswith(f'{STRONG}"'):
            params["IfMatch"] = entry.version[len(STRONG) :]
        found = await self._call(fs, "get_object", params)
        body, now = found["Body"], found.get("ETag")
        # Not every store honours If-Match. One that decompresses an object makes its ETag weak.
        if "IfMatch" in params and now and now.removeprefix("W/").strip('"') != params["IfMatch"].strip('"'):
            body.close()
            raise ChangedError(f"{self.shown(entry.key)}: {CHANGED}")
        return Answer(lowered(found["ResponseMetadata"]["HTTPHeaders"]), body.read, body.close)


def _refuse_pages(response_dict: dict[str, Any] | None, **_: object) -> None:
    """Reject web pages before botocore parses them: it would read one as an empty listing, an object or HTTP 500."""
    if response_dict is None:
        return
    headers, body = lowered(response_dict["headers"]), response_dict["body"]
    page = headers.get("content-type", "").startswith("text/html") and response_dict["status_code"] < 300
    listing = isinstance(body, bytes) and b"<ListBucketResult" in body
    # An object that really is an HTML page comes with an ETag.
    if page and not listing and ("etag" not in headers or (isinstance(body, bytes) and body)):
        if not isinstance(body, bytes):
            body.close()
        raise ForeignError(f"{NOT_THE_STORE} (a web page)")
