"""Encodes requests and classifies the outcome of each attempt."""

import json
import ssl
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, cast
from urllib.parse import quote

import httpx

from ._errors import InvalidError
from ._strings import converted
from ._values import to_id, to_text, to_utf8
from .types import Problem

Query = list[tuple[str, str]]

NDJSON = "application/x-ndjson"

# These parameters contain an id or a list of ids.
_ID_PARAMETERS = ("exclude", "item", "like", "user")
_ATTRIBUTE_LISTS = ("bounds", "facets", "fields", "highlight", "snippet")


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    query: Query = field(default_factory=list)
    body: bytes | None = None
    headers: dict[str, str] = field(default_factory=dict)
    writes: bool = False
    settled_by: tuple[str, ...] = ()  # error codes that mean the work is already done, perhaps by an attempt whose response was lost
    repeatable: bool = True  # False if a write must not be retried once it may have been applied

    def to_httpx(self, http: httpx.Client | httpx.AsyncClient, endpoint: str, timeout: float) -> httpx.Request:
        query = "&".join(f"{_escape(name, name)}={_escape(value, name)}" for name, value in self.query)
        url = endpoint + self.path + ("?" + query if query else "")
        headers = self.headers if self.body is None else {"Content-Type": "application/json", **self.headers}
        try:
            return http.build_request(self.method, url, content=self.body, headers=headers, timeout=timeout)
        except httpx.InvalidURL as error:
            raise InvalidError(f"{self.method} {self.path} with {len(query)} bytes of parameters: {error}") from None


@dataclass(frozen=True)
class Response:
    """A successful response from a member."""

    index: int
    body: dict[str, Any]
    data: bytes = b""  # the body before parsing, which rounds fractions


@dataclass(frozen=True)
class Failure:
    """A failed attempt."""

    reason: str
    transient: bool  # A later attempt may succeed.
    uncertain: bool  # If the request was a write, it may have been applied.
    problem: Problem | None = None
    retry_after: float = 0
    timed_out: bool = False


def _escape(text: str, name: str) -> str:
    return quote(to_utf8(text, name), safe="")


def segment(value: object, name: str) -> str:
    """Escapes an id as a single path segment."""
    text = to_id(value, name)
    if text in (".", ".."):  # httpx would resolve these.
        return "%2E" * len(text)
    return _escape(text, name)


def encode_parameters(table: Mapping[str, str], parameters: Mapping[str, object], default: str = "text") -> tuple[Query, dict[str, object]]:
    """Splits parameters between the query string and the body. Unknown names are sent too, since a newer server may accept them."""
    query: Query = []
    body: dict[str, object] = {}
    for name, value in parameters.items():
        if value is None or (name == "next" and value == ""):
            continue

        match table.get(name, default):
            case "json":
                body[name] = value
            case "integer" | "number" | "numbers" | "boolean" as encoding:
                body[name] = converted(value, encoding)
            case "string":
                body[name] = _text(name, value)
            case "strings":
                body[name] = _texts(name, value)
            case "repeated":
                query += [(name, text) for text in _texts(name, value)]
            case "commas":
                query += _joined(table, name, _texts(name, value))
            case _:
                query.append((name, _text(name, value)))
    return query, body


def _text(name: str, value: object) -> str:
    if name == "near" and not isinstance(value, str):
        raise InvalidError(f'near: expected a string such as "52.52,13.40", with the latitude first, got {type(value).__name__}')
    return to_id(value, name) if name in _ID_PARAMETERS else to_text(value, name)


def _texts(name: str, value: object) -> list[str]:
    """Converts a list's elements to strings. A scalar is treated as a one-element list, so a string is not split into characters."""
    if name == "exclude" and isinstance(value, str) and "," in value:  # As one id it would silently exclude nothing.
        raise InvalidError(f"{name}: {value[:40]!r} has a comma; pass a list of ids, even for a single id that contains a comma")
    if name in _ATTRIBUTE_LISTS and isinstance(value, str):  # Only a list can hold a name with a comma.
        return [attribute.strip() for attribute in value.split(",")]
    if isinstance(value, str | bytes) or not isinstance(value, Iterable):
        return [_text(name, value)]
    return [_text(name, element) for element in value]


def _attribute(name: str) -> str:
    """Quotes a name that contains a comma, unless the caller has done so."""
    return json.dumps(name, ensure_ascii=False) if "," in name and not name.startswith('"') else name


