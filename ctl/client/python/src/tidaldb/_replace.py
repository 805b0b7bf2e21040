"""Syncs a collection with a complete catalogue."""

from typing import Any, NamedTuple, cast

from ._batches import ITEMS, BatchedWrite, check_iterable
from ._calls import QUORUM, Calls, note_progress
from ._digest import check_depth, digest_of, parse_exactly
from ._errors import InvalidError, ProblemError, TidalError, TooManyMissingError
from ._results import Replaced, Written
from ._retry import Call, send
from ._strings import converted
from ._values import to_json
from ._wire import NDJSON, Request
from .types import Problem

DEFAULT_MAX_MISSING = 0.1

_MAX_ITEM_BYTES = 64 << 10
_ITEMS_PER_PAGE = 1000

# This keeps a request below the size limit, even with the longest ids.
_WITHDRAWALS_PER_REQUEST = 250


class _Changed(NamedTuple):
    """An item that has to be written."""

    position: int
    id: str
    encoded: bytes


class Replacement:
    """One call of replace_all. Run start, add every item, and run finish. It keeps the attributes of changed items only."""

    def __init__(self, calls: Calls, items: object, max_missing: object) -> None:
        check_iterable(ITEMS, items)
        self._calls = calls
        self._max_missing = _checked_share(max_missing)

        self._stored = 0
        self._missing: dict[str, bytes] = {}  # the digests of the stored items that the catalogue has not had so far
        self._positions: dict[str, int] = {}  # of the ids that the catalogue has had so far
        self._changed: list[_Changed] = []
        self._created = 0
        self._written = Written(0, 0)

    def start(self) -> Call[None]:
        """Lists the collection. A stale read could hide a difference, so it reads linearizably."""
        query = [("collection", self._calls.collection), ("consistency", "linearizable"), ("limit", str(_ITEMS_PER_PAGE))]
        request = Request("GET", "/items", query)
        while True:
            try:
                _, response = yield from send(self._calls.cluster, request, self._calls.timeout)
            except ProblemError as error:
                if error.code == "unknown_collection" and self._stored == 0:
                    return  # The writes report it, as they do for put_items.
                raise

            page = parse_exactly(response.data)
            self._missing.update((item["id"], digest_of(item["attrs"])) for item in page["items"] or [])
            self._stored = len(self._missing)
            if not page.get("next"):
                return
            request = Request("GET", "/items", [*query, ("next", page["next"])])

    def add(self, item: object) -> None:
        """Validates the catalogue's next item, and compares it with the stored item."""
        position = len(self._positions)
        try:
            self._compare(position, item)
        except InvalidError as error:
            raise InvalidError(f"items[{position}]: {error}") from None

    def finish(self) -> Call[Replaced]:
        """Writes the changed items, and then withdraws the missing items."""
        missing = list(self._missing)
        if missing and len(missing) / self._stored > self._max_missing:
            raise TooManyMissingError(len(missing), self._stored, self._max_missing)

        yield from self._put_changed()
        try:
            for first in range(0, len(missing), _WITHDRAWALS_PER_REQUEST):
                yield from self._withdraw(missing[first : first + _WITHDRAWALS_PER_REQUEST])
        except TidalError as error:
            note_progress(error, self._written)
            raise

        return Replaced(
            index=self._written.index,
            accepted=self._written.accepted,
            created=self._created,
            updated=len(self._changed) - self._created,
            unchanged=len(self._positions) - len(self._changed),
            withdrawn=len(missing),
        )

    def _compare(self, position: int, item: object) -> None:
        record = cast(dict[str, Any], ITEMS.shape(item, self._calls.collection))
        id = record["id"]
        if id in self._positions:
            raise InvalidError(f"id: {id!r} is also the id of items[{self._positions[id]}]")
        self._positions[id] = position

        attrs = to_json(record["attrs"], "record.attrs", missing_as_null=True)
        if len(attrs) > _MAX_ITEM_BYTES:
            raise InvalidError(f"its attributes have {len(attrs)} bytes as JSON, limit {_MAX_ITEM_BYTES}")
        parsed = parse_exactly(attrs)
        check_depth(parsed)

        stored = self._missing.pop(id, None)
        if stored == digest_of(parsed):
            return
        if stored is None:
            self._created += 1
        self._changed.append(_Changed(position, id, to_json(record, "record", missing_as_null=True)))

    def _put_changed(self) -> Call[None]:
        write = BatchedWrite(self._calls, ITEMS, self._changed, None)
        try:
            with write.reporting():
                for item in self._changed:
                    if call := write.add_encoded(item.position, item.id, item.encoded):
                        yield from call
                self._written = yield from write.finish()
        except TidalError as error:
            error.idempotency_key = None  # Another call finds other differences, so it cannot reuse the key.
            raise

    def _withdraw(self, ids: list[str]) -> Call[None]:
        line = {"kind": "delete", "collection": self._calls.collection, "keep_activity": True}
        body = b"".join(to_json({**line, "item": id}, "id") + b"\n" for id in ids)

        # A stream accepts no idempotency key, but withdrawing an item twice is harmless.
        response = yield from self._calls.write(Request("POST", "/ingest", [QUORUM], body, {"Content-Type": NDJSON}, writes=True))
        refused = response.body["refused"]
        self._written = Written(max(self._written.index, response.index), self._written.accepted + len(ids) - len(refused))

        if refused:
            first = refused[0]
            detail = f"item {ids[first['line'] - 1]!r} was not withdrawn: {first['detail']}"
            problem = {"code": first["code"], "detail": detail, "status": 400}  # A refused line has no status of its own.
            raise ProblemError(cast(Problem, problem))


def _checked_share(max_missing: object) -> float:
    share = converted(max_missing, "number")
    if isinstance(share, bool) or not isinstance(share, int | float) or not 0 <= share <= 1:
        raise InvalidError(f"max_missing: {max_missing!r} is not a fraction from 0 to 1")
    return share
