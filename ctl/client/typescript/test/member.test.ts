// Every method, against the cluster at TIDAL_URL. tsc also fails if a line after @ts-expect-error compiles.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type Attrs, Client, type Collection, quote } from "tidaldb";

const endpoints = process.env.TIDAL_URL;
const options = { skip: endpoints ? false : "TIDAL_URL names no cluster" };
const tidal = new Client({ endpoints: endpoints ?? "http://127.0.0.1:9501", timeoutMs: 300_000 });

async function created<T = Attrs>(t: TestContext): Promise<Collection<T>> {
  const shop = tidal.collection<T>(`typescript ${crypto.randomUUID()}/%`);
  await shop.create();
  t.after(() => shop.drop());
  return shop;
}

async function all<T>(pages: AsyncIterable<T>): Promise<T[]> {
  const collected: T[] = [];
  for await (const page of pages) collected.push(page);
  return collected;
}

test("settings", options, async (t) => {
  const shop = await created(t);
  await shop.patchSettings({ search: { language: "french" } });
  await shop.create();
  assert.equal((await shop.settings()).search.language, "french");
  assert.ok((await tidal.collections()).some(({ name }) => name === shop.name));

  await shop.drop();
  await assert.rejects(shop.getItem("a"), { code: "unknown_collection" });

  await shop.create({ half_life: "24h" });
  assert.deepEqual(Object.keys((await shop.settings()).signals ?? {}), ["view"]);
});

test("replaceAll compares a bigint exactly", options, async (t) => {
  const shop = await created(t);
  for (const [code, updated] of [[2n ** 70n, 0], [2n ** 70n + 1n, 1], [2n ** 70n + 1n, 0]] as const) {
    assert.equal((await shop.replaceAll([{ id: 7, code, at: new Date(0), absent: undefined }])).updated, updated);
  }
});

test("replaceAll rejects what a member would", options, async (t) => {
  const shop = await created(t);
  for (const attrs of [{ a: 10n ** 400n }, { a: "\\\ud800" }, { id: 7 }]) {
    await assert.rejects(shop.replaceAll([{ id: "7" }, { id: "8", ...attrs }]), { name: "InvalidError", message: /^items\[1\]/ });
  }
  assert.equal(await shop.getItem("7"), undefined);
});

test("odd ids", options, async (t) => {
  const shop = await created(t);
  const ids = ["a/b", "...", "../x", "a b", " a", "100%", "%2F", "%2e", "a+b?c#d", "é😀", 'q"\\', "a,b"];
  await shop.putItems(ids.map((id) => ({ id, name: id, collection: "Summer" })));
  for (const id of ids) {
    assert.deepEqual((await shop.getItem(id))?.attrs, { name: id, collection: "Summer" });
    assert.deepEqual((await shop.search("", { filter: `name:${quote(id)}` })).results.map((item) => item.id), [id]);
    assert.equal((await shop.feed({ like: [id] })).unknown_like, undefined);
    await shop.deleteItem(id);
    assert.equal(await shop.getItem(id), undefined);
  }
});

test("conditions and types", options, async (t) => {
  const shop = await created<{ stock: bigint; old?: boolean }>(t);
  await shop.putItems([{ id: 7, stock: 2n ** 70n, old: true }]);
  const ifVersion = (await shop.getItem(7))!.version;
  await shop.patchItem(7, { old: null }, { ifVersion });
  await assert.rejects(shop.deleteItem(7, { ifVersion }), { code: "precondition_failed" });
  assert.deepEqual((await shop.getItem("7"))?.attrs, { stock: 2n ** 70n });

  // @ts-expect-error An item needs its id.
  await assert.rejects(shop.putItems([{ stock: 1n }]), /id: expected/);
  // @ts-expect-error The parameter is misspelled.
  await assert.rejects(shop.feed({ limt: 1 }), /limt/);
  // @ts-expect-error The items have no such attribute.
  assert.equal((await shop.feed()).results[0]!.attrs.title, undefined);
});

/** Returns edge cases, and seeded random numbers and bigints of every magnitude. */
function drawNumbers(): (number | bigint)[] {
  let state = 1n;
  const next = (): bigint => (state = BigInt.asUintN(64, state * 6364136223846793005n + 1442695040888963407n));

  const values: (number | bigint)[] = [0, -0, 2 ** 53 - 1, 2 ** 53, -(2 ** 53), 1e18, 1e21, Number.MAX_VALUE, Number.MIN_VALUE];
  values.push(2n ** 53n, -(2n ** 53n), 10n ** 18n, 10n ** 21n, 2n ** 60n);
  for (let i = 0; i < 50; i++) {
    const anyFloat = new Float64Array(new BigUint64Array([next()]).buffer)[0]!;
    const nanoseconds = (1798765432123 + i) * 1e6;
    values.push(Number.isFinite(anyFloat) ? anyFloat : 1, nanoseconds, BigInt(nanoseconds), -Number(next()), 2n ** 53n + next());
  }
  return values;
}

