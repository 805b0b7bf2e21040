// The encoding of values and the retry policy, against scripted responses.

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { Client, InvalidError, LostError, ProblemError, type Scope, TidalError, UnreachableError, quote, scopedToken } from "tidaldb";
import { PageClient } from "tidaldb/page";

const key = "a-secret-that-no-message-shows-0123456789";
const view = { item: "a", signal: "view" };

type Step = (init: RequestInit) => Response | Promise<Response>;

function ok(index = 1, body = "{}"): Step {
  return () => new Response(body, { headers: { "Tidal-Member": "m", "Tidal-Index": String(index) } });
}

function problem(status: number, code: string, effect = "none", headers = {}): Step {
  const body = JSON.stringify({ code, detail: "d", status, effect, retryable: false });
  return () => new Response(body, { status, headers: { "Content-Type": "application/problem+json", ...headers } });
}

function failing(cause: object): Step {
  return () => Promise.reject(new TypeError("fetch failed", { cause }));
}

const html = (status: number): Step => () => new Response(`<p>Bearer ${key}</p>`, { status });
const lines = (...all: object[]): Step => ok(1, all.map((line) => `${JSON.stringify(line)}\n`).join(""));
const hang: Step = ({ signal }) => new Promise((_, reject) => signal!.addEventListener("abort", () => reject(new Error("aborted"))));

/** Returns a client whose requests get the responses of the script in turn. The last one repeats. */
function scripted(...script: Step[]) {
  const requests: { url: URL; headers: Headers; body: string }[] = [];
  const fetch = async (url: string, init: RequestInit): Promise<Response> => {
    const step = script[Math.min(requests.length, script.length - 1)]!;
    requests.push({ url: new URL(url), headers: new Headers(init.headers), body: init.body as string });
    return step(init);
  };
  const options = { endpoints: "http://a, http://b/prefix/", fetch, timeoutMs: 600_000 };
  const client = new Client({ ...options, key: `${key}\n` });
  return { client, shop: client.collection(), requests, options };
}

async function errorOf(call: Promise<unknown>): Promise<TidalError> {
  const error = await call.then(() => assert.fail("the call has succeeded"), (thrown: unknown) => thrown);
  assert.ok(error instanceof TidalError, inspect(error));
  return error;
}

test("values become exact JSON", async () => {
  const { shop, requests } = scripted(ok());
  const attrs = { n: 2n ** 70n, at: new Date(0), v: new Float32Array([0.5]), s: new Set(["a"]), m: new Map([[1, null]]), u: undefined };
  await shop.putItems([{ id: 7n, ...attrs }]);
  const want = '{"n":1180591620717411303424,"at":"1970-01-01T00:00:00.000Z","v":[0.5],"s":["a"],"m":{"1":null}}';
  assert.equal(requests[0]!.body, `[{"id":"7","collection":"default","attrs":${want}}]`);
  assert.deepEqual([quote('a"\\'), quote(true)], ['"a\\"\\\\"', '"true"']);
});

test("large integers become a bigint, unless they have an exponent", async () => {
  const attrs = '{"a":9007199254740993,"b":[1e+18,1000000000000000000,9007199254740991],"c":"\\":9007199254740993","d":[-9007199254740993,0.12345678901234568]}';
  const item = await scripted(ok(1, `{"attrs":${attrs}}`)).shop.getItem("x");
  assert.deepEqual(item?.attrs, { a: 9007199254740993n, b: [1e18, 10n ** 18n, 2 ** 53 - 1], c: '":9007199254740993', d: [-9007199254740993n, 0.12345678901234568] });
});

test("invalid values are named, and not sent", async () => {
  const { shop, requests } = scripted(ok());
  const cycle: unknown[] = [];
  cycle.push(cycle);
  const cases: [() => Promise<unknown>, RegExp][] = [
    [() => shop.putItems([{ id: "a" }, { id: "b", p: [NaN] }]), /items\[1\]: .*p\[0\]: NaN/],
    [() => shop.putItems([{ id: "a", cycle }]), /contains itself/],
    [() => shop.addSignals([{ ...view, ts: new Date("?") }]), /ts: is an invalid Date/],
    [() => shop.addSignals([{ ...view, user: 2 ** 60 }]), /user: .* 2\^53/],
    [() => shop.addSignals(view as never), /expected an array/],
    [() => shop.deleteItems("abc" as never), /expected an array/],
    [() => shop.deleteItem(""), /0 bytes/],
    [() => shop.deleteUser(".."), /cannot request/],
    [() => shop.getItem("\ud800"), /surrogate/],
    [() => shop.feed({ exclude: ["a,b"] }), /has a comma/],
  ];
  for (const [call, want] of cases) assert.match((await errorOf(call())).message, want);
  assert.equal(requests.length, 0);
});

