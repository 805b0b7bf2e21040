"""Runs several searches and feeds with POST /multi."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from . import _tables
from ._calls import Calls, needs_last_write, reusable, with_lists
from ._cluster import Cluster
from ._errors import InvalidError, ProblemError, TidalError, UnreachableError
from ._retry import Call, send
from ._values import to_json
from ._wire import Failure, Request, Response, encode_parameters, failure_of_problem

Page = TypeVar("Page", covariant=True)

MAX_READS = 32

# In JSON, a feed's parameters have the same types as a search's.
_TABLES = {"search": _tables.SEARCH, "feed": {**_tables.SEARCH, "like": "strings", "seen": "string"}}


@dataclass(frozen=True, eq=False)
class PreparedRead(Generic[Page]):
    """A search or a feed to pass to a client's multi. A collection's prepare_search and prepare_feed return one, and it can be reused."""

    _calls: Calls
    _route: str
    _params: Mapping[str, Any]


def prepare(calls: Calls, route: str, parameters: Mapping[str, Any]) -> PreparedRead[Any]:
    query, params = encode_parameters(_TABLES[route], reusable(calls.for_collection(parameters)), "json")
    if query:
        raise InvalidError(f"{query[0][0]}: is not supported in multi, because one member serves all the reads")

    if params.get("like") == []:  # A single feed ignores an empty list, but a member rejects it.
        del params["like"]
    return PreparedRead(calls, route, params)


def multi(cluster: Cluster, reads: Sequence[PreparedRead[Any]]) -> Call[tuple[Any, ...]]:
    """Returns each read's page or ProblemError. It raises an error only if no member has responded to the individual reads."""
    _check(cluster, reads)
    if not reads:
        return ()

    last_write = cluster.last_write
    entries = [_Entry(cluster, read, last_write) for read in reads]
    pending = _Pending(entries)
    timeout = min(read._calls.timeout for read in reads)
    try:
        yield from send(cluster, pending.request(), timeout, remainder=pending.record)
    except TidalError:
        if any(entry.result is None for entry in entries):
            raise
    return tuple(entry.result for entry in entries)


def _check(cluster: Cluster, reads: Sequence[object]) -> None:
    if len(reads) > MAX_READS:
        raise InvalidError(f"reads: has {len(reads)} reads, limit {MAX_READS}")

    for position, read in enumerate(reads):
        if not isinstance(read, PreparedRead):
            got = type(read).__name__
            raise InvalidError(f"reads[{position}]: expected the result of prepare_search or prepare_feed as its own argument, got {got}")
        if read._calls.cluster is not cluster:
            raise InvalidError(f"reads[{position}]: its collection does not belong to the client that multi was called on")


class _Entry:
    """One read of a call, with its latest result."""

    def __init__(self, cluster: Cluster, read: PreparedRead[Any], last_write: int) -> None:
        self.result: dict[str, Any] | ProblemError | None = None
        self._cluster = cluster
        self._read = read
        self._given_index = read._params.get("min_index")
        self._own_index = last_write if needs_last_write(self._given_index, last_write) else 0
        self._falls_back = False  # It is linearizable instead of waiting for _own_index.

    def encoded(self) -> dict[str, object]:
        params = dict(self._read._params)
        params.pop("min_index", None)
        if min_index := self._min_index():
            params["min_index"] = min_index
        if self._falls_back:
            params["consistency"] = "linearizable"
        return {"route": self._read._route, "params": params}

    def record(self, status: int, body: Any) -> Failure | None:
        """Stores the read's response, and returns its failure if another attempt may succeed."""
        if status == 200:
            self.result = with_lists(body)
            if self._falls_back and body["applied_index"] < self._own_index:
                self._cluster.was_replaced(self._own_index, body["applied_index"])
            return None

        self.result = ProblemError(body)
        if self.result.code == "history_changed":
            self._cluster.was_replaced(self._min_index(), 0)
        if self.result.code == "index_timeout" and self._own_index:
            self._falls_back = True  # A restored or recreated cluster may never reach that index.

        failure = failure_of_problem(body)
        return failure if failure.transient else None

    def _min_index(self) -> Any:
        waits_for_own_write = self._own_index and not self._falls_back
        return self._own_index if waits_for_own_write else self._given_index


class _Pending:
    """The reads that may still succeed. They are retried together, so that one that keeps failing does not use up the others' time."""

    def __init__(self, entries: list[_Entry]) -> None:
        self._entries = entries

    def request(self) -> Request:
        requests = [entry.encoded() for entry in self._entries]
        return Request("POST", "/multi", body=to_json({"requests": requests}, "multi"))

    def record(self, response: Response) -> tuple[Request, Failure] | None:
        """Stores the results. If some reads remain, it returns their request and the failure that asks for the longest delay."""
        responses = response.body.get("responses") or []
        if len(responses) != len(self._entries):
            raise UnreachableError(f"the response from /multi has {len(responses)} results for {len(self._entries)} reads")

        failures: dict[_Entry, Failure] = {}
        for entry, single in zip(self._entries, responses, strict=True):
            if failure := entry.record(single["status"], single["body"]):
                failures[entry] = failure
        if not failures:
            return None

        self._entries = list(failures)
        return self.request(), max(failures.values(), key=lambda failure: failure.retry_after)
