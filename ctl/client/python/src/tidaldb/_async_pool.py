"""The I/O of the asyncio client."""

import asyncio
import os
import sys
import time
from collections import OrderedDict
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine
from contextlib import AsyncExitStack, ExitStack, closing
from typing import Any, TypeVar, cast

import httpx

from ._http import CLOSED, Sessions, Settings
from ._retry import MAX_IN_FLIGHT, Admission, Attempt, Call, Pause
from ._wire import NETWORK_ERRORS, Failure, Response, failure_of_error, outcome_of

T = TypeVar("T")

# httpx leaks a connection if it is cancelled while acquiring or releasing it. The pool therefore discards its own sessions when they
# are cancelled. An application's transport cannot be discarded, so there the request gets this many seconds to finish instead. By then
# it is normally blocked on the network, where cancellation is safe.
_GRACE_PERIOD = 0.25


class _Slots:
    """A first-in, first-out semaphore with a timeout. Before Python 3.12, asyncio.wait_for can swallow a cancellation."""

    def __init__(self) -> None:
        self._free = MAX_IN_FLIGHT
        self._waiters: OrderedDict[asyncio.Future[None], None] = OrderedDict()

    async def acquire(self, seconds: float) -> bool:
        if self._free > 0:
            self._free -= 1
            return True

        granted = asyncio.get_running_loop().create_future()
        self._waiters[granted] = None
        try:
            await asyncio.wait([granted], timeout=seconds)
        except asyncio.CancelledError:
            if granted.done():
                self.release()
            raise
        finally:
            self._waiters.pop(granted, None)
        return granted.done()

    def release(self) -> None:
        if self._waiters:
            oldest, _ = self._waiters.popitem(last=False)
            oldest.set_result(None)
        else:
            self._free += 1


async def _close_with_loop(sessions: Sessions[httpx.AsyncClient], owns_transports: bool) -> AsyncGenerator[None, None]:
    """Closes the sessions' connections when this generator is closed.

    asyncio has no shutdown hook, but asyncio.run closes all suspended generators before it closes its loop. Without this, a server
    that runs each request in a new loop would leave one socket per request to the garbage collector.
    """
    owner = os.getpid()
    try:
        yield
    finally:
        # Closing an asyncio socket also shuts it down, which in a forked child would break the parent's connection.
        if os.getpid() == owner:
            for resource in list(sessions.all if owns_transports else sessions.sockets):
                await resource.aclose()


def _handshake_guard() -> Callable[[str, dict[str, Any]], Awaitable[None]]:
    """Returns an httpx trace hook that closes a request's socket if its TLS handshake is cancelled. httpx would leave it open."""
    socket: Any = None

    async def trace(event: str, details: dict[str, Any]) -> None:
        nonlocal socket
        if event == "connection.connect_tcp.complete":
            socket = details["return_value"]
        elif event.endswith(".start_tls.failed") and socket is not None:
            await socket.aclose()

    return trace


