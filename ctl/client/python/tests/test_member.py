"""Every method of both clients, against the cluster at TIDAL_URL."""

import asyncio
import inspect
import os
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import datetime
from decimal import Decimal

import numpy as np

from tidaldb import AsyncClient, AsyncCollection, Client, Collection, InvalidError, PreparedRead, ProblemError, RefusedError, quote

ODD_IDS = ["a/b", ".", "..", "../x", "a b", " a", "100%", "%2F", "a+b?c#d", "é😀", 'q"\\', "a,b"]


class Blocking:
    """Presents an object of the client for asyncio as one of the other client, so that both pass the same tests."""

    def __init__(self, target, loop):
        self._target, self._loop = target, loop

    def __getattr__(self, name):
        def call(*arguments, **keywords):
            result = getattr(self._target, name)(*arguments, **keywords)
            if isinstance(result, AsyncCollection):
                return Blocking(result, self._loop)
            if isinstance(result, PreparedRead):
                return result
            return self._loop.run_until_complete(collect(result) if inspect.isasyncgen(result) else result)

        return call


async def collect(pages):
    return [page async for page in pages]


@unittest.skipUnless(os.getenv("TIDAL_URL"), "TIDAL_URL names no cluster")
class MemberTest(unittest.TestCase):
    def connect(self):
        client = Client(os.environ["TIDAL_URL"], timeout=300)
        self.addCleanup(client.close)
        return client

    def setUp(self):
        self.name = f"python {uuid.uuid4().hex}/%"
        self.tidal = self.connect()
        self.shop = self.tidal.collection(self.name)
        self.shop.create()
        self.addCleanup(self.shop.drop)

    def test_settings(self):
        self.shop.patch_settings({"search": {"language": "french"}})
        self.shop.create()
        self.assertEqual(self.shop.settings()["search"]["language"], "french")
        self.assertIn(self.name, [collection["name"] for collection in self.tidal.collections()])

        self.shop.drop()
        with self.assertRaisesRegex(ProblemError, "unknown_collection"):
            self.shop.get_item("a")

        self.shop.create(half_life="24h")
        self.assertEqual(list(self.shop.settings()["signals"]), ["view"])

    def test_multi_returns_what_single_reads_do(self):
        self.shop.put_items([{"id": id, "title": "mug", "price": price} for price, id in enumerate(ODD_IDS)])
        search = {"q": "mug", "sort": "price:desc", "limit": 3, "require": "complete"}
        feed = {"sort": "price:asc", "like": [], "exclude": ["."], "fields": ["price"], "limit": "2", "user": 7, "seen": "include"}
        missing = self.tidal.collection(self.name + " missing")

        found, error, ranked = self.tidal.multi(self.shop.prepare_search(**search), missing.prepare_feed(), self.shop.prepare_feed(**feed))

        self.assertEqual([item["id"] for item in found["results"]], ODD_IDS[:-4:-1])
        self.assertEqual(error.code, "unknown_collection")
        self.assertEqual(ranked["results"], self.shop.feed(**feed)["results"])
        self.assertEqual([item["id"] for item in self.shop.feed(**feed, next=ranked["next"])["results"]], ODD_IDS[3:5])

    def test_replace_all_compares_decimals_exactly(self):
        for last_digit, updated in ("1", 0), ("2", 1), ("20", 0):
            item = {"id": 7, "price": Decimal("0.1000000000000000000" + last_digit), "size": float("nan")}
            self.assertEqual(self.shop.replace_all([item]).updated, updated)

    def test_replace_all_rejects_what_a_member_would(self):
        for attrs in {"a": 10**400}, {"a": "\ud800"}, {"a": {1: 1, "1": 2}}, {"id": 7.0}:
            with self.assertRaisesRegex(InvalidError, r"^items\[1\]"):
                self.shop.replace_all([{"id": "7"}, {"id": "8", **attrs}])
        self.assertIsNone(self.shop.get_item("7"))

    def test_odd_ids(self):
        self.shop.put_items({"id": id, "name": id, "collection": "Summer"} for id in ODD_IDS)
        for id in ODD_IDS:
            with self.subTest(id):
                self.assertEqual(self.shop.get_item(id)["attrs"], {"name": id, "collection": "Summer"})
                self.assertEqual([item["id"] for item in self.shop.search(filter=f"name:{quote(id)}")["results"]], [id])
                self.assertNotIn("unknown_like", self.shop.feed(like=[id]))
                self.shop.delete_item(id)
                self.assertIsNone(self.shop.get_item(id))

    def test_conditions(self):
        self.shop.put_items([{"id": 7, "stock": 2**70, "old": True}])
        version = self.shop.get_item(np.int64(7))["version"]
        self.shop.patch_item(7, {"old": None}, if_version=version)
        with self.assertRaisesRegex(ProblemError, "precondition_failed"):
            self.shop.delete_item(7, if_version=version)
        self.assertEqual(self.shop.get_item("7")["attrs"], {"stock": 2**70})

    def test_batches_pages_and_deletions(self):
        self.assertEqual(
            self.shop.put_items({"id": i, "n": i, "pad": ["é" * 20_000] if i < 30 else []} for i in range(2200)).accepted, 2200
        )
        self.assertEqual(sum(len(page["items"]) for page in self.shop.item_pages(limit=1000, fields=[])), 2200)
        for pages in (self.shop.search_pages, self.shop.feed_pages):
            found = pages(filter="n<7", sort="n:asc", limit=2, offset=1, exclude=iter([3]), fields=["n"])
            self.assertEqual([item["attrs"]["n"] for page in found for item in page["results"]], [1, 2, 4, 5, 6])

        self.assertRaises(InvalidError, self.shop.delete_items, "123")
        self.assertRaises(ProblemError, self.shop.delete_matching, "")
        self.shop.delete_items(range(1100))
        self.assertEqual(self.shop.list_items(limit=1)["items"][0]["id"], "1100")
        self.shop.delete_matching("n>=0")
        self.assertEqual(self.shop.list_items()["items"], [])

    def test_an_invalid_record_in_a_later_batch(self):
        with self.assertRaisesRegex(ProblemError, r"\[4100\]\.weight") as raised:
            self.shop.add_signals({"item": "a", "signal": "view", "weight": -1 if i == 4100 else 1} for i in range(4200))
        self.assertEqual((raised.exception.effect, raised.exception.written.accepted), ("partial", 4096))

    def test_embeddings(self):
        self.shop.put_items({"id": id} for id in "ab")
        self.shop.put_embeddings({"item": id, "vector": row} for id, row in zip("ab", np.eye(2, dtype=np.float32), strict=True))
        self.assertEqual(self.shop.search(vector=np.array([0.1, 0.9]))["results"][0]["id"], "b")

        wrong = {"item": "a", "vector": [1, 2, 3]}
        with self.assertRaises(RefusedError) as raised:
            self.shop.put_embeddings([wrong])
        self.assertEqual((raised.exception.effect, raised.exception.refused[0].record), ("none", wrong))

    def test_users(self):
        user = uuid.uuid4()
        self.shop.put_items({"id": id} for id in "abc")
        self.shop.add_signals({"item": id, "signal": "view", "user": user, "ts": datetime(2026, 3, 1, 12)} for id in "ab")
        times = [entry["ts"] for page in self.shop.user_pages(user, limit=1) for entry in page["interactions"]]
        self.assertEqual(times, ["2026-03-01T12:00:00Z"] * 2)

        self.shop.hide(user, "c")
        self.assertEqual(len(self.shop.search(user=user)["results"]), 2)
        self.shop.unhide(user, "c")
        self.assertEqual(len(self.shop.search(user=user)["results"]), 3)

        for owner in (self.shop, self.tidal):
            self.shop.hide(user, "c")
            owner.delete_user(user)
            self.assertEqual(self.shop.get_user(user)["hidden"], [])

    def batches(self, **parameters):
        return self.tidal.follow(**parameters)

    def test_a_consumer_that_is_behind_gets_large_batches(self):
        count = 50
        with closing(self.batches(collection=self.name, kind=["item"], mode="low-latency")) as batches:
            next(batches)
            for n in range(count):
                self.shop.put_items([{"id": n}])

            items = []
            rounds = 0
            while len(items) < count:
                items += [change["item"] for change in next(batches).changes]
                self.shop.put_items([{"id": f"later {rounds}"}])
                rounds += 1

        self.assertEqual(items[:count], [str(n) for n in range(count)])
        self.assertLess(rounds, count / 5)

    def test_concurrent_calls(self):
        def view(_):
            self.shop.add_signals([{"item": "a", "signal": "view"}])

        self.shop.put_items([{"id": "a"}])
        with ThreadPoolExecutor(8) as threads:
            list(threads.map(view, range(32)))
        self.assertEqual(self.shop.get_item("a")["signals"]["view"]["count"], 32)