test("an error says whether a write has taken effect, and never shows the key", async () => {
  const untrusted = failing({ code: "UNABLE_TO_VERIFY_LEAF_SIGNATURE" });
  const denied = problem(403, "not_allowed");
  const cases: [Step[], unknown, string][] = [
    [[untrusted], UnreachableError, "none"],
    [[failing({ code: "ECONNREFUSED", errors: [{ syscall: "connect" }] }), denied], ProblemError, "none"],
    [[problem(507, "disk_full", "none", { "Retry-After": "3600" })], ProblemError, "none"],
    [[failing({ code: "ECONNRESET", syscall: "read" }), denied], LostError, "unknown"],
    [[problem(504, "outcome_unknown", "unknown"), denied], LostError, "unknown"],
    [[html(502), html(502), denied], LostError, "unknown"],
    [[html(200)], LostError, "unknown"],
  ];
  for (const [script, kind, effect] of cases) {
    const { client, shop, requests } = scripted(...script);
    const error = await errorOf(shop.addSignals([view]));
    assert.deepEqual([error.constructor, error.effect], [kind, effect]);
    assert.deepEqual([...new Set(requests.map(({ headers }) => headers.get("Idempotency-Key")))], [error.idempotencyKey]);
    assert.ok(!inspect([error, client, shop], { depth: null, showHidden: true }).includes(key));
  }
  for (const options of [{ endpoints: key }, { endpoints: `http://u:${key}@a` }, { endpoints: "http://a", key: `shop read ${key}` }]) {
    assert.throws(() => new Client(options), (error) => error instanceof InvalidError && !inspect(error).includes(key));
  }
});

test("silence moves on to the next endpoint, and ends at the deadline", async () => {
  const { shop, requests } = scripted(hang, ok(1, '{"results":null}'));
  assert.deepEqual((await shop.feed()).results, []);
  assert.equal(requests[1]!.url.href, "http://b/prefix/feed?collection=default");

  const hurried = new Client({ ...scripted(hang).options, timeoutMs: 20 });
  assert.ok((await errorOf(hurried.collection().feed())) instanceof UnreachableError);
});

test("an abort says what was written", async () => {
  const aborting = (controller: AbortController): Step => (init) => {
    queueMicrotask(() => controller.abort());
    return hang(init);
  };
  const [read, write] = [new AbortController(), new AbortController()];
  await assert.rejects(scripted(aborting(read)).shop.search("a", {}, { signal: read.signal }), { name: "AbortError" });
  await assert.rejects(scripted(ok()).shop.addSignals([view], { signal: AbortSignal.abort() }), { name: "AbortError" });

  const error = await errorOf(scripted(ok(), aborting(write)).shop.addSignals(Array<typeof view>(5000).fill(view), { signal: write.signal }));
  assert.deepEqual([error.effect, error.written.accepted, error.cause], ["unknown", 4096, write.signal.reason]);
});

test("a generator is read one batch ahead, and its error has the progress", async () => {
  const { shop, requests } = scripted(ok());
  function* signals() {
    for (let i = 0; i < 9000; i++) {
      assert.ok(i - 4096 * requests.length <= 4096);
      yield view;
    }
    throw new Error("the file is damaged");
  }
  const error = await errorOf(shop.addSignals(signals()));
  assert.deepEqual([error.effect, error.written.accepted], ["partial", 8192]);
});

test("reads outlast a cluster that was created again", async () => {
  const { shop, requests } = scripted(ok(900), problem(503, "index_timeout"), ok(5));
  await shop.addSignals([view]);
  for (const parameters of [{}, {}, { min_index: 0 }]) await shop.feed(parameters);
  const asked = requests.slice(1).map(({ url }) => url.search.replace("?collection=default", ""));
  assert.deepEqual(asked, ["&min_index=900", "&consistency=linearizable", "&min_index=5", ""]);
});

test("a lost write fails one read", async () => {
  for (const [given, then] of [[undefined, null], [900, null], [950, "900"]] as const) {
    const { shop, requests } = scripted(ok(900), problem(410, "history_changed"), ok(2000));
    await shop.addSignals([view]);
    await assert.rejects(shop.feed({ min_index: given }), { code: "history_changed" });

    await shop.feed();
    assert.equal(requests.at(-1)!.url.searchParams.get("min_index"), then, `min_index: ${given}`);
  }
});

test("follow passes on only complete batches", async () => {
  const [first, second] = [{ id: "1-0", kind: "item" }, { id: "2-0", kind: "item" }];
  const resolved = { id: "2", kind: "resolved", after: "1", events: 1 };
  const { client, requests } = scripted(lines(first, { ...resolved, id: "1", after: "0" }, second), lines(resolved), lines(second, resolved), problem(410, "compacted"));

  const batches: unknown[] = [];
  await assert.rejects(async () => {
    for await (const batch of client.follow("default", { after: "0" })) batches.push(batch);
  }, /compacted/);
  assert.deepEqual(batches, [{ changes: [first], position: "1" }, { changes: [second], position: "2" }]);
  assert.deepEqual(requests.map(({ url }) => url.searchParams.get("after")), ["0", "1", "1", "2"]);
});