class AsyncPool:
    """A client's connections in one event loop. Call start before using it."""

    def __init__(self, settings: Settings, transport: httpx.AsyncBaseTransport | None) -> None:
        self._pid = os.getpid()
        self._loop = asyncio.get_running_loop()
        self._sessions = Sessions(lambda jar: httpx.AsyncClient(cookies=jar, **settings.session_options(httpx.AsyncHTTPTransport)))
        self._owns_transports = transport is None
        self._cleanup = _close_with_loop(self._sessions, self._owns_transports)
        self._read_slots = _Slots()
        self._write_slots = _Slots()
        self._abandoned: set[asyncio.Task[Any]] = set()
        self._closed = False

    async def start(self) -> None:
        # If an unclosed client is garbage-collected, asyncio's finalizer would start a task in a loop that may never run again, and
        # then complain about it. A generator captures the hooks on first use.
        hooks = sys.get_asyncgen_hooks()
        sys.set_asyncgen_hooks(finalizer=lambda _: None)
        first_step = anext(self._cleanup)
        sys.set_asyncgen_hooks(*hooks)
        await first_step

    def is_current(self) -> bool:
        """Reports whether the pool belongs to the calling process and its running event loop."""
        return self._pid == os.getpid() and self._loop is asyncio.get_running_loop()

    async def aclose(self) -> None:
        self._closed = True
        await asyncio.gather(*self._abandoned, return_exceptions=True)
        await self._cleanup.aclose()

    async def run(self, call: Call[T]) -> T:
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
                        outcome = await slots.acquire(step.timeout)
                        if outcome:
                            slot.callback(slots.release)
                    case Pause():
                        await asyncio.sleep(step.seconds)
                    case Attempt():
                        outcome = await self._isolated(self._exchange(step), slot)

    async def open(self, attempt: Attempt, scope: AsyncExitStack) -> httpx.Response:
        """Opens a stream, which does not count towards MAX_IN_FLIGHT. Leaving scope releases the connection."""

        async def connect() -> httpx.Response:
            async with AsyncExitStack() as connection:
                response = await self._send(attempt, connection)
                if asyncio.current_task() not in self._abandoned:
                    scope.push_async_exit(connection.pop_all())
            return response

        return await self._isolated(connect(), ExitStack())

    async def _isolated(self, request: Coroutine[Any, Any, T], slot: ExitStack) -> T:
        """Runs a request in its own task, because anyio swallows a cancellation that arrives just as it connects."""
        exchange = asyncio.create_task(request)
        try:
            return await asyncio.shield(exchange)
        except asyncio.CancelledError:
            self._abandon(exchange, slot.pop_all())
            raise

    def _abandon(self, exchange: asyncio.Task[Any], slot: ExitStack) -> None:
        """Takes over the request of a cancelled call. It keeps its slot until it ends, so the number of connections stays bounded."""
        self._abandoned.add(exchange)
        if self._owns_transports:
            self._cancel(exchange)
        else:
            self._loop.call_later(_GRACE_PERIOD, self._cancel, exchange)

        def finish(_: object) -> None:
            slot.close()
            self._abandoned.discard(exchange)
            if not exchange.cancelled():
                exchange.exception()  # asyncio logs exceptions that are never retrieved.

        exchange.add_done_callback(finish)

    def _cancel(self, exchange: asyncio.Task[Any]) -> None:
        """Cancels a request repeatedly until it has ended."""
        if exchange.cancel():
            self._loop.call_later(_GRACE_PERIOD, self._cancel, exchange)

    async def _send(self, attempt: Attempt, scope: AsyncExitStack) -> httpx.Response:
        """Sends a request, and returns its response with the body still unread. Leaving scope releases the connection."""
        if self._closed:
            raise RuntimeError(CLOSED)

        session = scope.enter_context(self._sessions.borrow())

        async def discard_if_cancelled(_: object, error: BaseException | None, __: object) -> None:
            if self._owns_transports and isinstance(error, asyncio.CancelledError):
                await session.aclose()

        scope.push_async_exit(discard_if_cancelled)
        request = attempt.request.to_httpx(session, attempt.endpoint, attempt.timeout)
        if request.url.scheme == "https":
            request.extensions["trace"] = _handshake_guard()

        response = await session.send(request, stream=True)
        scope.push_async_callback(response.aclose)
        self._sessions.track(response)
        return response

    async def _exchange(self, attempt: Attempt) -> Response | Failure:
        deadline = time.monotonic() + attempt.timeout
        chunks: list[bytes] = []
        try:
            async with AsyncExitStack() as scope:
                response = await self._send(attempt, scope)
                async for chunk in response.aiter_bytes():
                    # httpx restarts its timeout with each chunk.
                    if chunks and time.monotonic() > deadline:
                        raise TimeoutError
                    chunks.append(chunk)
        except NETWORK_ERRORS as error:
            return failure_of_error(error)
        return outcome_of(response, b"".join(chunks), attempt.request.settled_by)
