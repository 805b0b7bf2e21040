"""API calls shared by both clients, written as generators that yield the steps defined in _retry."""

import re
import uuid
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from . import _tables, types
from ._cluster import Cluster
from ._errors import InvalidError, ProblemError, TidalError
from ._results import Written
from ._retry import Call, send
from ._strings import as_integer, converted_settings
from ._values import is_model, to_id, to_json
from ._wire import Query, Request, Response, encode_parameters, segment

# Always ask for a quorum: if the cluster defaults to ack=leader, responses do not list rejected records.
QUORUM = ("ack", "quorum")
NESTED = ("attrs", "nested")

MAX_BODY_BYTES = 1 << 20

# A member applies these defaults only if both are missing, and refuses either setting without the other.
_DEFAULT_SETTINGS = {"half_life": "168h", "signals": {"view": {"weight": 1}}}

# The error codes for a collection that does not exist.
_MISSING = ("not_found", "unknown_collection")

# Members accept 256 bytes. The remainder is reserved for the batch number.
_MAX_KEY_BYTES = 240


def idempotency_key_or_new(key: str | None) -> str:
    if key is None:
        return uuid.uuid4().hex
    is_valid = isinstance(key, str) and re.fullmatch(r"[ -~]+", key) and key == key.strip() and len(key) <= _MAX_KEY_BYTES
    if not is_valid:
        raise InvalidError(f"idempotency_key: {key!r} must be 1 to {_MAX_KEY_BYTES} printable ASCII characters with no surrounding spaces")
    return key


