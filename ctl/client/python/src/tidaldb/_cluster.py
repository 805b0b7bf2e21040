"""The configuration of a client, and the state that its calls share."""

import re
import threading
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

import httpx

from ._errors import InvalidError, ProblemError
from ._fork import PerProcess
from ._strings import to_seconds

# Idempotency keys are only guaranteed to be kept this long, so a later retry could be applied twice.
_KEY_LIFETIME = 12 * 3600

# Once cancelled calls have waited this many seconds for a member that has not responded since, the client fails over.
_MAX_ABANDONED_WAIT = 0.25


class Cluster:
    """A cluster's endpoints and the index of this client's last write. It is thread-safe."""

    def __init__(self, endpoints: str | Iterable[str]) -> None:
        if not isinstance(endpoints, Iterable):
            raise InvalidError(f"endpoints: expected URLs such as http://127.0.0.1:9501, got {type(endpoints).__name__}")
        texts = endpoints.split(",") if isinstance(endpoints, str) else endpoints
        self.endpoints = [_checked_endpoint(text) for text in texts]
        if not self.endpoints:
            raise InvalidError("endpoints: is empty; specify at least one, such as http://127.0.0.1:9501")

        self.preferred = 0  # the position of the endpoint to try first
        self.last_write = 0  # the index that reads must include
        self._lock = PerProcess(threading.Lock)
        self._abandoned_wait = 0.0
        self._counted_until = 0.0

    def prefer(self, position: int) -> None:
        """Sends the next request to the endpoint at this position first."""
        self.preferred = position
        self._abandoned_wait = 0.0
        self._counted_until = time.monotonic()

    @contextmanager
    def awaiting(self, position: int) -> Iterator[None]:
        """Wraps the wait for an endpoint's response, and counts it against the endpoint if it is interrupted.

        If the application's deadline is shorter than the client's own, no attempt ever times out, so cancellations are the only sign
        of a hanging member. A single quick one, as in autocomplete, means nothing, and overlapping waits count once.
        """
        began = time.monotonic()
        try:
            yield
        except BaseException:
            if position == self.preferred:
                now = time.monotonic()
                self._abandoned_wait += now - max(began, self._counted_until)
                self._counted_until = now
                if self._abandoned_wait >= _MAX_ABANDONED_WAIT:
                    self.prefer((position + 1) % len(self.endpoints))
            raise

    @contextmanager
    def requiring(self, index: int) -> Iterator[None]:
        """Wraps a read whose min_index is index. If that is the last write and it was lost, later reads no longer require it."""
        try:
            yield
        except ProblemError as error:
            if error.code == "history_changed":
                self.was_replaced(index, 0)
            raise

    def wrote(self, index: int) -> None:
        with self._lock.get():
            self.last_write = max(self.last_write, index)

    def was_replaced(self, stale: int, index: int) -> None:
        """Records that the cluster is at index, although it once acknowledged the higher index stale."""
        with self._lock.get():
            if self.last_write == stale:
                self.last_write = index


def _checked_endpoint(text: str) -> str:
    # Do not echo the value in these errors: it could be a misplaced API key, or contain a password.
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
    """Validates an API key and strips surrounding whitespace. httpx's own error for an invalid header would leak the key."""
    if not isinstance(key, str) or not re.fullmatch(r"[!-~]+", key.strip()):
        raise InvalidError("key: expected an ASCII secret without spaces (the third field of a line in the key file)")
    return key.strip()


def checked_timeout(timeout: float | str) -> float:
    seconds = to_seconds(timeout, "timeout")
    if not 0 < seconds <= _KEY_LIFETIME:
        raise InvalidError(f"timeout: {seconds} must be greater than 0 and at most {_KEY_LIFETIME} seconds")
    return seconds
