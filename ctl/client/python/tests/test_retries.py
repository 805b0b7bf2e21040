"""The retry policy, against scripted responses and in fake time."""

import asyncio
import json
import pickle
import traceback
import unittest
from unittest import mock

import httpx

from tidaldb import AsyncClient, Client, InvalidError, LostError, ProblemError, UnreachableError, scoped_token

KEY = "a-secret-that-no-message-shows"
VIEW = {"item": "a", "signal": "view"}


def ok(index=1, **body):
    return httpx.Response(200, headers={"Tidal-Member": "m", "Tidal-Index": str(index)}, json=body)


def problem(status, code, effect="none", headers=None):
    body = {"code": code, "detail": "d", "status": status, "effect": effect, "retryable": False}
    return httpx.Response(status, headers={"Content-Type": "application/problem+json", **(headers or {})}, json=body)


def stream(*lines):
    text = "".join(json.dumps(line, ensure_ascii=False) + "\n" for line in lines).encode()
    return httpx.Response(200, headers={"Tidal-Member": "m"}, content=(text[i : i + 1] for i in range(len(text))))


class ScriptedTest(unittest.TestCase):
    def client(self, *script):
        """Returns a client whose requests get the outcomes of the script in turn. The last one repeats."""
        self.requests, self.now = [], 0.0

        def respond(request):
            outcome = script[min(len(self.requests), len(script) - 1)]
            self.requests.append(request)
            if isinstance(outcome, httpx.TimeoutException):
                self.now += request.extensions["timeout"]["read"]
            if isinstance(outcome, Exception):
                raise outcome
            return outcome

        def sleep(seconds):
            self.now += seconds

        clock = mock.patch.multiple("time", sleep=sleep, monotonic=lambda: self.now)
        clock.start()
        self.addCleanup(mock.patch.stopall)
        return Client("http://a,http://b/prefix/", KEY + "\n", transport=httpx.MockTransport(respond))


