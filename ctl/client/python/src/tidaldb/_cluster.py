"""The configuration of a client, and the state that its calls share."""

import os
import re
import ssl
import threading
from collections.abc import Iterable
from typing import Any

import httpx

from ._errors import InvalidError

# A cluster stores an idempotency key for at least this long, so a later retry might be applied again.
_KEY_LIFETIME = 12 * 3600


class Cluster:
    """The endpoints of a cluster, and the last write that a client has made there. Threads may share it."""

    def __init__(self, endpoints: str | Iterable[str]) -> None:
        if not isinstance(endpoints, Iterable):
            raise InvalidError(f"endpoints: expected URLs such as http://127.0.0.1:9501, got {type(endpoints).__name__}")
        texts = endpoints.split(",") if isinstance(endpoints, str) else endpoints
        self.endpoints = [_checked_endpoint(text) for text in texts]
        if not self.endpoints:
            raise InvalidError("endpoints: is empty; name at least one, such as http://127.0.0.1:9501")

        self.preferred = 0  # the position of the endpoint at which the next request begins
        self.last_write = 0  # the index that reads must include
        self._lock = threading.Lock()

    def wrote(self, index: int) -> None:
        with self._lock:
            self.last_write = max(self.last_write, index)

    def was_replaced(self, stale: int, index: int) -> None:
        """Records that the cluster is at index, although it once acknowledged the higher index stale."""
        with self._lock:
            if self.last_write == stale:
                self.last_write = index


def _checked_endpoint(text: str) -> str:
    # These messages do not repeat the text, because it may be a key in the wrong argument, or contain a password.
    try:
        url = httpx.URL(text.strip())
    except httpx.InvalidURL:
        url = httpx.URL()
    if url.scheme not in ("http", "https") or not url.host:
        raise InvalidError("endpoints: expected URLs such as http://127.0.0.1:9501")
    if url.userinfo or url.query or url.fragment:
        raise InvalidError(f"endpoints: the URL of {url.host} has credentials, a query or a fragment; pass a key as key=")
    return str(url).rstrip("/")


def checked_key(key: str) -> str:
    """Returns a key without the newline of its file. The error of httpx for an invalid header would show the key."""
    if not isinstance(key, str) or not re.fullmatch(r"[!-~]+", key.strip()):
        raise InvalidError("key: expected one word of ASCII, which is the third word of a line in the key file")
    return key.strip()


def checked_timeout(seconds: float) -> float:
    if not 0 < seconds <= _KEY_LIFETIME:
        raise InvalidError(f"timeout: {seconds} is not above 0 and at most {_KEY_LIFETIME} seconds")
    return seconds


def http_options(key: str | None, ca_file: str | os.PathLike[str] | None, tls: ssl.SSLContext | None) -> dict[str, Any]:
    """Returns the arguments for a client of httpx."""
    if ca_file and tls:
        raise InvalidError("ca_file: cannot be combined with tls; load the authority into that context")
    if ca_file:
        try:
            tls = ssl.create_default_context(cafile=ca_file)
        except OSError as error:
            raise InvalidError(f"ca_file: cannot load {ca_file}: {error}") from None

    headers = {"User-Agent": "tidaldb-python"}
    if key:
        headers["Authorization"] = "Bearer " + checked_key(key)
    # Members never redirect, and another server that does so must not get the key.
    return {"headers": headers, "verify": tls or True, "follow_redirects": False}
