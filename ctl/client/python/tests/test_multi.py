"""multi, against scripted responses and in fake time."""

import json

import httpx
from test_retries import VIEW, ScriptedTest, ok, problem

from tidaldb import Client, InvalidError, ProblemError, UnreachableError


def page(name, index=1):
    return {"status": 200, "body": {"results": None, "next": name, "applied_index": index}}


def failed(status, code, **fields):
    return {"status": status, "body": {"code": code, "status": status, "effect": "none", **fields}}


def results(*responses):
    return ok(responses=responses)


def summary(outcomes):
    return [outcome.code if isinstance(outcome, ProblemError) else outcome["next"] for outcome in outcomes]


class MultiTest(ScriptedTest):
    def sent(self, position, parameter):
        """Returns the value of a parameter in each read of a request."""
        return [read["params"].get(parameter) for read in json.loads(self.requests[position].content)["requests"]]

    def test_each_read_has_its_own_collection_and_result(self):
        tidal = self.client(results(page("a"), failed(404, "unknown_collection")))
        search = tidal.collection("shop").prepare_search("mug", facets="brand,size", max_lag="5s")
        feed = tidal.collection("blog").prepare_feed(user=7, like=[], limit="3", exclude=iter([1, "a,b"]), consistency="linearizable")

        outcomes = tidal.multi(search, feed)

        self.assertEqual(summary(outcomes), ["a", "unknown_collection"])
        self.assertEqual(outcomes[0]["results"], [])
        search_params = {"collection": "shop", "q": "mug", "facets": ["brand", "size"], "max_lag": "5s"}
        feed_params = {"collection": "blog", "user": "7", "limit": 3, "exclude": ["1", "a,b"], "consistency": "linearizable"}
        want = {"requests": [{"route": "search", "params": search_params}, {"route": "feed", "params": feed_params}]}
        self.assertEqual([json.loads(request.content) for request in self.requests], [want])

    def test_reads_include_the_last_write_before_the_call(self):
        tidal = self.client(ok(900), results(*[page("a")] * 4))
        shop = tidal.collection()
        reads = [shop.prepare_feed(min_index=given) for given in (None, 0, 800, "950")]
        shop.add_signals([VIEW])

        tidal.multi(*reads)

        self.assertEqual(self.sent(1, "min_index"), [900, None, 900, 950])

    def test_only_transient_failures_are_retried_and_within_one_deadline(self):
        not_ready = failed(503, "not_ready")
        first = results(not_ready, page("a"), failed(503, "too_stale"), failed(403, "not_allowed"))
        tidal = self.client(first, results(not_ready, page("b")), results(not_ready))
        shop, hasty = tidal.collection(), tidal.collection(timeout=10)

        outcomes = tidal.multi(shop.prepare_search("0"), shop.prepare_search("1"), shop.prepare_search("2"), hasty.prepare_feed())

        self.assertEqual(summary(outcomes), ["not_ready", "a", "b", "not_allowed"])
        self.assertEqual((self.requests[1].url.host, self.sent(1, "q")), ("b", ["0", "2"]))
        self.assertTrue(8 < self.now <= 10, self.now)

    def test_a_retry_waits_as_long_as_the_member_asks(self):
        limited = results(failed(503, "not_ready"), failed(429, "overloaded", retry_after_ms=7000))
        tidal = self.client(limited, limited, results(page("a"), page("b")))
        read = tidal.collection().prepare_feed()

        self.assertEqual(summary(tidal.multi(read, read)), ["a", "b"])
        self.assertTrue(7 <= self.now <= 8, self.now)

    def test_results_survive_an_outage_during_the_retries(self):
        tidal = self.client(results(page("a"), failed(503, "not_ready")), httpx.ConnectError("refused"))
        read = tidal.collection().prepare_feed()
        self.assertEqual(summary(tidal.multi(read, read)), ["a", "not_ready"])

    def test_a_failure_of_the_whole_call_is_raised(self):
        for outcome, kind, message in [
            (problem(401, "unauthorized"), ProblemError, "unauthorized"),
            (httpx.ConnectError("refused"), UnreachableError, "refused"),
            (results(), UnreachableError, "0 results for 1 reads"),
        ]:
            tidal = self.client(outcome)
            with self.subTest(message), self.assertRaisesRegex(kind, message):
                tidal.multi(tidal.collection().prepare_feed())

    def test_reads_outlast_a_cluster_that_was_created_again(self):
        timed_out = failed(503, "index_timeout")
        recovered = results(page("a", index=5), failed(400, "bad_request"))
        tidal = self.client(ok(900), results(timed_out, timed_out), recovered, results(page("b")))
        shop = tidal.collection()
        shop.add_signals([VIEW])

        tidal.multi(shop.prepare_feed(), shop.prepare_feed(min_index=950))
        tidal.multi(shop.prepare_feed())

        self.assertEqual(self.sent(2, "consistency"), ["linearizable", None])
        self.assertEqual(self.sent(2, "min_index"), [None, 950])
        self.assertEqual(self.sent(3, "min_index"), [5])

    def test_a_lost_write_fails_one_call(self):
        for given, then in [(None, None), (900, None), (950, 900)]:
            with self.subTest(given=given):
                tidal = self.client(ok(900), results(failed(410, "history_changed")), results(page("a")))
                shop = tidal.collection()
                shop.add_signals([VIEW])

                self.assertEqual(summary(tidal.multi(shop.prepare_feed(min_index=given))), ["history_changed"])
                tidal.multi(shop.prepare_feed())
                self.assertEqual(self.sent(2, "min_index"), [then])

    def test_an_invalid_or_empty_call_is_not_sent(self):
        tidal = self.client(results(*[page("a")] * 32))
        shop = tidal.collection()
        read = shop.prepare_feed()
        for call, want in [
            (lambda: tidal.multi(*[read] * 33), "has 33 reads, limit 32"),
            (lambda: tidal.multi([read]), r"reads\[0\]: .* got list"),
            (lambda: tidal.multi(read, Client("http://c").collection().prepare_feed()), r"reads\[1\]: .* does not belong to the client"),
            (lambda: shop.prepare_search(region="eu"), "region: is not supported"),
            (lambda: shop.prepare_feed(collection="other"), "collection: differs"),
        ]:
            with self.subTest(want), self.assertRaisesRegex(InvalidError, want):
                call()
        self.assertEqual(tidal.multi(), ())
        self.assertEqual(self.requests, [])

        self.assertEqual(len(tidal.multi(*[read] * 32)), 32)
