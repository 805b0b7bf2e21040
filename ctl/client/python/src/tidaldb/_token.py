"""Signs scoped tokens."""

import base64
import hmac
import time
from collections.abc import Iterable
from datetime import timedelta
from types import EllipsisType

from ._cluster import checked_key
from ._errors import InvalidError
from ._strings import to_seconds
from ._values import to_id, to_json
from .types import Id

_MIN_KEY_BYTES = 32
_MAX_TOKEN_BYTES = 7 << 10

# As a duration this would be 31 years, so the caller must have passed a Unix timestamp.
_LEAST_UNIX_TIME = 1e9


def scoped_token(
    key_name: str,
    key: str,
    *,
    collections: Iterable[str],
    expires_in: timedelta | float,
    user: Id | None = None,
    filter: str | EllipsisType = ...,
    attributes: Iterable[str] | EllipsisType = ...,
    signals: Iterable[str] | EllipsisType = ...,
) -> str:
    """Returns a scoped token (a JWT) that a web page can use instead of an API key. The token is signed locally.

    key_name and key are the first and third fields of a line in the members' key file. expires_in is a timedelta or a number of seconds.
    filter, attributes and signals restrict the token; omit them to allow everything. None and an empty filter are rejected, so that an
    unset variable cannot grant access to all items.
    """
    secret = checked_key(key).encode()
    if len(secret) < _MIN_KEY_BYTES:
        raise InvalidError(f"key: has {len(secret)} bytes; a signing key needs at least {_MIN_KEY_BYTES}")

    seconds = expires_in.total_seconds() if isinstance(expires_in, timedelta) else to_seconds(expires_in, "expires_in")
    if not 0 < seconds < float("inf"):
        raise InvalidError(f"expires_in: {expires_in} is not a positive duration")
    if seconds >= _LEAST_UNIX_TIME:
        raise InvalidError(f"expires_in: {expires_in} looks like a timestamp; pass a duration, such as 3600")

    claims: dict[str, object] = {"exp": int(time.time() + seconds), "collections": _names(collections, "collections")}
    if not claims["collections"]:
        raise InvalidError("collections: is empty; list the collections that the token may use")
    if user is not None:
        if secret.startswith(b"public_"):
            raise InvalidError("key: a public key cannot sign a token for a user; use a key that has the read or signal role")
        claims["sub"] = to_id(user, "user")
    if filter is not ...:
        if not isinstance(filter, str) or not filter.strip():
            raise InvalidError(f"filter: {filter!r} is not a filter; leave the argument out to permit all items")
        claims["filter"] = filter
    if attributes is not ...:
        claims["attributes"] = _names(attributes, "attributes")
    if signals is not ...:
        claims["signals"] = _names(signals, "signals")

    header = {"alg": "HS256", "typ": "JWT", "kid": to_id(key_name, "key_name")}
    signed = _base64(to_json(header, "key_name")) + "." + _base64(to_json(claims, "token"))
    token = signed + "." + _base64(hmac.digest(secret, signed.encode(), "sha256"))
    if len(token) > _MAX_TOKEN_BYTES:
        raise InvalidError(f"the token would have {len(token)} bytes, limit {_MAX_TOKEN_BYTES}; shorten its filter or its lists")
    return token


def _names(names: Iterable[str], field: str) -> list[str]:
    if isinstance(names, str) or not isinstance(names, Iterable):
        raise InvalidError(f"{field}: expected a list of names, got {names!r}")
    return [to_id(name, field) for name in names]


def _base64(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()
