"""The I/O of the synchronous client."""

import threading
import time
from contextlib import ExitStack, closing
from typing import TypeVar, cast

import httpx

from ._http import CLOSED, Sessions, Settings
from ._retry import MAX_IN_FLIGHT, Admission, Attempt, Call, Pause
from ._wire import NETWORK_ERRORS, Failure, Response, failure_of_error, outcome_of

T = TypeVar("T")


class Pool:
    """A client's connections in one process. Threads may share it."""

    def __init__(self, settings: Settings, transport: httpx.BaseTransport | None) -> None:
        self._transport = transport
        self._sessions = Sessions(lambda jar: httpx.Client(cookies=jar, **settings.session_options(httpx.HTTPTransport)))
        self._read_slots = threading.Semaphore(MAX_IN_FLIGHT)
        self._write_slots = threading.Semaphore(MAX_IN_FLIGHT)
        self._closed = False

    def close(self) -> None:
        self._closed = True
        if self._transport is not None:
            self._transport.close()
            return

        for session in self._sessions.all.copy():
            session.close()

    def disown(self) -> None:
        """Closes a forked child's copies of the sockets. This sends nothing, so the parent's connections stay open."""
        for socket in list(self._sessions.sockets):
            socket.close()

    def run(self, call: Call[T]) -> T:
        """Carries out the steps of a call, and returns its result."""
        outcome: object = None
        with closing(call), ExitStack() as slot:
            while True:
                try:
                    step = call.send(outcome)
                except StopIteration as end:
                    return cast(T, end.value)

                match step:
                    case Admission():
                        slot.close()  # The call's previous request is over.
                        slots = self._write_slots if step.writes else self._read_slots
                        outcome = slots.acquire(timeout=step.timeout)
                        if outcome:
                            slot.callback(slots.release)
                    case Pause():
                        time.sleep(step.seconds)
                    case Attempt():
                        outcome = self._exchange(step)

    def open(self, attempt: Attempt, scope: ExitStack) -> httpx.Response:
        """Sends a request, and returns its response with the body still unread. Leaving scope releases the connection."""
        if self._closed:
            raise RuntimeError(CLOSED)

        session = scope.enter_context(self._sessions.borrow())
        response = session.send(attempt.request.to_httpx(session, attempt.endpoint, attempt.timeout), stream=True)
        scope.callback(response.close)
        self._sessions.track(response)
        return response

    def _exchange(self, attempt: Attempt) -> Response | Failure:
        deadline = time.monotonic() + attempt.timeout
        chunks: list[bytes] = []
        try:
            with ExitStack() as scope:
                response = self.open(attempt, scope)
                for chunk in response.iter_bytes():
                    # httpx restarts its timeout with each chunk.
                    if chunks and time.monotonic() > deadline:
                        raise TimeoutError
                    chunks.append(chunk)
        except NETWORK_ERRORS as error:
            return failure_of_error(error)
        return outcome_of(response, b"".join(chunks), attempt.request.settled_by)
