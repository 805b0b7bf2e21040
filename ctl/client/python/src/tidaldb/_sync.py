"""The public API of the synchronous client."""

import os
import ssl
import time
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from contextlib import ExitStack
from typing import Any, TypeVar, cast, overload

import httpx
from typing_extensions import Self, Unpack

from . import _batches, _multi, types
from ._calls import Calls, next_page, reusable
from ._cluster import Cluster, checked_timeout
from ._errors import ProblemError
from ._follow import STREAM_ENDED, BrokenStream, Follower
from ._fork import PerProcess
from ._http import CLOSED, Settings
from ._multi import PreparedRead
from ._replace import DEFAULT_MAX_MISSING, Replacement
from ._results import ChangeBatch, Replaced, Written
from ._retry import Call
from ._sync_pool import Pool
from ._values import Model, to_id
from ._wire import NETWORK_ERRORS, Failure, failure_of_error, is_accepted, outcome_of
from .types import Id

T = TypeVar("T")
U = TypeVar("U")
V = TypeVar("V")


class Client:
    """A client for one cluster. Create one per application: threads and forked workers can all share it.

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
        transport: httpx.BaseTransport | None = None,
    ) -> None:
        self._cluster = Cluster(endpoints)
        self._timeout = checked_timeout(timeout)
        settings = Settings(self._cluster.endpoints, key, ca_file, tls, transport)
        self._pools = PerProcess(lambda: Pool(settings, transport), Pool.disown)
        self._closed = False

    def __repr__(self) -> str:
        return f"Client({self._cluster.endpoints!r})"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the connections."""
        if not self._closed:
            self._closed = True
            self._pools.get().close()

    def collection(self, name: str = "default", *, timeout: float | None = None) -> "Collection":
        """Returns a handle to a collection without sending a request. timeout overrides the client's timeout."""
        timeout = self._timeout if timeout is None else checked_timeout(timeout)
        return Collection(self, Calls(self._cluster, to_id(name, "collection"), timeout))

    def collections(self, **parameters: Unpack[types.ReadParams]) -> list[types.CollectionSize]:
        """Lists the collections with their sizes."""
        return cast(list[types.CollectionSize], self._run(self._everywhere().collections(parameters)))

    def delete_user(self, user: Id, *, idempotency_key: str | None = None) -> Written:
        """Deletes a user's history and list of hidden items from every collection."""
        return self._run(self._everywhere().delete_user(user, idempotency_key))

    @overload
    def multi(self, first: PreparedRead[T], second: PreparedRead[U], /) -> tuple[T | ProblemError, U | ProblemError]: ...

    @overload
    def multi(
        self, first: PreparedRead[T], second: PreparedRead[U], third: PreparedRead[V], /
    ) -> tuple[T | ProblemError, U | ProblemError, V | ProblemError]: ...

    @overload
    def multi(self, *reads: PreparedRead[T]) -> tuple[T | ProblemError, ...]: ...

    def multi(self, *reads: PreparedRead[Any]) -> tuple[Any, ...]:
        """Runs up to 32 searches and feeds in one request (multi-search), and returns each one's page or ProblemError, in order.

        The reads come from prepare_search and prepare_feed, on any of this client's collections. Those that fail temporarily are retried
        until the shortest of the collections' timeouts. An error is raised only if the whole call fails.
        """
        return self._run(_multi.multi(self._cluster, reads))

    def follow(self, feed: str = "default", **parameters: Unpack[types.FollowParams]) -> Generator[ChangeBatch, None, None]:
        """Streams a change feed from the position `after`, yielding at least one batch a second until you exit the loop.

        If the stream fails, it resumes on another member without skipping or duplicating any changes.
        """
        follower = Follower(self._cluster, feed, parameters, self._timeout)
        while True:
            failure = STREAM_ENDED
            pool = self._pool()
            try:
                with ExitStack() as scope:
                    with self._cluster.awaiting(follower.current):
                        response = pool.open(follower.connect(), scope)
                    if not is_accepted(response):
                        raise BrokenStream(cast(Failure, outcome_of(response, response.read())))
                    for data in response.iter_bytes():
                        follower.receive(data)
                        if follower.should_read_ahead(response):
                            continue
                        if batch := follower.take():
                            yield batch
                        if pool is not self._pool():
                            break  # The consumer has forked, and this stream belongs to its parent.
            except BrokenStream as broken:
                failure = broken.failure
            except NETWORK_ERRORS as error:
                failure = failure_of_error(error)

            if batch := follower.take():
                yield batch
            time.sleep(follower.pause_after(failure))

    def _everywhere(self) -> Calls:
        return Calls(self._cluster, "*", self._timeout)

    def _pool(self) -> Pool:
        if self._closed:
            raise RuntimeError(CLOSED)
        return self._pools.get()

    def _run(self, call: Call[T]) -> T:
        return self._pool().run(call)