def reusable(parameters: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the parameters with iterators converted to lists, so that they can be reused in a second request."""
    return {name: list(value) if isinstance(value, Iterator | range) else value for name, value in parameters.items()}


def next_page(parameters: Mapping[str, Any], page: Mapping[str, Any]) -> dict[str, Any] | None:
    """Returns the parameters for the next page, or None after the last page. The cursor already includes the offset."""
    if not page.get("next"):
        return None
    return {**parameters, "next": page["next"], "offset": None}


def needs_last_write(min_index: Any, last_write: int) -> bool:
    """Reports whether a read must wait for the client's last write instead of the min_index that the caller gave."""
    is_malformed = isinstance(min_index, str) and min_index != ""  # The member refuses it.
    if is_malformed or min_index == 0:
        return False
    return last_write > (min_index or 0)


@dataclass(frozen=True)
class Calls:
    """The calls for one collection."""

    cluster: Cluster
    collection: str
    timeout: float

    def write(self, request: Request) -> Call[Response]:
        if len(request.body or b"") > MAX_BODY_BYTES:
            raise InvalidError(f"the request has {len(request.body or b'')} bytes, limit {MAX_BODY_BYTES}")
        _, response = yield from send(self.cluster, request, self.timeout)
        self.cluster.wrote(response.index)
        return response

    def _read(self, method: str, path: str, table: Mapping[str, str], parameters: Mapping[str, Any]) -> Call[Any]:
        def request(consistency: Mapping[str, object]) -> Request:
            query, body = encode_parameters(table, {**parameters, **consistency}, "text" if method == "GET" else "json")
            return Request(method, path, query, None if method == "GET" else to_json(body, "search"))

        parameters = reusable(parameters)
        given: Any = as_integer(parameters.get("min_index"))
        own = self.cluster.last_write
        if not needs_last_write(given, own):
            with self.cluster.requiring(given):
                _, response = yield from send(self.cluster, request({"min_index": given or None}), self.timeout)
            return with_lists(response.body)

        # A restored or recreated cluster may never reach the index of the last write. Fall back to a linearizable read, which also sees
        # every acknowledged write and reports the cluster's current index.
        fallback = request({"consistency": "linearizable"})
        with self.cluster.requiring(own):
            sent, response = yield from send(self.cluster, request({"min_index": own}), self.timeout, fallback)
        if sent is fallback and response.index < own:
            self.cluster.was_replaced(own, response.index)
        return with_lists(response.body)

    def _get(self, path: str, table: Mapping[str, str], parameters: Mapping[str, Any]) -> Call[Any]:
        return self._read("GET", path, table, self.for_collection(parameters))

    def for_collection(self, parameters: Mapping[str, Any]) -> dict[str, Any]:
        if parameters.get("collection") not in (None, self.collection):
            raise InvalidError(f"collection: differs from {self.collection!r}, the collection that this method was called on")
        return {**parameters, "collection": self.collection}

    @property
    def _settings_path(self) -> str:
        return "/collections/" + segment(self.collection, "collection")

    def collections(self, parameters: Mapping[str, Any]) -> Call[Any]:
        response = yield from self._read("GET", "/collections", _tables.READ, parameters)
        return response["collections"]

    def create(self, settings: Mapping[str, object]) -> Call[Response]:
        query = [QUORUM, ("conditional", "true")]
        body = to_json(converted_settings({**_DEFAULT_SETTINGS, **settings}), "settings")
        headers = {"If-None-Match": "*"}
        return self.write(Request("PUT", self._settings_path, query, body, headers, writes=True, settled_by=("precondition_failed",)))

    def drop(self) -> Call[None]:
        """Deletes the collection on the condition that its version is unchanged, so that a retry cannot delete a successor."""
        try:
            seen = yield from self._current_settings()
        except ProblemError as error:
            if error.code != "not_allowed":
                raise
            # A key without the read role cannot learn the version.
            yield from self.write(Request("DELETE", self._settings_path, writes=True, settled_by=_MISSING, repeatable=False))
            return

        while seen is not None:
            headers = {"If-Match": f'"{seen["version"]}"'}
            request = Request("DELETE", self._settings_path, headers=headers, writes=True, settled_by=(*_MISSING, "precondition_failed"))
            response = yield from self.write(request)
            if response.body.get("code") != "precondition_failed":
                return

            # A change to the settings also changes the version, but not the id.
            now = yield from self._current_settings()
            if now is not None and now.get("id") != seen.get("id"):
                return
            seen = now

    def _current_settings(self) -> Call[Any]:
        """Returns the latest settings, or None if the collection does not exist."""
        try:
            return (yield from self.settings({"consistency": "linearizable", "min_index": 0}))
        except ProblemError as error:
            if error.code not in _MISSING:
                raise
            return None

    def settings(self, parameters: Mapping[str, Any]) -> Call[Any]:
        return self._read("GET", self._settings_path, _tables.READ, parameters)

    def patch_settings(self, patch: Mapping[str, object]) -> Call[Any]:
        body = to_json(converted_settings(patch), "patch")
        response = yield from self.write(Request("PATCH", self._settings_path, body=body, writes=True))
        return response.body

    def rules(self, parameters: Mapping[str, Any]) -> Call[Any]:
        settings = yield from self.settings(parameters)
        return settings.get("search", {}).get("rules", {})

    def set_rule(self, name: str, rule: Mapping[str, object]) -> Call[Any]:
        if not isinstance(rule, Mapping):
            raise InvalidError(f"rule: expected a dictionary, got {type(rule).__name__}")

        # A merge patch keeps the fields that it omits.
        cleared = dict.fromkeys(types.Rule.__annotations__)
        return self._patch_rule(name, {**cleared, **rule})

    def delete_rule(self, name: str) -> Call[Any]:
        return self._patch_rule(name, None)

    def _patch_rule(self, name: str, patch: Mapping[str, object] | None) -> Call[Any]:
        return self.patch_settings({"search": {"rules": {to_id(name, "name"): patch}}})

    def search(self, q: str, parameters: Mapping[str, Any]) -> Call[Any]:
        return self._read("POST", "/search", _tables.SEARCH, {**self.for_collection(parameters), "q": q or None})

    def feed(self, parameters: Mapping[str, Any]) -> Call[Any]:
        return self._get("/feed", _tables.FEED, parameters)

    def list_items(self, parameters: Mapping[str, Any]) -> Call[Any]:
        return self._get("/items", _tables.LIST, parameters)

    def get_user(self, user: object, parameters: Mapping[str, Any]) -> Call[Any]:
        return self._get("/users/" + segment(user, "user"), _tables.USER, parameters)

    def get_item(self, item: object, parameters: Mapping[str, Any]) -> Call[Any]:
        try:
            return (yield from self._get("/items/" + segment(item, "id"), _tables.READ, parameters))
        except ProblemError as error:
            if error.code != "not_found":
                raise
            return None

    def patch_item(self, item: object, patch: Mapping[str, object], version: int | None, key: str | None) -> Call[Written]:
        if is_model(patch) and not isinstance(patch, Mapping):  # Its defaults would overwrite or remove stored attributes.
            raise InvalidError("patch: expected a dictionary of the changed attributes, such as model.model_dump(exclude_unset=True)")

        body = b'{"attrs":' + to_json(patch, "patch", missing_as_null=True) + b"}"
        return self._write_one("PATCH", "/items/" + segment(item, "id"), [NESTED], body, version, key)

    def delete_item(self, item: object, version: int | None, key: str | None) -> Call[Written]:
        return self._write_one("DELETE", "/items/" + segment(item, "id"), [], None, version, key)

    def delete_user(self, user: object, key: str | None) -> Call[Written]:
        return self._write_one("DELETE", "/users/" + segment(user, "user"), [], None, None, key)

    def _write_one(self, method: str, path: str, query: Query, body: bytes | None, version: int | None, key: str | None) -> Call[Written]:
        key = idempotency_key_or_new(key)
        headers = {"Idempotency-Key": key}
        query = [*query, QUORUM, ("collection", self.collection)]
        if version is not None:
            if not str(version).isdecimal():
                raise InvalidError(f"if_version: {version!r} is not a valid item version; expected an integer")
            headers["If-Match"] = f'"{int(version)}"'
            query.append(("conditional", "true"))  # A member that cannot evaluate the condition refuses this parameter.

        try:
            response = yield from self.write(Request(method, path, query, body, headers, writes=True))
        except TidalError as error:
            error.idempotency_key = key
            raise
        return Written(response.index, 1)

    def delete_matching(self, filter: str) -> Call[Written]:
        written = Written(0, 0)
        body = {"collection": self.collection, "filter": filter}
        while True:
            try:
                response = yield from self.write(Request("POST", "/deletions", [QUORUM], to_json(body, "deletion"), writes=True))
            except TidalError as error:
                note_progress(error, written)
                raise

            written = Written(max(written.index, response.index), written.accepted + response.body["deleted"])
            if not response.body.get("next"):
                return written
            body["next"] = response.body["next"]


def note_progress(error: TidalError, written: Written) -> None:
    """Annotates error with how much the call's earlier requests wrote."""
    error.written = written
    if error.effect == "none" and written.accepted > 0:
        error.effect = "partial"


def with_lists(body: dict[str, Any]) -> dict[str, Any]:
    for name in _tables.PAGE_LISTS:
        if name in body and body[name] is None:
            body[name] = []
    return body