class AsyncMemberTest(MemberTest):
    def connect(self):
        self.loop = asyncio.new_event_loop()
        self.addCleanup(self.loop.close)
        self.native = AsyncClient(os.environ["TIDAL_URL"], timeout=300)
        client = Blocking(self.native, self.loop)
        self.addCleanup(client.aclose)
        return client

    def batches(self, **parameters):
        stream = self.native.follow(**parameters)
        try:
            while True:
                yield self.loop.run_until_complete(anext(stream))
        finally:
            self.loop.run_until_complete(stream.aclose())

    def test_concurrent_calls(self):
        async def views():
            yield {"item": "a", "signal": "view"}

        async def run():
            await asyncio.gather(*(self.native.collection(self.name).add_signals(views()) for _ in range(32)))

        self.shop.put_items([{"id": "a"}])
        self.loop.run_until_complete(run())
        self.assertEqual(self.shop.get_item("a")["signals"]["view"]["count"], 32)

    def test_both_clients_have_the_same_methods(self):
        def methods(kind):
            functions = inspect.getmembers(kind, inspect.isfunction)
            return {name.replace("aclose", "close"): list(inspect.signature(f).parameters) for name, f in functions if name[0] != "_"}

        self.assertEqual(methods(Client), methods(AsyncClient))
        self.assertEqual(methods(Collection), methods(AsyncCollection))