test("an unset variable does not widen a token", async () => {
  for (const part of [{ filter: undefined }, { filter: "" }, { signals: null }, { attributes: "title" }, { filtre: "a:b" }]) {
    await assert.rejects(scopedToken("page", key, { collections: ["a"], expiresInSeconds: 60, ...part } as Scope), InvalidError);
  }
});

test("a page takes no key, renews its token once, and sends what a token may", async () => {
  const expired = problem(401, "unauthorized");
  const { options, requests } = scripted(expired, expired, ok());
  assert.throws(() => new PageClient({ ...options, token: key }), /not a scoped token/);

  let tokens = 0;
  const page = new PageClient({ ...options, token: () => `eyJx.x.${++tokens}` });
  await Promise.all([page.feed(), page.search("a")]);
  assert.equal(tokens, 2);

  requests.length = 3;
  await page.addSignals([view, { signal: "view", item: "a" }, ...Array.from({ length: 100 }, (_, item) => ({ item, signal: "view" }))]);
  const sent = requests.slice(3).map(({ headers, body }) => [headers.has("Idempotency-Key"), (JSON.parse(body) as unknown[]).length]);
  assert.deepEqual(sent, [[false, 100], [false, 1]]);

  await assert.rejects(new PageClient({ ...scripted(expired).options, token: () => "eyJx.x.x" }).feed(), /unauthorized/);
});

test("an unknown option is refused before anything is sent", async () => {
  const { client, shop, options, requests } = scripted(ok());
  const page = new PageClient({ ...options, token: "eyJx.x.x" });
  const calls = {
    dryRun: (misspelled: object) => shop.deleteMatching("a:b", misspelled),
    idempotency_key: (misspelled: object) => shop.addSignals([view], misspelled),
    if_version: (misspelled: object) => shop.patchItem("a", {}, misspelled),
    ifVersion: (misspelled: object) => shop.putItems([{ id: "a" }], misspelled),
    idempotencyKey: (misspelled: object) => page.addSignals([view], misspelled),
    limit: (misspelled: object) => shop.search("a", {}, misspelled),
  };
  for (const [name, call] of Object.entries(calls)) {
    await assert.rejects(call({ [name]: "1" }), new RegExp(`${name}: is not an option here`));
  }
  assert.equal(requests.length, 0);

  const unset = undefined as unknown as string;
  assert.throws(() => new Client({ ...options, ...{ apiKey: key } }), /apiKey: is not an option here/);
  assert.throws(() => client.collection(unset), InvalidError);
  assert.throws(() => new PageClient({ ...options, token: "eyJx.x.x", collection: unset }), InvalidError);
});

test("a refusal that names no record gives the records of its request", async () => {
  const { shop } = scripted(ok(), problem(413, "too_large"));
  await assert.rejects(shop.addSignals(Array.from({ length: 5000 }, () => view)), /contained records 4096 to 4999/);
});

test("an attribute's name in a list may contain commas", async () => {
  const { shop, requests } = scripted(ok(1, '{"results":[]}'));
  await shop.feed({ fields: ["size (w,h)", "title"] });
  await shop.search("a", { facets: ["size (w,h)"], bounds: "price, year" as never });

  assert.equal(requests[0]!.url.searchParams.get("fields"), '"size (w,h)",title');
  assert.partialDeepStrictEqual(JSON.parse(requests[1]!.body), { facets: ["size (w,h)"], bounds: ["price", "year"] });
});

test("an argument that would be misread is refused", async () => {
  const { client, shop, requests } = scripted(ok());
  const untyped = (value: unknown): never => value as never;
  const calls: [() => Promise<unknown>, RegExp][] = [
    [() => shop.deleteItem("a", untyped(7)), /options: expected a plain object, got Number/],
    [() => shop.addSignals([view], untyped(AbortSignal.abort())), /got AbortSignal/],
    [() => shop.feed(untyped(new URLSearchParams("limit=2"))), /parameters: expected a plain object/],
    [() => shop.search("a", untyped({ collection: "other" })), /collection: differs/],
    [() => shop.search("a", untyped({ exclude: "a,b" })), /pass a list of ids/],
    [() => shop.putItems([{ id: "a", score: 1, attrs: { price: 3 } }]), /as a result does/],
    [() => shop.deleteMatching(`published<${String(new Date(0))}`), /use quote\(date\)/],
    [() => shop.search("a", { filter: `published>=${String(new Date(0))}` }), /use quote\(date\)/],
    [() => client.follow("default", { after: "" }).next(), /after: is empty/],
    [() => shop.feed(untyped({ near: [1, 2] })), /with the latitude first/],
    [() => scopedToken("page", key, { collections: ["a"], expiresInSeconds: Date.now() }), /looks like a timestamp/],
  ];
  for (const [call, want] of calls) await assert.rejects(call(), want);
  assert.equal(requests.length, 0);
});

