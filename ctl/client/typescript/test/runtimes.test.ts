// The client inside other people's code: deadlines, bursts, models, sandboxes and proxies.

import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { Client, LostError, PartialWriteError, RefusedError, UnknownOutcomeError } from "tidaldb";
import { PageClient } from "tidaldb/page";

const view = { item: "a", signal: "view" };

/** Returns a client whose members respond with `body`, except for the one at http://hangs. */
function connect(endpoints: string, body = "{}") {
  const requests: (RequestInit & { host: string })[] = [];
  const fetch = (url: string, init: RequestInit): Promise<Response> => {
    const { host } = new URL(url);
    requests.push({ ...init, host });
    if (host !== "hangs") return Promise.resolve(new Response(body, { headers: { "Tidal-Member": "m" } }));
    return new Promise((_, reject) => init.signal!.addEventListener("abort", () => reject(new Error("aborted"))));
  };
  const client = new Client({ endpoints, fetch });
  return { client, shop: client.collection(), requests };
}

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("aborted calls lead to a failover once they have waited long enough", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);

  const calls: ((client: Client, signal: AbortSignal) => Promise<unknown>)[] = [
    (client, signal) => client.collection().feed({}, { signal }),
    (client, signal) => client.collection().addSignals([view], { signal }),
    (client, signal) => client.follow("default", {}, { signal }).next(),
  ];
  for (const call of calls) {
    const { client, requests } = connect("http://hangs,http://healthy");
    const hosts: string[] = [];
    for (let round = 0; round < 4; round++) {
      const controller = new AbortController();
      const overlapping = Promise.allSettled([1, 2, 3].map(() => call(client, controller.signal)));
      await nextTurn();
      now += 100;
      controller.abort();
      await overlapping;
      hosts.push(requests.splice(0)[0]!.host);
    }
    assert.deepEqual(hosts, ["hangs", "hangs", "hangs", "healthy"]);
  }
});

test("a burst starts gradually, and a queued write can be aborted without effect", async (t) => {
  t.mock.timers.enable({ apis: ["setInterval", "setTimeout"] });
  const { shop, requests } = connect("http://hangs");
  const controllers = Array.from({ length: 200 }, () => new AbortController());
  const writes = Promise.allSettled(controllers.map(({ signal }) => shop.addSignals([view], { signal })));

  await nextTurn();
  assert.equal(requests.length, 64);

  t.mock.timers.tick(1);
  await nextTurn();
  assert.equal(requests.length, 65);

  for (const controller of controllers) controller.abort();
  const unknown = (await writes).filter((write) => write.status === "rejected" && write.reason instanceof UnknownOutcomeError);
  assert.deepEqual([unknown.length, requests.length], [65, 65]);
});

test("a record is written as its toJSON", async () => {
  class Row {
    readonly cost = 2;
    private readonly shown: object;
    constructor(shown: object) {
      this.shown = shown;
    }
    get id(): string {
      return "mug";
    }
    toJSON(): object {
      return this.shown;
    }
  }

  const { shop, requests } = connect("http://a");
  await shop.putItems([new Row({ price: 9 })]);
  await shop.addSignals([new Row(view)]);
  assert.deepEqual(requests.map(({ body }) => body), [
    '[{"id":"mug","collection":"default","attrs":{"price":9}}]',
    '[{"collection":"default","item":"a","signal":"view"}]',
  ]);
});

test("values from another realm keep their meaning", async () => {
  const { shop, requests } = connect("http://a");
  await shop.patchItem("a", { sizes: runInNewContext('new Map([["s", 1]])') as unknown });
  assert.equal(requests[0]!.body, '{"attrs":{"sizes":{"s":1}}}');

  await assert.rejects(shop.patchItem("a", { at: runInNewContext("new Date(NaN)") as unknown }), /invalid Date/);
  await assert.rejects(shop.patchItem("a", { price: runInNewContext("Promise.resolve(1)") as unknown }), /await it/);
});

test("every large integer in an attribute is exact, and a score stays a number", async () => {
  const integers = Array.from({ length: 2000 }, (_, i) => 1234567890123456000n + BigInt(i));
  const { shop } = connect("http://a", `{"score":1234567890123456800,"attrs":{"n":[${integers.join()}]}}`);

  const item = await shop.getItem("a");
  const read = item?.attrs.n as (number | bigint)[];
  assert.deepEqual(read.map(BigInt), integers);
  assert.deepEqual(read.map(String), integers.map(String));
  assert.equal(typeof item?.score, "number");
});

test("requests opt out of caching, and a framework's rendering signal passes through", async () => {
  const { shop, requests } = connect("http://a");
  await shop.search("mug");
  assert.equal(requests[0]!.cache, "no-store");

  const dynamic = Object.assign(new Error("Dynamic server usage"), { digest: "DYNAMIC_SERVER_USAGE" });
  const building = new Client({ endpoints: "http://a", fetch: () => Promise.reject(dynamic) });
  await assert.rejects(building.collection().search("mug"), (thrown) => thrown === dynamic);
});

test("the cache option follows the current Next.js render", async (t) => {
  const { shop, requests } = connect("http://a");
  const cacheDuring = async (render: object | undefined): Promise<string | undefined> => {
    Object.assign(fetch, { __nextGetStaticStore: () => ({ getStore: () => render }) });
    await shop.search("mug");
    return requests.at(-1)!.cache;
  };
  const next15 = Symbol.for("next-patch");
  t.after(() => {
    Reflect.deleteProperty(fetch, "__nextGetStaticStore");
    Reflect.deleteProperty(globalThis, next15);
  });

  assert.equal(await cacheDuring({ isStaticGeneration: true }), undefined);
  assert.equal(await cacheDuring({ isStaticGeneration: false }), "no-store");
  assert.equal(await cacheDuring({ fetchCache: "only-cache" }), undefined);

  Reflect.set(globalThis, next15, true);
  assert.equal(await cacheDuring(undefined), undefined);
  assert.equal(await cacheDuring({ isStaticGeneration: false, fetchCache: "auto" }), "no-store");

  // Next.js 16.5 does not say whether a render is static.
  assert.equal(await cacheDuring({ fetchCache: "auto" }), undefined);
  assert.deepEqual(Reflect.get(requests.at(-1)!, "next"), { internal: true });
});

test("a page works without Tidal's headers, but takes no other JSON for an acknowledgement", async () => {
  const bodies = [{ index: 7, ack: "quorum", accepted: 1, refused: [] }, { results: [], applied_index: 7 }, { status: "ok" }];
  let lastURL = "";
  const fetch = (url: string): Promise<Response> => {
    lastURL = url;
    return Promise.resolve(Response.json(bodies.shift()));
  };
  const page = new PageClient({ endpoints: "http://a", token: "eyJa.b.c", fetch });

  assert.deepEqual(await page.addSignals([view]), { index: 7, accepted: 1 });
  assert.deepEqual((await page.feed()).results, []);
  assert.match(lastURL, /min_index=7/);
  await assert.rejects(page.addSignals([view]), UnknownOutcomeError);
});

test("both names catch the same errors", () => {
  assert.equal(UnknownOutcomeError, LostError);
  assert.equal(PartialWriteError, RefusedError);
  assert.equal(new UnknownOutcomeError().name, "LostError");
});
