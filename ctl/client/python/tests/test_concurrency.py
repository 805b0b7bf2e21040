"""One client shared by processes, threads, event loops and cancelled tasks, against the cluster at TIDAL_URL."""

import asyncio
import gc
import multiprocessing
import os
import socket
import unittest
import uuid
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from unittest import mock

import httpx

from tidaldb import AsyncClient, AsyncCollection, Client, UnreachableError

URL = os.getenv("TIDAL_URL", "")
IDS = ["a", "b", "c", "d"]


class Tracing(httpx.BaseTransport):
    """A wrapper as applications write it. It does not pass close on."""

    def __init__(self) -> None:
        self.inner = httpx.HTTPTransport()
        self.ports: list[int] = []

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        response = self.inner.handle_request(request)
        self.ports.append(response.extensions["network_stream"].get_extra_info("client_addr")[1])
        return response


def open_files() -> int:
    return len(os.listdir("/dev/fd"))


@unittest.skipUnless(URL, "TIDAL_URL names no cluster")
class ConcurrencyTest(unittest.TestCase):
    def setUp(self) -> None:
        self.name = uuid.uuid4().hex
        self.tidal = Client(URL)
        self.addCleanup(self.tidal.close)

        self.shop = self.tidal.collection(self.name)
        self.shop.create()
        self.addCleanup(self.shop.drop)
        self.shop.put_items({"id": id} for id in IDS)

    def assert_views(self, want: int) -> None:
        counts = [self.shop.get_item(id, consistency="linearizable")["signals"]["view"]["count"] for id in IDS]
        self.assertEqual(counts, [want] * len(IDS))

    def in_forked_workers(self, work: Callable[[str], object]) -> None:
        workers = [multiprocessing.get_context("fork").Process(target=work, args=[id]) for id in IDS]
        for worker in workers:
            worker.start()
            self.addCleanup(worker.kill)
        for worker in workers:
            worker.join(60)
            self.assertEqual(worker.exitcode, 0)

    def hanging_endpoint(self) -> str:
        """Returns a URL at which the kernel accepts connections but nothing responds, like a stopped process."""
        listener = socket.create_server(("127.0.0.1", 0), backlog=512)
        self.addCleanup(listener.close)
        return f"http://127.0.0.1:{listener.getsockname()[1]}"

    async def view(self, shop: AsyncCollection, id: str) -> None:
        await shop.add_signals([{"item": id, "signal": "view"}])
        self.assertEqual((await shop.get_item(id))["id"], id)

    def test_forked_workers_get_their_own_responses(self) -> None:
        def work(id: str) -> None:
            for _ in range(25):
                self.shop.add_signals([{"item": id, "signal": "view"}])
                self.assertEqual(self.shop.get_item(id)["id"], id)

        self.in_forked_workers(work)
        self.assert_views(25)

    def test_a_lock_held_during_the_fork_does_not_block_the_child(self) -> None:
        with self.tidal._cluster._lock.get():
            self.in_forked_workers(lambda id: self.shop.add_signals([{"item": id, "signal": "view"}]))
        self.assert_views(1)

    def test_a_custom_transport_reconnects_after_a_fork(self) -> None:
        transport = Tracing()
        self.addCleanup(transport.inner.close)
        shop = Client(URL, transport=transport).collection(self.name)
        shop.settings(consistency="linearizable")

        def work(id: str) -> None:
            shop.get_item(id)
            self.assertNotIn(transport.ports[0], transport.ports[1:])

        self.in_forked_workers(work)
        self.assertEqual(shop.get_item("a")["id"], "a")

    def test_forked_workers_run_their_own_event_loops(self) -> None:
        shop = AsyncClient(URL).collection(self.name)

        async def fork_while_connected() -> None:
            await shop.settings(consistency="linearizable")
            self.in_forked_workers(lambda id: asyncio.run(self.view(shop, id)))
            await shop.settings()

        asyncio.run(fork_while_connected())
        self.assert_views(1)

    def test_successive_event_loops_leave_no_sockets(self) -> None:
        gc.disable()
        self.addCleanup(gc.enable)

        for transport in (None, httpx.AsyncHTTPTransport()):
            shop = AsyncClient(URL, transport=transport).collection(self.name)
            before = open_files()
            for id in IDS:
                asyncio.run(self.view(shop, id))
            self.assertLessEqual(open_files(), before)
        self.assert_views(2)

    def test_threads_run_their_own_event_loops(self) -> None:
        shop = AsyncClient(URL).collection(self.name)
        with ThreadPoolExecutor(8) as threads:
            list(threads.map(lambda id: asyncio.run(self.view(shop, id)), IDS * 10))
        self.assert_views(10)

    def test_a_burst_gets_past_a_hanging_member(self) -> None:
        shop = AsyncClient(f"{self.hanging_endpoint()},{URL}", timeout=120).collection(self.name)

        async def burst() -> list[str]:
            items = await asyncio.gather(*(shop.get_item(id, consistency="linearizable") for id in IDS * 250))
            return [item["id"] for item in items]

        self.assertEqual(asyncio.run(burst()), IDS * 250)

    def test_cancellation_at_any_step_leaks_no_connection(self) -> None:
        async def cancel_at_every_step(shop: AsyncCollection) -> None:
            for steps in list(range(40)) * 5:
                call = asyncio.create_task(shop.get_item("a"))
                for _ in range(steps):
                    await asyncio.sleep(0)
                call.cancel()
                await asyncio.gather(call, return_exceptions=True)
                await shop.settings(consistency="linearizable")

        # In such a small pool, a few leaks would block every later request.
        for transport in (None, httpx.AsyncHTTPTransport(limits=httpx.Limits(max_connections=4))):
            asyncio.run(cancel_at_every_step(AsyncClient(URL, transport=transport).collection(self.name)))

    def test_cancellation_is_never_swallowed_and_leaves_no_sockets(self) -> None:
        async def cancel_while_connecting(endpoint: str, start: Callable[[AsyncClient], Awaitable[object]]) -> None:
            before = open_files()
            async with AsyncClient(endpoint, timeout=5) as client:
                for steps in range(40):
                    call = asyncio.ensure_future(start(client))
                    for _ in range(steps):
                        await asyncio.sleep(0)
                    call.cancel()
                    await asyncio.gather(call, return_exceptions=True)
                    self.assertTrue(call.cancelled())

            gc.collect()  # anyio leaves a socket to the collector if it is cancelled just as it connects.
            self.assertLessEqual(open_files(), before)

        for scheme in ("http:", "https:"):
            for name, start in {"read": AsyncClient.collections, "follow": lambda client: anext(client.follow())}.items():
                with self.subTest(scheme + name):
                    asyncio.run(cancel_while_connecting(self.hanging_endpoint().replace("http:", scheme), start))

    def test_an_unclosed_client_is_collected_quietly(self) -> None:
        async def job() -> None:
            await AsyncClient(URL).collections()

        with self.assertNoLogs("asyncio", "ERROR"):
            for _ in range(3):
                with closing(asyncio.new_event_loop()) as loop:
                    loop.run_until_complete(job())
            gc.collect()

    def test_loopback_requests_bypass_the_proxy(self) -> None:
        proxy = self.hanging_endpoint()
        with mock.patch.dict(os.environ, {"http_proxy": proxy, "all_proxy": proxy, "no_proxy": ""}):
            for endpoints in (URL, URL.replace("127.0.0.1", "localhost"), URL + ",http://remote.invalid"):
                with self.subTest(endpoints), Client(endpoints, timeout=10) as tidal:
                    self.assertIn(self.name, [c["name"] for c in tidal.collections(consistency="linearizable")])

    def test_other_requests_use_the_proxy(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as proxy:
            with mock.patch.dict(os.environ, {"http_proxy": f"http://127.0.0.1:{proxy.getsockname()[1]}", "no_proxy": ""}):
                tidal = Client("http://remote.invalid", timeout=0.5)
            self.assertRaises(UnreachableError, tidal.collections)

            proxy.settimeout(30)
            with proxy.accept()[0] as connection:
                self.assertIn(b"GET http://remote.invalid/collections", connection.recv(4096))


class HangingMemberTest(unittest.IsolatedAsyncioTestCase):
    """The member at http://hangs never responds, and neither member responds to a write of signals."""

    async def asyncSetUp(self) -> None:
        self.hosts: list[str] = []

    def connect(self, endpoints: str) -> AsyncClient:
        async def respond(request: httpx.Request) -> httpx.Response:
            self.hosts.append(request.url.host)
            if request.url.host == "hangs" or request.url.path == "/signals":
                await asyncio.Event().wait()
            return httpx.Response(200, headers={"Tidal-Member": "m"}, json={"results": []})

        client = AsyncClient(endpoints, transport=httpx.MockTransport(respond))
        self.addAsyncCleanup(client.aclose)
        return client

    async def test_the_applications_deadline_leads_to_a_failover(self) -> None:
        for call in (lambda c: c.collection().feed(), lambda c: c.delete_user("ada"), lambda c: anext(c.follow())):
            client = self.connect("http://hangs,http://healthy")
            self.hosts.clear()
            for _ in range(20):
                with suppress(asyncio.TimeoutError):
                    await asyncio.wait_for(call(client), 0.05)
                if "healthy" in self.hosts:
                    break
            self.assertIn("healthy", self.hosts)

    async def test_blocked_writes_delay_no_read_and_queued_ones_time_out(self) -> None:
        client = self.connect("http://healthy")
        view = [{"item": "a", "signal": "view"}]
        writes = [asyncio.create_task(client.collection().add_signals(view)) for _ in range(150)]
        await asyncio.sleep(0)

        self.assertEqual((await client.collection().feed())["results"], [])
        with self.assertRaisesRegex(UnreachableError, "was not sent") as raised:
            await asyncio.wait_for(client.collection(timeout=0.01).add_signals(view), 10)
        self.assertEqual(raised.exception.effect, "none")

        for write in writes:
            write.cancel()
        await asyncio.gather(*writes, return_exceptions=True)
        self.assertEqual((await client.delete_user("ada")).accepted, 1)
