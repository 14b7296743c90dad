"""`s3://`, of any provider."""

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
        fs.retries = 1  # ours know permits and retry deadline
        return fs, root

    async def _call(self, fs: Any, method: str, asked: dict[str, Any]) -> Any:
        await fs.set_session()
        client = await fs.get_s3(asked["Bucket"])
        client.meta.events.register("response-received.s3", _refuse_pages, unique_id="gossip")
        try:
            return await fs._call_s3(method, **asked)  # noqa: SLF001 - the public form gives a body for another thread
        except FileNotFoundError as err:
            if method != "head_object" and traces_of(err).code is None:
                raise ForeignError(f"{NOT_THE_STORE} (HTTP 404)") from err
            raise

    def _page(self, bucket: str, prefix: str, token: str | None) -> Page:
        asked = {"Bucket": bucket, "Prefix": prefix, "MaxKeys": PAGE_KEYS}
        way, _, place = (token or "").partition(" ")
        page = self._run(self._call, "list_objects_v2", asked | ({way: place} if token else {}))
        if not page.keys() & {"Contents", "IsTruncated", "KeyCount", "Name"}:
            raise ForeignError(NOT_THE_STORE)
        entries = [Entry(one["Key"], int(one["Size"]), version_of(one)) for one in page.get("Contents", ())]
        if not page.get("IsTruncated"):
            return entries, None
        if page.get("NextContinuationToken"):
            return entries, f"ContinuationToken {page['NextContinuationToken']}"
        if entries:  # some stores say that more follows, and give no token
            return entries, f"StartAfter {entries[-1].key}"
        raise PermanentError(f"{self.place.shown}: the store cuts its listing short, and does not say how to go on")

    def _head(self, bucket: str, name: str) -> Entry:
        asked = {"Bucket": bucket, "Key": name}
        try:
            found = self._run(self._call, "head_object", asked)
        except FileNotFoundError:
            found = None
        if found is None:  # an answer to HEAD has no code: the key may be missing, the bucket, or a proxy's route
            found = self._run(self._call, "get_object", asked)
            self.fs.loop.call_soon_threadsafe(found["Body"].close)
        # A listing has no version ids, and what is compared must be the same.
        return Entry(name, int(found.get("ContentLength", -1)), version_of({"ETag": found.get("ETag")}))

    async def _answer(self, fs: Any, entry: Entry, span: str | None) -> Answer:
        bucket, name = self._named(entry.key)
        asked = {"Bucket": bucket, "Key": name} | ({"Range": span} if span else {})
        if entry.version.startswith(f'{STRONG}"'):
            asked["IfMatch"] = entry.version[len(STRONG) :]
        found = await self._call(fs, "get_object", asked)
        body, now = found["Body"], found.get("ETag")
        # Not every store looks at If-Match. One that unpacks an object makes its tag weak.
        if "IfMatch" in asked and now and now.removeprefix("W/").strip('"') != asked["IfMatch"].strip('"'):
            body.close()
            raise ChangedError(f"{self.shown(entry.key)}: {CHANGED}")
        return Answer(lowered(found["ResponseMetadata"]["HTTPHeaders"]), body.read, body.close)


def _refuse_pages(response_dict: dict[str, Any] | None, **_: object) -> None:
    """Sees each answer as it came: botocore takes a web page for an empty listing, an object, or HTTP 500."""
    if response_dict is None:
        return
    headers, body = lowered(response_dict["headers"]), response_dict["body"]
    page = headers.get("content-type", "").startswith("text/html") and response_dict["status_code"] < 300
    listing = isinstance(body, bytes) and b"<ListBucketResult" in body
    # What a store says of an object that is a page has its tag.
    if page and not listing and ("etag" not in headers or (isinstance(body, bytes) and body)):
        if not isinstance(body, bytes):
            body.close()
        raise ForeignError(f"{NOT_THE_STORE} (a web page)")