test("every number and every large bigint comes back as it was written", options, async (t) => {
  const shop = await created(t);
  const values = drawNumbers();
  let after: string | undefined;
  for await (const batch of tidal.follow()) {
    after = batch.position;
    break;
  }

  await shop.putItems(values.map((n, id) => ({ id, n })));
  await shop.putItems([{ id: "nested", all: { values } }]);
  await shop.patchItem("nested", { patched: values });

  assert.deepEqual((await shop.getItem("nested"))?.attrs, { all: { values }, patched: values });
  for (const [id, n] of values.entries()) {
    const found = await shop.search("", { filter: `n:${quote(n)}`, require: "complete" });
    assert.deepEqual(found.results.find((item) => item.id === String(id))?.attrs, { n }, `the filter for ${n}`);
  }

  const changed = new Map<string | undefined, unknown>();
  for await (const batch of tidal.follow("default", { after, collection: shop.name })) {
    for (const change of batch.changes) changed.set(change.item, change.attrs?.n);
    if (changed.has("nested")) break;
  }
  assert.deepEqual(values.map((_, id) => changed.get(String(id))), values);
});

test("a consumer that is behind gets large batches", options, async (t) => {
  const shop = await created(t);
  const ids = Array.from({ length: 50 }, (_, n) => String(n));
  const items: unknown[] = [];
  let rounds = 0;

  for await (const batch of tidal.follow("default", { collection: shop.name, kind: ["item"], mode: "low-latency" })) {
    if (rounds++ === 0) {
      for (const id of ids) await shop.putItems([{ id }]);
    }
    items.push(...batch.changes.map((change) => change.item));
    if (items.length >= ids.length) break;
  }
  assert.deepEqual(items, ids);
  assert.ok(rounds < ids.length / 5, `${rounds} batches`);
});

test("batches, pages and deletions", options, async (t) => {
  const shop = await created<{ n: number; pad: string }>(t);
  const items = Array.from({ length: 2200 }, (_, n) => ({ id: n, n, pad: n < 30 ? "é".repeat(20_000) : "" }));
  assert.equal((await shop.putItems(items)).accepted, 2200);
  assert.equal((await all(shop.itemPages({ limit: 1000, fields: [] }))).flatMap((page) => page.items).length, 2200);

  const parameters = { filter: "n<7", sort: "n:asc", limit: 2, offset: 1, exclude: [3], fields: ["n"] };
  for (const pages of [await all(shop.searchPages("", parameters)), await all(shop.feedPages(parameters))]) {
    assert.deepEqual(pages.flatMap((page) => page.results.map((item) => item.attrs.n)), [1, 2, 4, 5, 6]);
  }

  await assert.rejects(shop.deleteMatching(""), { code: "bad_request" });
  await shop.deleteItems(items.slice(0, 1100).map((item) => item.id));
  assert.equal((await shop.listItems({ limit: 1 })).items[0]?.id, "1100");
  await shop.deleteMatching("n>=0");
  assert.deepEqual((await shop.listItems()).items, []);
});

test("an invalid record in a later batch", options, async (t) => {
  const shop = await created(t);
  async function* signals() {
    for (let i = 0; i < 4200; i++) yield await Promise.resolve({ item: "a", signal: "view", weight: i === 4100 ? -1 : 1 });
  }
  await assert.rejects(shop.addSignals(signals()), { message: /\[4100\]\.weight/, effect: "partial" });
});

test("embeddings", options, async (t) => {
  const shop = await created(t);
  await shop.putItems([{ id: "a" }, { id: "b" }]);
  await shop.putEmbeddings([{ item: "a", vector: [1, 0] }, { item: "b", vector: new Float32Array([0, 1]) }]);
  assert.equal((await shop.search("", { vector: new Float32Array([0.1, 0.9]) })).results[0]?.id, "b");
  await assert.rejects(shop.putEmbeddings([{ item: "a", vector: [1, 2, 3] }]), { name: "RefusedError", effect: "none" });
});

test("users", options, async (t) => {
  const shop = await created(t);
  const user = 2n ** 64n;
  await shop.putItems(["a", "b", "c"].map((id) => ({ id })));
  await shop.addSignals(["a", "b"].map((item) => ({ item, signal: "view", user, ts: new Date("2026-03-01T12:00Z") })));
  const history = (await all(shop.userPages(user, { limit: 1 }))).flatMap((page) => page.interactions);
  assert.deepEqual(history.map(({ ts }) => ts), ["2026-03-01T12:00:00Z", "2026-03-01T12:00:00Z"]);

  await shop.hide(user, "c");
  assert.equal((await shop.search("", { user })).results.length, 2);
  await shop.unhide(user, "c");
  assert.equal((await shop.search("", { user })).results.length, 3);

  for (const owner of [shop, tidal]) {
    await shop.hide(user, "c");
    await owner.deleteUser(user);
    assert.deepEqual((await shop.getUser(user)).hidden, []);
  }
});
