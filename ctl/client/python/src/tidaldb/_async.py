"""The public API of the asyncio client."""

import asyncio
import os
import ssl
import threading
from collections.abc import AsyncGenerator, AsyncIterable, AsyncIterator, Callable, Iterable, Mapping
from contextlib import AsyncExitStack
from typing import Any, TypeAlias, TypeVar, cast, overload

import httpx
from typing_extensions import Self, Unpack

from . import _batches, _multi, types
from ._async_pool import AsyncPool
from ._calls import Calls, next_page, reusable
from ._cluster import Cluster, checked_timeout
from ._errors import ProblemError
from ._follow import STREAM_ENDED, BrokenStream, Follower
from ._http import CLOSED, Settings
from ._multi import PreparedRead
from ._replace import DEFAULT_MAX_MISSING, Replacement
from ._results import ChangeBatch, Replaced, Written
from ._retry import Call
from ._values import Model, to_id
from ._wire import NETWORK_ERRORS, Failure, failure_of_error, is_accepted, outcome_of
from .types import Id

T = TypeVar("T")
U = TypeVar("U")
V = TypeVar("V")
_Records: TypeAlias = Iterable[T] | AsyncIterable[T]


class _ThreadState(threading.local):
    """A thread runs one event loop at a time, so it keeps only its latest loop's pool. Earlier loops can then be garbage-collected."""

    pool: AsyncPool | None = None


class AsyncClient:
    """An asyncio client for one cluster. Create one per application: tasks, event loops and forked workers can all share it.

    endpoints are the members' URLs, as a list or a comma-separated string. key is an API key's secret. ca_file is the path of a CA
    certificate to trust instead of the default CAs; for other TLS settings, such as a client certificate, pass an SSLContext as tls.
    timeout is how long to keep retrying each request, in seconds. transport is a custom httpx transport, for testing or tracing.
    """

    def __init__(
        self,
        endpoints: str | Iterable[str],
        key: str | None = None,
        *,
        ca_file: str | os.PathLike[str] | None = None,
        tls: ssl.SSLContext | None = None,
        timeout: float = 30,
        transport: httpx.AsyncBaseTransport | None = None,
    ) -> None:
        self._cluster = Cluster(endpoints)
        self._timeout = checked_timeout(timeout)
        self._settings = Settings(self._cluster.endpoints, key, ca_file, tls, transport)
        self._transport = transport
        self._thread = _ThreadState()
        self._closed = False

    def __repr__(self) -> str:
        return f"AsyncClient({self._cluster.endpoints!r})"

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def aclose(self) -> None:
        """Closes the client and its connections in this event loop. Connections in other loops close when those loops end."""
        if self._closed:
            return

        pool = await self._pool()
        self._closed = True
        await pool.aclose()
        if self._transport is not None:
            await self._transport.aclose()

    def collection(self, name: str = "default", *, timeout: float | None = None) -> "AsyncCollection":
        """Returns a handle to a collection without sending a request. timeout overrides the client's timeout."""
        timeout = self._timeout if timeout is None else checked_timeout(timeout)
        return AsyncCollection(self, Calls(self._cluster, to_id(name, "collection"), timeout))

    async def collections(self, **parameters: Unpack[types.ReadParams]) -> list[types.CollectionSize]:
        """Lists the collections with their sizes."""
        return cast(list[types.CollectionSize], await self._run(self._everywhere().collections(parameters)))

    async def delete_user(self, user: Id, *, idempotency_key: str | None = None) -> Written:
        """Deletes a user's history and list of hidden items from every collection."""
        return await self._run(self._everywhere().delete_user(user, idempotency_key))

    @overload
    async def multi(self, first: PreparedRead[T], second: PreparedRead[U], /) -> tuple[T | ProblemError, U | ProblemError]: ...

    @overload
    async def multi(
        self, first: PreparedRead[T], second: PreparedRead[U], third: PreparedRead[V], /
    ) -> tuple[T | ProblemError, U | ProblemError, V | ProblemError]: ...

    @overload
    async def multi(self, *reads: PreparedRead[T]) -> tuple[T | ProblemError, ...]: ...

    async def multi(self, *reads: PreparedRead[Any]) -> tuple[Any, ...]:
        """Runs up to 32 searches and feeds in one request (multi-search), and returns each one's page or ProblemError, in order.

        The reads come from prepare_search and prepare_feed, on any of this client's collections. Those that fail temporarily are retried
        until the shortest of the collections' timeouts. An error is raised only if the whole call fails.
        """
        return await self._run(_multi.multi(self._cluster, reads))

    async def follow(self, feed: str = "default", **parameters: Unpack[types.FollowParams]) -> AsyncGenerator[ChangeBatch, None]:
        """Streams a change feed from the position `after`, yielding at least one batch a second until you exit the loop.

        If the stream fails, it resumes on another member without skipping or duplicating any changes.
        """
        follower = Follower(self._cluster, feed, parameters, self._timeout)
        while True:
            failure = STREAM_ENDED
            pool = await self._pool()
            try:
                async with AsyncExitStack() as scope:
                    with self._cluster.awaiting(follower.current):
                        response = await pool.open(follower.connect(), scope)
                    if not is_accepted(response):
                        raise BrokenStream(cast(Failure, outcome_of(response, await response.aread())))
                    async for data in response.aiter_bytes():
                        follower.receive(data)
                        if follower.should_read_ahead(response):
                            continue
                        if batch := follower.take():
                            yield batch
            except BrokenStream as broken:
                failure = broken.failure
            except NETWORK_ERRORS as error:
                failure = failure_of_error(error)

            if batch := follower.take():
                yield batch
            await asyncio.sleep(follower.pause_after(failure))

    def _everywhere(self) -> Calls:
        return Calls(self._cluster, "*", self._timeout)

    async def _pool(self) -> AsyncPool:
        if self._closed:
            raise RuntimeError(CLOSED)

        pool = self._thread.pool
        if pool is None or not pool.is_current():
            pool = AsyncPool(self._settings, self._transport)
            self._thread.pool = pool
            await pool.start()
        return pool

    async def _run(self, call: Call[T]) -> T:
        pool = await self._pool()
        return await pool.run(call)


