"""Azure Blob Storage (`az://`, `abfs://`). adlfs finds credentials and account; Azure's own client sends requests."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

from gossip.connectors.objects.access import CONNECT_SECONDS, READ_SECONDS
from gossip.connectors.objects.buckets import NOT_THE_STORE, PAGE_KEYS, BucketStore, Page
from gossip.connectors.objects.entries import STRONG, Entry, version_of
from gossip.connectors.objects.failures import CutShortError, ForeignError, lowered


class AzureStore(BucketStore):
    """Blobs are read as they are stored, whatever their `Content-Encoding`."""

    def _path(self) -> str:
        from adlfs import AzureBlobFileSystem

        path: str = AzureBlobFileSystem._strip_protocol(self.place.url)  # noqa: SLF001 - parses `container@account`
        return path

    def _with(self, container: str, work: Callable[[Any, dict[str, Any]], Awaitable[Any]]) -> Any:
        """Run `work` with the container's client and the request options, and return its result."""
        from fsspec.asyn import sync

        fs = self.fs
        options = {"connection_timeout": CONNECT_SECONDS, "read_timeout": READ_SECONDS}
        options |= fs._timeout_kwargs  # noqa: SLF001 - the user's timeouts

        async def request() -> Any:
            async with fs.service_client.get_container_client(container=container) as client:
                # Gossip retries by itself, and two layers of retries would multiply.
                return await work(client, {**options, "retry_total": 0, "raw_response_hook": _refuse_others})

        return sync(fs.loop, request)

    def _page(self, bucket: str, prefix: str, token: str | None, after: str = "") -> Page:
        async def page(client: Any, options: dict[str, Any]) -> Page:
            options |= {"start_from": after} if after else {}
            blobs = client.list_blobs(name_starts_with=prefix or None, results_per_page=PAGE_KEYS, **options)
            pages = blobs.by_page(continuation_token=token)
            return [_entry(blob) async for blob in await anext(pages)], pages.continuation_token

        found: Page = self._with(bucket, page)
        return found

    def _head(self, bucket: str, name: str) -> Entry:
        return _entry(self._with(bucket, lambda one, more: one.get_blob_client(name).get_blob_properties(**more)))

    def _get(self, entry: Entry, start: int, end: int) -> bytes:
        from azure.core import MatchConditions

        bucket, name = self._named(entry.key)
        tag = entry.version[len(STRONG) :].strip('"')  # a listing has it without its quotes
        same = {"etag": f'"{tag}"', "match_condition": MatchConditions.IfNotModified} if entry.strong else {}

        async def download(client: Any, options: dict[str, Any]) -> Any:
            more = {**options, **same, "decompress": False, "raw_request_hook": _once()}
            return await (await client.download_blob(name, start, end - start, **more)).readall()

        data: bytes = self._with(bucket, download)
        return data


def _entry(blob: Any) -> Entry:
    return Entry(blob["name"], int(blob["size"]), version_of({"etag": blob["etag"]}))


def _refuse_others(exchange: Any) -> None:
    """Reject a success or "not found" response that lacks Azure's request id: it is not from the service."""
    answer = exchange.http_response
    headers = lowered(answer.headers)
    if "x-ms-request-id" not in headers and (answer.status_code < 300 or answer.status_code in (404, 410)):
        page = answer.status_code < 300 and headers.get("content-type", "").startswith("text/html")
        raise ForeignError(f"{NOT_THE_STORE} ({'a web page' if page else f'HTTP {answer.status_code}'})")


def _once() -> Callable[[Any], None]:
    """Return a hook that rejects a second request. The client restarts a broken download even with retries off."""
    made: list[None] = []

    def before(_request: Any) -> None:
        if made:
            raise CutShortError("the answer broke off")
        made.append(None)

    return before
