"""Splits records into batches and combines the results."""

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, cast

from ._calls import MAX_BODY_BYTES, NESTED, QUORUM, Calls, idempotency_key_or_new, note_progress
from ._errors import InvalidError, ProblemError, RefusedError, TidalError
from ._results import Refusal, Written
from ._retry import Call
from ._values import dump_model, is_float_array, is_model, to_id, to_json
from ._wire import Query, Request


@dataclass(frozen=True)
class Kind:
    """A record type and the route that accepts it."""

    name: str  # the argument name used in error messages
    path: str
    query: Query
    most: int  # the maximum number of records per request
    shape: Callable[[Any, str], object]  # converts a record to the wire format, given the collection name


def _fields(record: Any) -> dict[str, Any]:
    if type(record) is dict or isinstance(record, Mapping):  # The first test is a fast path.
        return dict(record)
    if is_model(record):
        return _fields(dump_model(record))
    raise InvalidError(f"expected a dictionary, a dataclass or a Pydantic model, got {type(record).__name__}")


def check_iterable(kind: Kind, records: object) -> None:
    """Raises InvalidError unless iterating over records yields records."""
    is_iterable = any(hasattr(records, method) for method in ("__iter__", "__aiter__", "__getitem__"))

    # Strings and mappings are iterable, but their characters or keys would be mistaken for records.
    if isinstance(records, str | bytes | Mapping) or not is_iterable:
        raise InvalidError(f"{kind.name}: expected a list or another iterable, got a single {type(records).__name__}")
    if hasattr(records, "columns"):  # Iterating over a pandas DataFrame would yield its column names.
        raise InvalidError(f'{kind.name}: got a {type(records).__name__}; pass its to_dict("records"), or one column of ids')


def _shape_item(item: Any, collection: str) -> object:
    attrs = _fields(item)
    if "id" not in attrs:
        raise InvalidError('has no "id"')

    # A query result, or an item in the wire format, would be stored with its attributes nested one level too deep.
    is_result = "score" in attrs or "version" in attrs or attrs.keys() <= {"id", "attrs", "collection"}
    if is_result and isinstance(attrs.get("attrs"), Mapping):
        raise InvalidError('has its attributes under "attrs", as a result does; pass {"id": item["id"], **item["attrs"]}')
    return {"id": to_id(attrs.pop("id"), "id"), "collection": collection, "attrs": attrs}


def _shape_record(record: Any, collection: str) -> dict[str, Any]:
    fields = _fields(record)
    if fields.setdefault("collection", collection) != collection:
        raise InvalidError(f"specifies the collection {fields['collection']!r}, but is being written to {collection!r}")
    return fields


def _shape_embedding(record: Any, collection: str) -> object:
    fields = _shape_record(record, collection)
    vector = fields.get("vector")
    if isinstance(vector, Iterator | range):
        fields["vector"] = list(vector)
    elif is_float_array(vector):  # The server rounds these back to 32 bits, so skip finding their shortest decimal form.
        fields["vector"] = cast(Any, vector).tolist()
    return fields


ITEMS = Kind("items", "/items", [QUORUM, NESTED], 4096, _shape_item)
SIGNALS = Kind("signals", "/signals", [QUORUM], 4096, _shape_record)
EMBEDDINGS = Kind("embeddings", "/embeddings", [QUORUM], 4096, _shape_embedding)
HIDES = Kind("hides", "/hardnegs", [QUORUM], 4096, _shape_record)
DELETIONS = Kind("ids", "/deletions", [QUORUM], 1000, lambda item, _: to_id(item, "id"))


