// The encoding and the retries of multi, against scripted responses.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, InvalidError, ProblemError, type ReadResult, UnreachableError } from "tidaldb";
import { PageClient } from "tidaldb/page";

interface SentRead {
  route: string;
  params: Record<string, unknown>;
}

interface Sent {
  url: string;
  authorization: string | null;
  reads: SentRead[];
}

/** Returns the response to one read. attempt counts the requests to /multi from 0. */
type Respond = (params: SentRead["params"], attempt: number) => { status: number; body: object };

const found = (name: unknown, index = 9): ReturnType<Respond> => ({ status: 200, body: { results: null, next: name, applied_index: index } });
const failed = (status: number, code: string): ReturnType<Respond> => ({ status, body: { code, detail: "d", retryable: status >= 429, effect: "none" } });

/** Returns options for a client whose writes are acknowledged at index 7, and whose reads get the responses of `respond`. */
function scripted(respond: Respond): { sent: Sent[]; options: { endpoints: string; fetch: (url: string, init: RequestInit) => Promise<Response> } } {
  const sent: Sent[] = [];
  function fetch(url: string, init: RequestInit): Promise<Response> {
    if (!url.endsWith("/multi")) return Promise.resolve(Response.json({ ack: "quorum", accepted: 1, index: 7 }));

    const reads = (JSON.parse(init.body as string) as { requests: SentRead[] }).requests;
    const responses = reads.map(({ params }) => respond(params, sent.length));
    sent.push({ url, authorization: new Headers(init.headers).get("Authorization"), reads });
    return Promise.resolve(Response.json({ responses })); // without the Tidal-* headers, which a proxy may hide
  }
  return { sent, options: { endpoints: "http://a,http://b", fetch } };
}

function searches(...queries: string[]): { route: "search"; params: { q: string } }[] {
  return queries.map((q) => ({ route: "search", params: { q } }));
}

function summary(results: ReadResult<{ next?: string }>[]): (string | undefined)[] {
  return results.map((result) => (result.ok ? result.body.next : result.error.code));
}

test("multi sends searches and feeds as JSON, and returns typed results", async () => {
  const { sent, options } = scripted(() => found("x"));
  const shop = new Client(options).collection<{ title: string }>("shop");
  const [search, feed] = await shop.multi([
    { route: "search", params: { q: "mug", facets: ["a,b"], filter: undefined } },
    { route: "feed", params: { collection: "films", like: [7, "a,b"], limit: 3, explain: true, boost: ["a:1^2"] } },
  ]);

  assert.deepEqual(sent[0]!.reads, [
    { route: "search", params: { q: "mug", facets: ["a,b"], collection: "shop" } },
    { route: "feed", params: { collection: "films", like: ["7", "a,b"], limit: 3, explain: true, boost: ["a:1^2"] } },
  ]);
  assert.ok(search.ok && feed.ok);
  const titles: string[] = search.body.results.map((item) => item.attrs.title);
  assert.deepEqual([titles, search.body.matches, feed.body.order], [[], undefined, undefined]);
});

test("a rejected read is not retried, and does not fail the others", async () => {
  const { sent, options } = scripted(({ q }) => (q === "bad" ? failed(400, "bad_request") : found(q)));
  const results = await new Client(options).multi(searches("a", "bad", "b"));

  assert.deepEqual(summary(results), ["a", "bad_request", "b"]);
  assert.ok(!results[1]!.ok && results[1]!.error instanceof ProblemError);
  assert.equal(sent.length, 1);
});

test("only the reads that fail transiently are sent to the next member", async () => {
  const { sent, options } = scripted(({ q }, attempt) => (q === "slow" && attempt === 0 ? failed(503, "not_ready") : found(q)));
  const results = await new Client(options).multi(searches("a", "slow", "b"));

  assert.deepEqual(summary(results), ["a", "slow", "b"]);
  assert.deepEqual(sent.map(({ url, reads }) => [url, reads.map((read) => read.params.q)]), [
    ["http://a/multi", ["a", "slow", "b"]],
    ["http://b/multi", ["slow"]],
  ]);
});