class AsyncCollection:
    """A handle to a collection, returned by AsyncClient.collection.

    Writes wait for a quorum and are applied only once, however often the client retries them. Pass an idempotency_key if you need to retry
    a write from another call or process within 12 hours. Reads see this client's earlier writes unless you pass min_index=0.
    If you cancel a task during a write, the write may still be applied.
    """

    def __init__(self, client: AsyncClient, calls: Calls) -> None:
        self._run = client._run
        self._calls = calls

    def __repr__(self) -> str:
        return f"AsyncCollection({self.name!r})"

    @property
    def name(self) -> str:
        return self._calls.collection

    async def create(self, **settings: Unpack[types.Schema]) -> None:
        """Creates the collection unless it already exists. By default, it has one signal type, "view", and a one-week half-life."""
        await self._run(self._calls.create(settings))

    async def settings(self, **parameters: Unpack[types.ReadParams]) -> types.CollectionAnswer:
        """Returns the collection's settings."""
        return cast(types.CollectionAnswer, await self._run(self._calls.settings(parameters)))

    async def patch_settings(self, patch: Mapping[str, object]) -> types.CollectionAnswer:
        """Updates the settings given in patch and returns the complete settings."""
        return cast(types.CollectionAnswer, await self._run(self._calls.patch_settings(patch)))

    async def rules(self, **parameters: Unpack[types.ReadParams]) -> dict[str, types.Rule]:
        """Returns the merchandising rules by name, including those that are not in force."""
        return cast(dict[str, types.Rule], await self._run(self._calls.rules(parameters)))

    async def set_rule(self, name: str, rule: types.Rule) -> None:
        """Creates a merchandising rule or replaces all of its fields. The other rules do not change."""
        await self._run(self._calls.set_rule(name, rule))

    async def delete_rule(self, name: str) -> None:
        """Deletes a merchandising rule, if it exists."""
        await self._run(self._calls.delete_rule(name))

    async def drop(self) -> None:
        """Deletes the collection and all its data, if it exists. Requires an API key with the operate role."""
        await self._run(self._calls.drop())

    async def put_items(self, items: _Records[Mapping[str, object] | Model], *, idempotency_key: str | None = None) -> Written:
        """Creates items or replaces their attributes (upsert), batching automatically.

        Each item needs an "id"; its other keys become attributes.
        """
        return await self._write(_batches.ITEMS, items, idempotency_key)

    async def replace_all(self, items: _Records[Mapping[str, object] | Model], *, max_missing: float = DEFAULT_MAX_MISSING) -> Replaced:
        """Syncs the collection with a complete catalogue: writes new and changed items, then withdraws those that the catalogue lacks.

        A withdrawn item is gone for every reader, but its totals, its embedding and its places in users' histories count again when it
        returns. Nothing is written if an item is invalid, if an id occurs twice, or if more than the share max_missing of the
        collection's items would be withdrawn. The sync is not atomic: after an error, call it again.
        """
        replacement = Replacement(self._calls, items, max_missing)
        await self._run(replacement.start())
        async for item in _each(items):
            replacement.add(item)
            await asyncio.sleep(0)  # Comparing a long list would otherwise block the event loop for seconds.
        return await self._run(replacement.finish())

    async def get_item(self, id: Id, **parameters: Unpack[types.ReadParams]) -> types.ItemAnswer | None:
        """Returns an item and its signal totals, or None if the item does not exist."""
        return cast(types.ItemAnswer | None, await self._run(self._calls.get_item(id, parameters)))

    async def patch_item(
        self, id: Id, patch: Mapping[str, object], *, if_version: int | None = None, idempotency_key: str | None = None
    ) -> Written:
        """Updates the attributes given in patch.

        A value of None removes the attribute. With if_version, the update only succeeds if the item is still at that version.
        """
        return await self._run(self._calls.patch_item(id, patch, if_version, idempotency_key))

    async def delete_item(self, id: Id, *, if_version: int | None = None, idempotency_key: str | None = None) -> Written:
        """Deletes an item, if it exists, along with its signals and embedding."""
        return await self._run(self._calls.delete_item(id, if_version, idempotency_key))

    async def delete_items(self, ids: _Records[Id], *, idempotency_key: str | None = None) -> Written:
        """Deletes items by id, batching automatically."""
        return await self._write(_batches.DELETIONS, ids, idempotency_key)

    async def delete_matching(self, filter: str) -> Written:
        """Deletes all items that match a filter. If a response is lost, the returned count omits the items deleted by that request."""
        return await self._run(self._calls.delete_matching(filter))

    async def list_items(self, **parameters: Unpack[types.ListParams]) -> types.ItemList:
        """Returns a page of items, ordered by id."""
        return cast(types.ItemList, await self._run(self._calls.list_items(parameters)))

    def item_pages(self, **parameters: Unpack[types.ListParams]) -> AsyncIterator[types.ItemList]:
        """Yields all pages of list_items."""
        return self._pages(self._calls.list_items, parameters)

    async def add_signals(self, signals: _Records[types.Signal | Model], *, idempotency_key: str | None = None) -> Written:
        """Records signals (user interactions), batching automatically."""
        return await self._write(_batches.SIGNALS, signals, idempotency_key)

    async def put_embeddings(self, embeddings: _Records[types.Embedding | Model], *, idempotency_key: str | None = None) -> Written:
        """Stores item embeddings, batching automatically."""
        return await self._write(_batches.EMBEDDINGS, embeddings, idempotency_key)

    async def hide(self, user: Id, item: Id, *, idempotency_key: str | None = None) -> Written:
        """Hides an item from a user's feeds and search results."""
        return await self._write(_batches.HIDES, [{"user": user, "item": item, "op": "hide"}], idempotency_key)

    async def unhide(self, user: Id, item: Id, *, idempotency_key: str | None = None) -> Written:
        """Makes a hidden item visible to the user again."""
        return await self._write(_batches.HIDES, [{"user": user, "item": item, "op": "unhide"}], idempotency_key)

    async def get_user(self, user: Id, **parameters: Unpack[types.UserParams]) -> types.UserHistory:
        """Returns a page of a user's history."""
        return cast(types.UserHistory, await self._run(self._calls.get_user(user, parameters)))

    def user_pages(self, user: Id, **parameters: Unpack[types.UserParams]) -> AsyncIterator[types.UserHistory]:
        """Yields all pages of get_user."""
        return self._pages(lambda page: self._calls.get_user(user, page), parameters)

    async def delete_user(self, user: Id, *, idempotency_key: str | None = None) -> Written:
        """Deletes a user's history and list of hidden items from this collection."""
        return await self._run(self._calls.delete_user(user, idempotency_key))

    async def search(self, q: str = "", **parameters: Unpack[types.SearchParams]) -> types.SearchAnswer:
        """Runs a full-text, vector or hybrid search, optionally filtered by attributes."""
        return cast(types.SearchAnswer, await self._run(self._calls.search(q, parameters)))

    def search_pages(self, q: str = "", **parameters: Unpack[types.SearchParams]) -> AsyncIterator[types.SearchAnswer]:
        """Yields all pages of a search."""
        return self._pages(lambda page: self._calls.search(q, page), parameters)

    async def feed(self, **parameters: Unpack[types.FeedParams]) -> types.FeedAnswer:
        """Returns a page of the ranked feed (recommendations)."""
        return cast(types.FeedAnswer, await self._run(self._calls.feed(parameters)))

    def feed_pages(self, **parameters: Unpack[types.FeedParams]) -> AsyncIterator[types.FeedAnswer]:
        """Yields all pages of the ranked feed."""
        return self._pages(self._calls.feed, parameters)

    def prepare_search(self, q: str = "", **parameters: Unpack[types.SearchParams]) -> PreparedRead[types.SearchAnswer]:
        """Returns a search for AsyncClient.multi, without sending a request. It takes the parameters of search, except region."""
        return _multi.prepare(self._calls, "search", {**parameters, "q": q or None})

    def prepare_feed(self, **parameters: Unpack[types.FeedParams]) -> PreparedRead[types.FeedAnswer]:
        """Returns a feed for AsyncClient.multi, without sending a request. It takes the parameters of feed, except region."""
        return _multi.prepare(self._calls, "feed", parameters)

    async def _write(self, kind: _batches.Kind, records: _Records[object], key: str | None) -> Written:
        write = _batches.BatchedWrite(self._calls, kind, records, key)
        with write.reporting():
            async for record in _each(records):
                if call := write.add(record):
                    await self._run(call)
            return await self._run(write.finish())

    async def _pages(self, read: Callable[[Mapping[str, Any]], Call[Any]], first: Mapping[str, Any]) -> AsyncIterator[Any]:
        parameters: Mapping[str, Any] | None = reusable(first)
        while parameters is not None:
            page = await self._run(read(parameters))
            parameters = next_page(parameters, page)
            yield page


async def _each(records: _Records[T]) -> AsyncIterator[T]:
    if isinstance(records, AsyncIterable):
        async for record in records:
            yield record
    else:
        for record in records:
            yield record