class BatchedWrite:
    """One call that writes records. It holds only one batch at a time.

    Batching is deterministic, and each batch's idempotency key is derived from the call's key. Retrying the whole call therefore skips the
    batches that were already applied.
    """

    def __init__(self, calls: Calls, kind: Kind, records: object, key: str | None) -> None:
        check_iterable(kind, records)
        self._calls = calls
        self._kind = kind
        self._key = idempotency_key_or_new(key)
        self._opening, self._closing = b"[", b"]"
        if kind is DELETIONS:
            self._opening, self._closing = b'{"collection":' + to_json(calls.collection, "collection") + b',"ids":[', b"]}"
        self._room = MAX_BODY_BYTES - len(self._opening) - len(self._closing)

        self._positions: list[int] = []  # of the batch's records in the caller's input
        self._records: list[object] = []
        self._encoded: list[bytes] = []
        self._size = 0
        self._added = 0
        self._batches = 0
        self._written = Written(0, 0)
        self._refused: list[Refusal] = []

    @contextmanager
    def reporting(self) -> Iterator[None]:
        """Adds the progress of this call to an error."""
        try:
            yield
        except TidalError as error:
            # The error may come from another write, made by the generator that produces the records.
            if error.written.index != 0 or error.idempotency_key is not None:
                raise
            note_progress(error, self._written)
            error.refused = self._refused
            error.idempotency_key = self._key
            raise

    def add(self, record: object) -> Call[None] | None:
        """Adds a record. If the batch was full, returns a call that sends it, which the caller must run before adding more."""
        return self.add_encoded(self._added, record, self._encode(record))

    def add_encoded(self, position: int, record: object, encoded: bytes) -> Call[None] | None:
        """Like add, for a record that is in the wire format already. position and record identify it in errors."""
        full = len(self._records) == self._kind.most or self._size + len(encoded) > self._room
        call = self._send(*self._take()) if full else None

        self._added += 1
        self._positions.append(position)
        self._records.append(record)
        self._encoded.append(encoded)
        self._size += len(encoded) + 1
        return call

    def finish(self) -> Call[Written]:
        if self._records:
            yield from self._send(*self._take())
        if self._refused:
            first, total = self._refused[0], self._added
            raise RefusedError(
                f"{len(self._refused)} of {total} records were refused; record {first.position}: {first.code}: {first.detail}"
            )
        return self._written

    def _encode(self, record: object) -> bytes:
        try:
            shaped = self._kind.shape(record, self._calls.collection)
            encoded = to_json(shaped, "record", missing_as_null=self._kind is ITEMS)
            if len(encoded) > self._room:
                raise InvalidError(f"has {len(encoded)} bytes as JSON, but the request size limit is {MAX_BODY_BYTES}")
        except InvalidError as error:
            raise InvalidError(f"{self._kind.name}[{self._added}]: {error}") from None
        return encoded

    def _take(self) -> tuple[Request, list[int], list[object]]:
        """Ends the batch, and returns its request, its positions and its records."""
        key = self._key if self._batches == 0 else f"{self._key}#batch-{self._batches}"
        body = self._opening + b",".join(self._encoded) + self._closing
        request = Request("POST", self._kind.path, self._kind.query, body, {"Idempotency-Key": key}, writes=True)
        positions, records = self._positions, self._records

        self._batches += 1
        self._positions, self._records, self._encoded, self._size = [], [], [], 0
        return request, positions, records

    def _send(self, request: Request, positions: list[int], records: list[object]) -> Call[None]:
        try:
            response = yield from self._calls.write(request)
        except ProblemError as error:
            raise _renumbered(error, positions) from None

        refused = response.body.get("refused") or []
        self._refused += [Refusal(positions[r["record"]], records[r["record"]], r["code"], r["detail"]) for r in refused]
        self._written = Written(max(self._written.index, response.index), self._written.accepted + len(records) - len(refused))


def _renumbered(error: ProblemError, positions: list[int]) -> ProblemError:
    """Rewrites the invalid record's position in error to be relative to the whole call rather than to its batch."""
    problem = error.problem.copy()
    field = problem.get("field", "")
    renumbered = re.sub(r"^\[(\d+)\]", lambda found: f"[{positions[int(found[1])]}]", field)
    blames_record = problem["status"] in (400, 413) and len(positions) > 1
    if renumbered != field:
        problem["field"] = renumbered
        problem["detail"] = problem["detail"].replace(field, renumbered, 1)
    elif blames_record and not field.startswith("["):
        problem["detail"] += f"; the request contained records {positions[0]} to {positions[-1]}"
    return ProblemError(problem)