class Collection:
    """A handle to a collection, returned by Client.collection.

    Writes wait for a quorum and are applied only once, however often the client retries them. Pass an idempotency_key if you need to retry
    a write from another call or process within 12 hours. Reads see this client's earlier writes unless you pass min_index=0.
    """

    def __init__(self, client: Client, calls: Calls) -> None:
        self._run = client._run
        self._calls = calls

    def __repr__(self) -> str:
        return f"Collection({self.name!r})"

    @property
    def name(self) -> str:
        return self._calls.collection

    def create(self, **settings: Unpack[types.Schema]) -> None:
        """Creates the collection unless it already exists. By default, it has one signal type, "view", and a one-week half-life."""
        self._run(self._calls.create(settings))

    def settings(self, **parameters: Unpack[types.ReadParams]) -> types.CollectionAnswer:
        """Returns the collection's settings."""
        return cast(types.CollectionAnswer, self._run(self._calls.settings(parameters)))

    def patch_settings(self, patch: Mapping[str, object]) -> types.CollectionAnswer:
        """Updates the settings given in patch and returns the complete settings."""
        return cast(types.CollectionAnswer, self._run(self._calls.patch_settings(patch)))

    def rules(self, **parameters: Unpack[types.ReadParams]) -> dict[str, types.Rule]:
        """Returns the merchandising rules by name, including those that are not in force."""
        return cast(dict[str, types.Rule], self._run(self._calls.rules(parameters)))

    def set_rule(self, name: str, rule: types.Rule) -> None:
        """Creates a merchandising rule or replaces all of its fields. The other rules do not change."""
        self._run(self._calls.set_rule(name, rule))

    def delete_rule(self, name: str) -> None:
        """Deletes a merchandising rule, if it exists."""
        self._run(self._calls.delete_rule(name))

    def drop(self) -> None:
        """Deletes the collection and all its data, if it exists. Requires an API key with the operate role."""
        self._run(self._calls.drop())

    def put_items(self, items: Iterable[Mapping[str, object] | Model], *, idempotency_key: str | None = None) -> Written:
        """Creates items or replaces their attributes (upsert), batching automatically.

        Each item needs an "id"; its other keys become attributes.
        """
        return self._write(_batches.ITEMS, items, idempotency_key)

    def replace_all(self, items: Iterable[Mapping[str, object] | Model], *, max_missing: float = DEFAULT_MAX_MISSING) -> Replaced:
        """Syncs the collection with a complete catalogue: writes new and changed items, then withdraws those that the catalogue lacks.

        A withdrawn item is gone for every reader, but its totals, its embedding and its places in users' histories count again when it
        returns. Nothing is written if an item is invalid, if an id occurs twice, or if more than the share max_missing of the
        collection's items would be withdrawn. The sync is not atomic: after an error, call it again.
        """
        replacement = Replacement(self._calls, items, max_missing)
        self._run(replacement.start())
        for item in items:
            replacement.add(item)
        return self._run(replacement.finish())

    def get_item(self, id: Id, **parameters: Unpack[types.ReadParams]) -> types.ItemAnswer | None:
        """Returns an item and its signal totals, or None if the item does not exist."""
        return cast(types.ItemAnswer | None, self._run(self._calls.get_item(id, parameters)))

    def patch_item(
        self, id: Id, patch: Mapping[str, object], *, if_version: int | None = None, idempotency_key: str | None = None
    ) -> Written:
        """Updates the attributes given in patch.

        A value of None removes the attribute. With if_version, the update only succeeds if the item is still at that version.
        """
        return self._run(self._calls.patch_item(id, patch, if_version, idempotency_key))

    def delete_item(self, id: Id, *, if_version: int | None = None, idempotency_key: str | None = None) -> Written:
        """Deletes an item, if it exists, along with its signals and embedding."""
        return self._run(self._calls.delete_item(id, if_version, idempotency_key))

    def delete_items(self, ids: Iterable[Id], *, idempotency_key: str | None = None) -> Written:
        """Deletes items by id, batching automatically."""
        return self._write(_batches.DELETIONS, ids, idempotency_key)

    def delete_matching(self, filter: str) -> Written:
        """Deletes all items that match a filter. If a response is lost, the returned count omits the items deleted by that request."""
        return self._run(self._calls.delete_matching(filter))

    def list_items(self, **parameters: Unpack[types.ListParams]) -> types.ItemList:
        """Returns a page of items, ordered by id."""
        return cast(types.ItemList, self._run(self._calls.list_items(parameters)))

    def item_pages(self, **parameters: Unpack[types.ListParams]) -> Iterator[types.ItemList]:
        """Yields all pages of list_items."""
        return self._pages(self._calls.list_items, parameters)

    def add_signals(self, signals: Iterable[types.Signal | Model], *, idempotency_key: str | None = None) -> Written:
        """Records signals (user interactions), batching automatically."""
        return self._write(_batches.SIGNALS, signals, idempotency_key)

    def put_embeddings(self, embeddings: Iterable[types.Embedding | Model], *, idempotency_key: str | None = None) -> Written:
        """Stores item embeddings, batching automatically."""
        return self._write(_batches.EMBEDDINGS, embeddings, idempotency_key)

    def hide(self, user: Id, item: Id, *, idempotency_key: str | None = None) -> Written:
        """Hides an item from a user's feeds and search results."""
        return self._write(_batches.HIDES, [{"user": user, "item": item, "op": "hide"}], idempotency_key)

    def unhide(self, user: Id, item: Id, *, idempotency_key: str | None = None) -> Written:
        """Makes a hidden item visible to the user again."""
        return self._write(_batches.HIDES, [{"user": user, "item": item, "op": "unhide"}], idempotency_key)

    def get_user(self, user: Id, **parameters: Unpack[types.UserParams]) -> types.UserHistory:
        """Returns a page of a user's history."""
        return cast(types.UserHistory, self._run(self._calls.get_user(user, parameters)))

    def user_pages(self, user: Id, **parameters: Unpack[types.UserParams]) -> Iterator[types.UserHistory]:
        """Yields all pages of get_user."""
        return self._pages(lambda page: self._calls.get_user(user, page), parameters)

    def delete_user(self, user: Id, *, idempotency_key: str | None = None) -> Written:
        """Deletes a user's history and list of hidden items from this collection."""
        return self._run(self._calls.delete_user(user, idempotency_key))

    def search(self, q: str = "", **parameters: Unpack[types.SearchParams]) -> types.SearchAnswer:
        """Runs a full-text, vector or hybrid search, optionally filtered by attributes."""
        return cast(types.SearchAnswer, self._run(self._calls.search(q, parameters)))

    def search_pages(self, q: str = "", **parameters: Unpack[types.SearchParams]) -> Iterator[types.SearchAnswer]:
        """Yields all pages of a search."""
        return self._pages(lambda page: self._calls.search(q, page), parameters)

    def feed(self, **parameters: Unpack[types.FeedParams]) -> types.FeedAnswer:
        """Returns a page of the ranked feed (recommendations)."""
        return cast(types.FeedAnswer, self._run(self._calls.feed(parameters)))

    def feed_pages(self, **parameters: Unpack[types.FeedParams]) -> Iterator[types.FeedAnswer]:
        """Yields all pages of the ranked feed."""
        return self._pages(self._calls.feed, parameters)

    def prepare_search(self, q: str = "", **parameters: Unpack[types.SearchParams]) -> PreparedRead[types.SearchAnswer]:
        """Returns a search for Client.multi, without sending a request. It takes the parameters of search, except region."""
        return _multi.prepare(self._calls, "search", {**parameters, "q": q or None})

    def prepare_feed(self, **parameters: Unpack[types.FeedParams]) -> PreparedRead[types.FeedAnswer]:
        """Returns a feed for Client.multi, without sending a request. It takes the parameters of feed, except region."""
        return _multi.prepare(self._calls, "feed", parameters)

    def _write(self, kind: _batches.Kind, records: Iterable[object], key: str | None) -> Written:
        write = _batches.BatchedWrite(self._calls, kind, records, key)
        with write.reporting():
            for record in records:
                if call := write.add(record):
                    self._run(call)
            return self._run(write.finish())

    def _pages(self, read: Callable[[Mapping[str, Any]], Call[Any]], first: Mapping[str, Any]) -> Iterator[Any]:
        parameters: Mapping[str, Any] | None = reusable(first)
        while parameters is not None:
            page = self._run(read(parameters))
            parameters = next_page(parameters, page)
            yield page