def _joined(table: Mapping[str, str], name: str, texts: list[str]) -> Query:
    if not texts and name in _ID_PARAMETERS:
        return []

    if name == "fields":
        return [(name, ",".join(map(_attribute, texts)))]

    # The server splits the list on commas and trims each element.
    unsafe = [text for text in texts if "," in text or text != text.strip()]
    if not unsafe:
        return [(name, ",".join(texts))]
    if name + "_ids" in table:
        return [(name + "_ids", json.dumps(texts, ensure_ascii=False))]
    hint = '; use a filter such as -id:"a,b"' if name == "exclude" else ""
    raise InvalidError(f"{name}: {unsafe[0]!r} has a comma or a leading or trailing space{hint}")


def parse_object(data: bytes) -> dict[str, Any] | None:
    """Returns None unless data is a JSON object."""
    try:
        value = json.loads(data)
    except ValueError:
        return None
    return value if isinstance(value, dict) else None


def is_accepted(response: httpx.Response) -> bool:
    return response.is_success and "Tidal-Member" in response.headers


def outcome_of(response: httpx.Response, data: bytes, settled_by: tuple[str, ...] = ()) -> Response | Failure:
    if is_accepted(response) and response.headers.get("Content-Type", "").startswith(NDJSON):
        return _outcome_of_ingest(data)

    status = response.status_code
    body = {} if status == 204 else parse_object(data)
    is_settled = "Tidal-Member" in response.headers and body is not None and body.get("code") in settled_by
    if body is not None and (is_accepted(response) or is_settled):
        return Response(_whole_number(response.headers.get("Tidal-Index", "")), body, data)

    retry_after = _whole_number(response.headers.get("Retry-After", ""))
    is_problem = response.headers.get("Content-Type", "").startswith("application/problem+json")
    if is_problem and body is not None and "code" in body:
        return failure_of_problem(cast(Problem, {**body, "status": status}), retry_after)

    # A proxy may have forwarded the request before failing. Its error page could echo headers, so keep it out of the message.
    reason = f"the response is not from a member of the cluster: HTTP {status}"
    if status == 400 and b"HTTPS" in data and response.url.scheme == "http":
        return Failure("this port expects TLS; use https://", transient=False, uncertain=False)
    return Failure(reason, transient=_is_busy(status) or status == 408, uncertain=True, retry_after=retry_after)


def _outcome_of_ingest(data: bytes) -> Response | Failure:
    """Combines the acknowledgements of POST /ingest. The body of the result lists the refused lines under "refused"."""
    index = 0
    refused: list[object] = []
    for text in data.splitlines():
        line = parse_object(text)
        if line is None:
            break
        if line.get("done"):
            return Response(index, {"refused": refused})
        if line.get("problem"):
            failure = failure_of_problem(line["problem"])
            return replace(failure, uncertain=failure.uncertain or line["acked"] > 0)

        index = line["index"]
        refused += line.get("refused", [])
    return Failure("the acknowledgement stream ended early", transient=True, uncertain=True)


def failure_of_problem(problem: Problem, retry_after: float = 0) -> Failure:
    status = problem["status"]
    return Failure(
        problem["code"],
        transient=problem.get("retryable", False) or status == 421 or _is_busy(status),
        uncertain=problem.get("effect") != "none",
        problem=problem,
        retry_after=problem.get("retry_after_ms", 0) / 1000 or retry_after,
    )


def _is_busy(status: int) -> bool:
    return status == 429 or status >= 500


def _whole_number(text: str) -> int:
    return int(text) if text.isascii() and text.isdigit() else 0


NETWORK_ERRORS = (httpx.RequestError, OSError)


def failure_of_error(error: BaseException) -> Failure:
    """Classifies one of NETWORK_ERRORS. The result keeps no reference to the error, whose request contains the API key."""
    unsent = isinstance(error, httpx.ConnectError | httpx.ConnectTimeout | httpx.PoolTimeout | httpx.ProxyError)
    if isinstance(error, httpx.TimeoutException | TimeoutError):
        return Failure("no response in time", transient=True, uncertain=not unsent, timed_out=True)

    cause: BaseException | None = error
    while cause is not None:
        if isinstance(cause, ssl.SSLCertVerificationError):
            reason = f"its certificate is not trusted ({cause.verify_message}); pass the cluster's CA certificate file as ca_file"
            return Failure(reason, transient=False, uncertain=False)
        if (
            isinstance(cause, ssl.SSLError)
            and getattr(cause, "reason", None) in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE")
            and unsent
        ):
            return Failure("this port does not use TLS; use http://", transient=False, uncertain=False)
        cause = cause.__cause__ or cause.__context__

    # A protocol error quotes the data that the server sent, which could be an echo of the request.
    detail = "the connection broke" if isinstance(error, httpx.ProtocolError) else str(error)
    return Failure(detail or type(error).__name__, transient=True, uncertain=not unsent)