test("search converts the strings that a feed accepts, and leaves others for the member to refuse", async () => {
  const cases: [name: string, value: unknown, want: unknown][] = [
    ["vector", "0.5, -1e2", [0.5, -100]],
    ["vector", ["0.5", 1], [0.5, 1]],
    ["vector", ["", "0x1"], ["", "0x1"]],
    ["limit", "", ""],
    ["limit", "1.5", "1.5"],
    ["typos", "no", "no"],
  ];
  for (const name of ["limit", "offset", "depth", "facet_limit", "min_index"]) cases.push([name, "1", 1], [name, "007", 7], [name, 7, 7]);
  for (const name of ["explain", "selectable", "typos"]) {
    for (const value of ["true", "1", "", 1, true]) cases.push([name, value, true]);
    for (const value of ["false", "0", 0, false]) cases.push([name, value, false]);
  }

  for (const [name, value, want] of cases) {
    const { shop, requests } = scripted(ok());
    await shop.search("mug", { [name]: value });

    const body = JSON.parse(requests[0]!.body) as Record<string, unknown>;
    assert.deepEqual(body[name], want, `${name}: ${inspect(value)}`);
  }
});

test("min_index as a string is compared as a number", async () => {
  const { shop, requests } = scripted(ok(10));
  await shop.putItems([{ id: "mug" }]);

  for (const [given, want] of [["9", "10"], ["100", "100"], ["0", null], ["", "10"]]) {
    await shop.feed({ min_index: given as never });
    assert.equal(requests.at(-1)!.url.searchParams.get("min_index"), want, `min_index: "${given}"`);
  }
});

test("timeoutMs as a string allows retries for that long", async () => {
  const { options } = scripted(problem(503, "no_leader"));
  const client = new Client({ ...options, timeoutMs: "600" as never });

  const began = performance.now();
  const error = await errorOf(client.collections({}, { signal: AbortSignal.timeout(10_000) }));
  assert.ok(error instanceof ProblemError, inspect(error));
  assert.ok(performance.now() - began > 50, "the client gave up at once");
});

test("a token's lifetime can be a string", async () => {
  const token = await scopedToken("page", key, { collections: ["a"], expiresInSeconds: "3600" as never });
  const { exp } = JSON.parse(Buffer.from(token.split(".")[1]!, "base64url").toString()) as { exp: number };
  assert.ok(Math.abs(exp - Date.now() / 1000 - 3600) < 60, `exp = ${exp}`);
});

test("numbers and booleans in settings can be strings", async () => {
  const unchanged = { personal_feeds: "", half_life: "1" };
  const given = { sharded: "0", dimension: "3", signals: { "a.b": { weight: "1.5" } }, search: { fields: { title: "2", body: null }, plain: "true" } };
  const want = { sharded: false, dimension: 3, signals: { "a.b": { weight: 1.5 } }, search: { fields: { title: 2, body: null }, plain: true } };

  const { shop, requests } = scripted(ok());
  await shop.create({ ...given, ...unchanged } as never);
  await shop.patchSettings({ ...given, ...unchanged });

  for (const { body } of requests) assert.deepEqual(JSON.parse(body), { ...want, ...unchanged });
});

test("drop deletes only the collection that it saw", async () => {
  const settings = (id: number, version: number) => ok(1, JSON.stringify({ id, version }));
  const changed = problem(412, "precondition_failed", "none", { "Tidal-Member": "m" });
  const lost = failing({ code: "ECONNRESET" });
  const cases: [Step[], string[]][] = [
    [[settings(2, 5), lost, changed, settings(3, 9)], ['"5"', '"5"']],
    [[settings(2, 5), changed, settings(2, 9), ok()], ['"5"', '"9"']],
  ];
  for (const [script, want] of cases) {
    const { shop, requests } = scripted(...script);
    await shop.drop();
    assert.deepEqual(requests.flatMap(({ headers }) => headers.get("If-Match") ?? []), want);
    assert.equal(requests.length, script.length);
  }

  const { shop, requests } = scripted(problem(403, "not_allowed"), lost, ok());
  await assert.rejects(shop.drop(), LostError);
  assert.equal(requests.length, 2);
});

test("an empty name is not the default collection", () => {
  assert.throws(() => scripted(ok()).client.collection(""), InvalidError);
});