test("a read that fails until the timeout keeps its error, and the others their results", async () => {
  const { options } = scripted(({ q }) => (q === "busy" ? failed(429, "overloaded") : found(q)));
  const results = await new Client({ ...options, timeoutMs: 200 }).multi(searches("busy", "a"));
  assert.deepEqual(summary(results), ["overloaded", "a"]);
});

test("multi throws if no member responds to the reads, or if it is aborted", async () => {
  const unreachable = new Client({ endpoints: "http://a", timeoutMs: 200, fetch: () => Promise.reject(new TypeError("fetch failed")) });
  await assert.rejects(unreachable.multi(searches("a")), UnreachableError);

  const controller = new AbortController();
  const { options } = scripted(() => {
    controller.abort();
    return failed(503, "not_ready");
  });
  await assert.rejects(new Client(options).multi(searches("a"), { signal: controller.signal }), { name: "AbortError" });
});

test("reads see the client's last write, unless they opt out", async () => {
  const { sent, options } = scripted(({ q }) => found(q));
  const shop = new Client(options).collection();
  await shop.addSignals([{ item: "a", signal: "view" }]);
  await shop.multi([undefined, 0, 3, 8].map((min_index) => ({ route: "feed", params: { min_index } })));

  assert.deepEqual(sent[0]!.reads.map((read) => read.params.min_index), [7, undefined, 7, 8]);
});

test("later reads no longer wait for a write that the cluster has lost", async () => {
  for (const [status, code, expected] of [[503, "index_timeout", 4], [409, "history_changed", undefined]] as const) {
    const { sent, options } = scripted(({ min_index }) => (min_index === 7 ? failed(status, code) : found("a", 4)));
    const shop = new Client(options).collection();
    await shop.addSignals([{ item: "a", signal: "view" }]);

    assert.deepEqual(summary(await shop.multi(searches("a"))), [code === "index_timeout" ? "a" : code]);
    assert.equal(sent.at(-1)!.reads[0]!.params.consistency, code === "index_timeout" ? "linearizable" : undefined);

    await shop.multi(searches("a"));
    assert.equal(sent.at(-1)!.reads[0]!.params.min_index, expected);
  }
});

test("a page fetches a new token for a read that was refused with 401", async () => {
  const { sent, options } = scripted(({ q }, attempt) => (attempt === 0 ? failed(401, "unauthorized") : found(q)));
  let tokens = 0;
  const page = new PageClient({ ...options, collection: "shop", token: () => `eyJa.b.c${++tokens}` });

  assert.deepEqual(summary(await page.multi(searches("a"))), ["a"]);
  assert.deepEqual(sent.map((request) => request.authorization), ["Bearer eyJa.b.c1", "Bearer eyJa.b.c2"]);
  assert.equal(sent[1]!.reads[0]!.params.collection, "shop");
});

test("any number of reads is split into requests of 32", async () => {
  const { sent, options } = scripted(({ q }) => found(q));
  const client = new Client(options);
  const queries = Array.from({ length: 33 }, (_, number) => `q${number}`);

  assert.deepEqual(await client.multi([]), []);
  assert.deepEqual(summary(await client.multi(searches(...queries))), queries);
  assert.deepEqual(sent.map((request) => request.reads.length), [32, 1]);
});

test("an invalid read is named, and nothing is sent", async () => {
  const { sent, options } = scripted(() => found("x"));
  const cases: [object, RegExp][] = [
    [{ route: "items" }, /^reads\[1\]: route: .*"items"/],
    [{ route: "search", q: "mug" }, /^reads\[1\]: q: is not an option/],
    [{ route: "feed", params: { region: "eu" } }, /^reads\[1\]: region: /],
    [{ route: "feed", params: { collection: undefined } }, /^reads\[1\]: collection: /],
  ];
  for (const [read, message] of cases) {
    await assert.rejects(new Client(options).multi([{ route: "feed" }, read as never]), { name: InvalidError.name, message });
  }
  assert.equal(sent.length, 0);
});