class RetriesTest(ScriptedTest):
    def test_a_retried_drop_spares_a_successor(self):
        script = ok(id=2, version=5), httpx.ReadError("reset"), problem(412, "precondition_failed", headers={"Tidal-Member": "m"})
        self.client(*script, ok(id=3, version=9)).collection("films").drop()
        self.assertEqual([r.headers.get("If-Match") for r in self.requests if r.method == "DELETE"], ['"5"', '"5"'])

    def test_drop_follows_a_change_to_the_settings(self):
        changed = problem(412, "precondition_failed", headers={"Tidal-Member": "m"})
        self.client(ok(id=2, version=5), changed, ok(id=2, version=9), ok()).collection("films").drop()
        self.assertEqual([r.headers.get("If-Match") for r in self.requests if r.method == "DELETE"], ['"5"', '"9"'])

    def test_drop_is_not_retried_without_a_version(self):
        with self.assertRaises(LostError):
            self.client(problem(403, "not_allowed"), httpx.ReadError("reset"), ok()).collection("films").drop()
        self.assertEqual([r.method for r in self.requests], ["GET", "DELETE"])

    def test_an_empty_name_is_not_the_default_collection(self):
        with self.assertRaises(InvalidError):
            self.client(ok()).collection("")

    def test_a_table_is_not_taken_for_the_names_of_its_columns(self):
        class DataFrame:
            columns = ("id",)

            def __iter__(self):
                return iter(self.columns)

        with self.assertRaisesRegex(InvalidError, "got a DataFrame"):
            self.client(ok()).collection().delete_items(DataFrame())
        self.assertEqual(self.requests, [])

    def test_a_refusal_that_names_no_record_gives_the_records_of_its_request(self):
        with self.assertRaisesRegex(ProblemError, "contained records 4096 to 4999"):
            self.client(ok(), problem(413, "too_large")).collection().add_signals([VIEW] * 5000)

    def test_an_argument_that_would_be_misread_is_refused(self):
        client = self.client(ok())
        shop = client.collection()
        for call, want in [
            (lambda: shop.search("a", exclude="a,b"), "pass a list of ids"),
            (lambda: shop.search("a", collection="other"), "collection: differs"),
            (lambda: shop.feed(collection="other"), "collection: differs"),
            (lambda: shop.feed(near=(1, 2)), "with the latitude first"),
            (lambda: shop.delete_item("a", if_version=""), "if_version"),
            (lambda: shop.put_items([{"id": "a", "version": 7, "attrs": {"price": 3}}]), "as a result does"),
            (lambda: shop.put_items([{"id": "a", "attrs": {"price": 3}}]), "as a result does"),
            (lambda: next(client.follow(after="")), "after: is empty"),
            (lambda: Client(None), "endpoints"),
            (lambda: scoped_token("page", "k" * 32, collections=["a"], expires_in=1.8e9), "looks like a timestamp"),
        ]:
            with self.subTest(want), self.assertRaisesRegex(InvalidError, want):
                call()
        self.assertEqual(self.requests, [])

    def test_the_error_says_whether_a_write_has_taken_effect(self):
        page = httpx.Response(502, html=f"<p>Bearer {KEY}</p>")
        for script, kind, effect in [
            ([httpx.ConnectError("refused")], UnreachableError, "none"),
            ([problem(507, "disk_full")], ProblemError, "none"),
            ([problem(403, "not_allowed")], ProblemError, "none"),
            ([httpx.ReadTimeout("")], LostError, "unknown"),
            ([httpx.RemoteProtocolError(KEY)], LostError, "unknown"),
            ([page], LostError, "unknown"),
            ([httpx.Response(200, html="<p>Log in</p>")], LostError, "unknown"),
            ([problem(504, "outcome_unknown", "unknown"), problem(403, "not_allowed")], LostError, "unknown"),
        ]:
            with self.subTest(script):
                client = self.client(*script)
                with self.assertRaises(kind) as raised:
                    client.collection().add_signals([VIEW])

                error = pickle.loads(pickle.dumps(raised.exception))
                self.assertEqual((type(error), error.effect, str(error)), (kind, effect, str(raised.exception)))
                self.assertEqual({request.headers["Idempotency-Key"] for request in self.requests}, {error.idempotency_key})
                self.assertLessEqual(self.now, 30)
                self.assertNotIn(KEY, "".join(traceback.format_exception(raised.exception)) + repr(vars(client)) + repr(client))

    def test_silence_moves_on_and_doubles_the_time(self):
        shop = self.client(httpx.ReadTimeout(""), httpx.ReadTimeout(""), httpx.ReadTimeout(""), ok(results=None)).collection()
        self.assertEqual(shop.feed()["results"], [])
        shop.feed()
        attempts = [(request.url.host, request.extensions["timeout"]["read"]) for request in self.requests]
        self.assertEqual(attempts[:3] + attempts[4:], [("a", 2), ("b", 4), ("a", 8), ("b", 2)])
        self.assertEqual(self.requests[1].url.path, "/prefix/feed")

    def test_retry_after(self):
        self.client(problem(429, "overloaded", headers={"Retry-After": "7"}), ok()).collection().add_signals([VIEW])
        self.assertTrue(7 <= self.now <= 8, self.now)

        shop = self.client(problem(429, "overloaded", headers={"Retry-After": "31"})).collection()
        self.assertRaises(ProblemError, shop.add_signals, [VIEW])
        self.assertEqual((self.now, len(self.requests)), (0, 1))

    def test_a_generator_is_read_one_batch_ahead(self):
        def signals():
            for i in range(9000):
                self.assertLessEqual(i - 4096 * len(self.requests), 4096)
                yield VIEW

        self.assertEqual(self.client(ok()).collection().add_signals(signals()).accepted, 9000)
        self.assertEqual(len({request.headers["Idempotency-Key"] for request in self.requests}), 3)

    def test_reads_outlast_a_cluster_that_was_created_again(self):
        shop = self.client(ok(900), problem(503, "index_timeout"), ok(5)).collection()
        shop.add_signals([VIEW])
        shop.feed()
        shop.feed()
        shop.feed(min_index=0)
        asked = [(request.url.params.get("min_index"), request.url.params.get("consistency")) for request in self.requests[1:]]
        self.assertEqual(asked, [("900", None), (None, "linearizable"), ("5", None), (None, None)])

    def test_a_lost_write_fails_one_read(self):
        for given, then in [(None, None), (900, None), (950, "900")]:
            with self.subTest(given=given):
                shop = self.client(ok(900), problem(410, "history_changed"), ok(2000)).collection()
                shop.add_signals([VIEW])
                with self.assertRaises(ProblemError) as raised:
                    shop.feed(min_index=given)
                self.assertEqual(raised.exception.code, "history_changed")

                shop.feed()
                self.assertEqual(self.requests[-1].url.params.get("min_index"), then)

    def test_follow_passes_on_only_complete_batches(self):
        first, second = {"id": "1-0", "kind": "item", "item": "a\u2028é"}, {"id": "2-0", "kind": "item", "item": "b"}
        resolved = {"id": "2", "kind": "resolved", "after": "1", "events": 1}
        client = self.client(
            stream(first, {"id": "1", "kind": "resolved", "after": "0", "events": 1}, second),
            stream(resolved),
            stream(second, resolved),
            problem(410, "compacted"),
        )
        batches = []
        with self.assertRaisesRegex(ProblemError, "compacted"):
            for batch in client.follow(after="0"):
                batches.append((batch.changes, batch.position))
        self.assertEqual(batches, [([first], "1"), ([second], "2")])
        self.assertEqual([request.url.params["after"] for request in self.requests], ["0", "1", "1", "2"])

    def test_follow_gives_up_if_no_member_ever_responds(self):
        self.assertRaises(UnreachableError, next, self.client(httpx.ConnectError("refused")).follow())

    def test_a_key_in_the_wrong_place_is_not_shown(self):
        for arguments in ([KEY], [f"http://u:{KEY}@a"], ["http://a", f"shop read {KEY}"]):
            with self.assertRaises(InvalidError) as raised:
                Client(*arguments)
            self.assertNotIn(KEY, str(raised.exception))

    def test_a_task_can_be_cancelled(self):
        async def run():
            arrived = asyncio.Event()

            async def hang(_):
                arrived.set()
                await asyncio.Event().wait()

            async with AsyncClient("http://a", transport=httpx.MockTransport(hang)) as client:
                task = asyncio.create_task(client.collection().add_signals([VIEW]))
                await arrived.wait()
                task.cancel()
                await task

        self.assertRaises(asyncio.CancelledError, asyncio.run, run())
