"""The public API of the asyncio client."""

import asyncio
import os
import ssl
import threading
from collections.abc import AsyncGenerator, AsyncIterable, AsyncIterator, Callable, Iterable, Mapping
from contextlib import AsyncExitStack
from typing import Any, TypeAlias, TypeVar, cast

import httpx
from typing_extensions import Self, Unpack

from . import _batches, types
from ._async_pool import AsyncPool
from ._calls import Calls, next_page, reusable
from ._cluster import Cluster, checked_timeout
from ._follow import STREAM_ENDED, BrokenStream, Follower
from ._http import CLOSED, Settings
from ._results import ChangeBatch, Written
from ._retry import Call
from ._values import Model, to_id
from ._wire import NETWORK_ERRORS, Failure, failure_of_error, is_accepted, outcome_of
from .types import Id

T = TypeVar("T")
_Records: TypeAlias = Iterable[T] | AsyncIterable[T]


class _ThreadState(threading.local):
    """A thread runs one event loop at a time, so it keeps only its latest loop's pool. Earlier loops can then be garbage-collected."""

    pool: AsyncPool | None = None


class AsyncClient:
    """An asyncio client for one cluster. Create one per application: tasks, event loops and forked workers can all share it.

    endpoints are the URLs of members, as a list or separated by commas. key is the secret of an API key. ca_file has the only
    authority to trust, and tls is for other settings, such as a client certificate. timeout is the number of seconds for which each
    request is retried. transport replaces the network, for tests and tracing.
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
        """Returns a collection without sending a request. timeout replaces that of the client."""
        timeout = self._timeout if timeout is None else checked_timeout(timeout)
        return AsyncCollection(self, Calls(self._cluster, to_id(name, "collection"), timeout))

    async def collections(self, **parameters: Unpack[types.ReadParams]) -> list[types.CollectionSize]:
        """Lists the collections with their sizes."""
        return cast(list[types.CollectionSize], await self._run(self._everywhere().collections(parameters)))

    async def delete_user(self, user: Id, *, idempotency_key: str | None = None) -> Written:
        """Deletes the history and the hidden items of a user in every collection."""
        return await self._run(self._everywhere().delete_user(user, idempotency_key))

    async def follow(self, feed: str = "default", **parameters: Unpack[types.FollowParams]) -> AsyncGenerator[ChangeBatch, None]:
        """Yields the changes after the position `after` in batches, at least one a second, until the loop is left.

        After a failure it continues on another member, and neither skips nor repeats a change.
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
                        for batch in follower.receive(data):
                            yield batch
            except BrokenStream as broken:
                failure = broken.failure
            except NETWORK_ERRORS as error:
                failure = failure_of_error(error)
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
    """A collection, from AsyncClient.collection.

    A write waits for a majority, and is applied once however often it is retried. Pass an idempotency_key to be able to repeat it from
    another call or process within 12 hours. A read includes the earlier writes of the same client, unless it has min_index=0.
    A write whose task is cancelled may have been applied.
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
        """Creates the collection, by default with the signal type view and a half-life of a week. An existing one keeps its settings."""
        await self._run(self._calls.create(settings))

    async def settings(self, **parameters: Unpack[types.ReadParams]) -> types.CollectionAnswer:
        """Reads the settings."""
        return cast(types.CollectionAnswer, await self._run(self._calls.settings(parameters)))

    async def patch_settings(self, patch: Mapping[str, object]) -> types.CollectionAnswer:
        """Changes the settings that patch names, and returns all settings."""
        return cast(types.CollectionAnswer, await self._run(self._calls.patch_settings(patch)))

    async def drop(self) -> None:
        """Deletes the collection with all its data, if it exists. The key needs the role operate."""
        await self._run(self._calls.drop())

    async def put_items(self, items: _Records[Mapping[str, object] | Model], *, idempotency_key: str | None = None) -> Written:
        """Creates any number of items, or replaces their attributes. Each has an "id", and its other keys are its attributes."""
        return await self._write(_batches.ITEMS, items, idempotency_key)

    async def get_item(self, id: Id, **parameters: Unpack[types.ReadParams]) -> types.ItemAnswer | None:
        """Reads an item with the totals of its signals, or returns None if there is no such item."""
        return cast(types.ItemAnswer | None, await self._run(self._calls.get_item(id, parameters)))

    async def patch_item(
        self, id: Id, patch: Mapping[str, object], *, if_version: int | None = None, idempotency_key: str | None = None
    ) -> Written:
        """Changes the attributes that patch names; None removes one. With if_version, the item must still have that version."""
        return await self._run(self._calls.patch_item(id, patch, if_version, idempotency_key))

    async def delete_item(self, id: Id, *, if_version: int | None = None, idempotency_key: str | None = None) -> Written:
        """Deletes an item with its signals and its embedding, if it exists."""
        return await self._run(self._calls.delete_item(id, if_version, idempotency_key))

    async def delete_items(self, ids: _Records[Id], *, idempotency_key: str | None = None) -> Written:
        """Deletes any number of items by their ids."""
        return await self._write(_batches.DELETIONS, ids, idempotency_key)

    async def delete_matching(self, filter: str) -> Written:
        """Deletes all items that match a filter. The count in the result lacks the items of a request whose response was lost."""
        return await self._run(self._calls.delete_matching(filter))

    async def list_items(self, **parameters: Unpack[types.ListParams]) -> types.ItemList:
        """Reads a page of items in the order of their ids."""
        return cast(types.ItemList, await self._run(self._calls.list_items(parameters)))

    def item_pages(self, **parameters: Unpack[types.ListParams]) -> AsyncIterator[types.ItemList]:
        """Yields all pages of list_items."""
        return self._pages(self._calls.list_items, parameters)

    async def add_signals(self, signals: _Records[types.Signal | Model], *, idempotency_key: str | None = None) -> Written:
        """Counts any number of signals."""
        return await self._write(_batches.SIGNALS, signals, idempotency_key)

    async def put_embeddings(self, embeddings: _Records[types.Embedding | Model], *, idempotency_key: str | None = None) -> Written:
        """Sets the embeddings of any number of items."""
        return await self._write(_batches.EMBEDDINGS, embeddings, idempotency_key)

    async def hide(self, user: Id, item: Id, *, idempotency_key: str | None = None) -> Written:
        """Leaves an item out of the feeds and searches of a user."""
        return await self._write(_batches.HIDES, [{"user": user, "item": item, "op": "hide"}], idempotency_key)

    async def unhide(self, user: Id, item: Id, *, idempotency_key: str | None = None) -> Written:
        """Reverses hide."""
        return await self._write(_batches.HIDES, [{"user": user, "item": item, "op": "unhide"}], idempotency_key)

    async def get_user(self, user: Id, **parameters: Unpack[types.UserParams]) -> types.UserHistory:
        """Reads a page of the history of a user."""
        return cast(types.UserHistory, await self._run(self._calls.get_user(user, parameters)))

    def user_pages(self, user: Id, **parameters: Unpack[types.UserParams]) -> AsyncIterator[types.UserHistory]:
        """Yields all pages of get_user."""
        return self._pages(lambda page: self._calls.get_user(user, page), parameters)

    async def delete_user(self, user: Id, *, idempotency_key: str | None = None) -> Written:
        """Deletes the history and the hidden items of a user in this collection."""
        return await self._run(self._calls.delete_user(user, idempotency_key))

    async def search(self, q: str = "", **parameters: Unpack[types.SearchParams]) -> types.SearchAnswer:
        """Finds items by their words, attributes and embeddings."""
        return cast(types.SearchAnswer, await self._run(self._calls.search(q, parameters)))

    def search_pages(self, q: str = "", **parameters: Unpack[types.SearchParams]) -> AsyncIterator[types.SearchAnswer]:
        """Yields all pages of a search."""
        return self._pages(lambda page: self._calls.search(q, page), parameters)

    async def feed(self, **parameters: Unpack[types.FeedParams]) -> types.FeedAnswer:
        """Reads a page of the ranked feed."""
        return cast(types.FeedAnswer, await self._run(self._calls.feed(parameters)))

    def feed_pages(self, **parameters: Unpack[types.FeedParams]) -> AsyncIterator[types.FeedAnswer]:
        """Yields all pages of the ranked feed."""
        return self._pages(self._calls.feed, parameters)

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
