"""The retry policy. It does no I/O: a call is a generator of steps, which the synchronous or asyncio client executes."""

import random
import time
from collections.abc import Callable, Generator
from dataclasses import dataclass
from typing import Any, TypeAlias, TypeVar

from ._cluster import Cluster
from ._errors import LostError, ProblemError, TidalError, UnreachableError
from ._wire import Failure, Request, Response

T = TypeVar("T")

# How many seconds to wait for an endpoint before failing over to the next. The timeout doubles each time it expires, so that requests to a
# slow cluster eventually succeed.
_FIRST_READ_TIMEOUT = 2.0
_FIRST_WRITE_TIMEOUT = 5.0

# A retry with less time than this would probably time out, turning a definite rejection into an unknown outcome.
_LEAST_RETRY_TIME = 0.25

# The limit on concurrent requests. It applies to reads and writes separately, so that reads continue while writes wait for a quorum.
MAX_IN_FLIGHT = 100

# Forked workers can inherit the state of the default generator, and would then all retry at the same moments.
_jitter = random.SystemRandom()


@dataclass(frozen=True)
class Admission:
    """A step that waits until fewer than MAX_IN_FLIGHT requests are in flight. Its result is False if it timed out."""

    writes: bool
    timeout: float


@dataclass(frozen=True)
class Attempt:
    """A step that sends a request once. Its result is a Response or a Failure."""

    endpoint: str
    request: Request
    timeout: float


@dataclass(frozen=True)
class Pause:
    """A step that waits."""

    seconds: float


Call: TypeAlias = Generator[Admission | Attempt | Pause, Any, T]


def backoff(rounds: int) -> float:
    """Returns the delay after the given number of failed rounds: exponential backoff with jitter, capped at one second."""
    bound = min(0.05 * 2.0 ** min(rounds, 5), 1.0)
    return _jitter.uniform(bound / 2, bound)


def error_of(failures: dict[str, Failure]) -> TidalError:
    """Builds an error from each endpoint's last failure, preferring a member's error response to a connection failure."""
    for failure in failures.values():
        if failure.problem is not None:
            return ProblemError(failure.problem)
    reasons = "; ".join(f"{endpoint}: {failure.reason}" for endpoint, failure in failures.items())
    return UnreachableError(f"no member responded: {reasons}")


class Retries:
    """Decides how one request continues after each failure."""

    def __init__(self, endpoints: int, writes: bool) -> None:
        self.attempt_timeout = _FIRST_WRITE_TIMEOUT if writes else _FIRST_READ_TIMEOUT
        self._endpoints = endpoints
        self._writes = writes
        self._lost = False
        self._rounds = 0
        self._round: list[Failure] = []
        self._failures: dict[str, Failure] = {}

    def moves_on(self, failure: Failure) -> bool:
        """Reports whether another endpoint may do better."""
        if failure.problem is None:
            return True
        if not failure.transient:
            return False
        # All members forward writes to the same leader, so failing over cannot avoid a 429 or 507.
        return not self._writes or failure.uncertain or failure.problem["status"] in (421, 503)

    def pause_after(self, endpoint: str, failure: Failure, remaining: float) -> float:
        """Returns the delay in seconds before the next attempt, or raises an error to give up."""
        self._lost = self._lost or (self._writes and failure.uncertain)
        if failure.problem is not None and not failure.transient:
            raise self._final(ProblemError(failure.problem))

        cut_short = failure.timed_out and remaining < _LEAST_RETRY_TIME
        if not (cut_short and endpoint in self._failures):
            self._failures[endpoint] = failure
        if failure.timed_out:
            self.attempt_timeout *= 2

        pause = 0.0
        self._round.append(failure)
        if len(self._round) == self._endpoints or not self.moves_on(failure):
            pause = self._end_round()
        if pause + _LEAST_RETRY_TIME > remaining:
            raise self._final(error_of(self._failures))
        return pause

    def _end_round(self) -> float:
        failures, self._round = self._round, []
        if not any(failure.transient for failure in failures):
            raise self._final(error_of(self._failures))

        pause = backoff(self._rounds) + max(failure.retry_after for failure in failures)
        self._rounds += 1
        return pause

    def _final(self, error: TidalError) -> TidalError:
        # Even if a later attempt was rejected, an earlier one whose response was lost may have been applied.
        if not self._lost:
            return error
        lost = LostError(f"the write may have been applied: {error}")
        lost.__cause__ = error
        return lost


def send(
    cluster: Cluster,
    request: Request,
    timeout: float,
    fallback: Request | None = None,
    remainder: Callable[[Response], tuple[Request, Failure] | None] | None = None,
) -> Call[tuple[Request, Response]]:
    """Tries each endpoint in turn until a member accepts the request. Returns the request that succeeded and its response.

    If a member times out waiting for the request's min_index, later attempts send fallback instead. If a response can be a partial
    success, remainder inspects it, and returns the request for the rest together with the failure that decides how to retry.
    """
    deadline = time.monotonic() + timeout
    if not (yield Admission(request.writes, timeout)):
        raise UnreachableError(f"the request was not sent: it was queued behind this client's other requests for {timeout} seconds")

    # The endpoint is chosen after queueing, because the requests ahead may have found that a member is down.
    retries = Retries(len(cluster.endpoints), request.writes)
    position = cluster.preferred
    while True:
        endpoint = cluster.endpoints[position]
        remaining = max(deadline - time.monotonic(), min(_LEAST_RETRY_TIME, timeout))
        with cluster.awaiting(position):
            outcome = yield Attempt(endpoint, request, min(retries.attempt_timeout, remaining))
        if isinstance(outcome, Response):
            rest = remainder(outcome) if remainder else None
            if rest is None:
                cluster.prefer(position)
                return request, outcome
            request, outcome = rest

        if outcome.uncertain and not request.repeatable:
            raise LostError(f"the write may have been applied: {error_of({endpoint: outcome})}")
        if fallback is not None and outcome.reason == "index_timeout":
            request = fallback
        if retries.moves_on(outcome):
            position = (position + 1) % len(cluster.endpoints)
            cluster.prefer(position)  # This carries over to the next request, even if this one gives up.

        pause = retries.pause_after(endpoint, outcome, deadline - time.monotonic())
        if pause > 0:
            yield Pause(pause)
