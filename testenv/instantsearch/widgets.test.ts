// Uses InstantSearch's widgets in Chromium, with the packed adapter and a real cluster. CI_SEED selects the catalogue and the actions.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Browser } from "playwright-core";
import type { FeedParams } from "tidaldb";
import { campaignsOf, rulesOf } from "./campaigns.ts";
import { catalogueOf } from "./catalogue.ts";
import { type Setup, hitsPerPage, recommendationLimit } from "./pages/setup.ts";
import { buildPages } from "./project.ts";
import { Random } from "./random.ts";
import { Shopper } from "./shopper.ts";
import { type Site, startSite } from "./site.ts";
import { type Library, Tab, launchBrowser } from "./tab.ts";

const seed = process.env.CI_SEED ?? "1";
const checksPerPage = Number(process.env.CHECKS ?? 40);

const items = catalogueOf(new Random(seed));
const campaigns = campaignsOf(items, new Random(`campaigns ${seed}`));
const libraries: Library[] = ["plain", "react"];
const searched = ["title", "description", "notes", "maker.name", "authors.name"];

// Only "popular" gets signals, so the order of the others stays predictable. Those whose names end in "rules" have the campaigns.
const browsed = ["replicated", "sharded", "replicated-rules", "sharded-rules"];
const collections = [...browsed, "popular"];

// The users who viewed the first of these items also viewed the second, although the third is more popular than both.
const viewed = items[0]!.id;
const alsoViewed = items[50]!.id;
const bestseller = items[100]!.id;

const cleanup = new AsyncDisposableStack();
let site: Site;
let browser: Browser;

before(async () => {
  const dir = cleanup.use(mkdtempDisposableSync(join(tmpdir(), "tidal-instantsearch-"))).path;
  site = await startSite(dir, await buildPages(dir), [...collections, "relaxed"], cleanup);
  browser = cleanup.use(await launchBrowser());

  const signals = { view: { weight: 1 }, buy: { weight: 5 }, shown: { means: "seen" } } as const;
  const search = { plain: true, fields: Object.fromEntries(searched.map((name) => [name, 1])) };
  for (const name of collections) {
    const collection = site.tidal.collection(name);
    const rules = name.endsWith("rules") ? rulesOf(campaigns) : undefined;
    await collection.create({ sharded: name.startsWith("sharded"), signals, search: { ...search, rules } });
    await collection.putItems(items);
    await collection.search("lamp", { require: "complete" });
  }

  const viewsOf = (item: string, users: number, group: string): { item: string; signal: string; user: string }[] =>
    Array.from({ length: users }, (_, number) => ({ item, signal: "view", user: `${group}${number}` }));
  await site.tidal.collection("popular").addSignals([...viewsOf(viewed, 30, "fan"), ...viewsOf(alsoViewed, 20, "fan"), ...viewsOf(bestseller, 40, "other")]);
});

after(() => cleanup.disposeAsync());

async function newTab(): Promise<Tab> {
  return new Tab(await browser.newPage(), site);
}

async function feedIds(parameters: FeedParams): Promise<string[]> {
  const { results } = await site.tidal.collection("popular").feed({ ...parameters, limit: recommendationLimit, consistency: "linearizable" });
  return results.map((result) => result.id);
}

/** Returns the items in a user's history, each with what it means for their feed. */
async function historyOf(user: string): Promise<Record<string, string>> {
  const { interactions } = await site.tidal.collection("popular").getUser(user, { consistency: "linearizable" });
  return Object.fromEntries(interactions.map((interaction) => [interaction.item, interaction.means]));
}

/** Performs an action, and waits until Tidal has acknowledged the signals that it sends. */
async function sendingSignals(tab: Tab, action: () => Promise<unknown>): Promise<void> {
  const [response] = await Promise.all([tab.page.waitForResponse((candidate) => new URL(candidate.url()).pathname === "/signals"), action()]);
  await response.finished();
  assert.ok(response.ok());
}

for (const library of libraries) {
  for (const collection of browsed) {
    for (const distinct of [false, true]) {
      const name = `${library}: random refinements of a ${collection} collection ${distinct ? "with" : "without"} distinct, seed ${seed}`;
      test(name, async () => {
        // Each library is tested with all four combinations of these.
        const infinite = distinct === collection.startsWith("sharded");
        const escapeHTML = distinct;

        const adapter: Setup["adapter"] = { search: { distinct: distinct ? "product" : undefined }, ranges: ["temperature"] };
        await using tab = await newTab();
        await tab.open(library, { collection, adapter, infinite, escapeHTML });

        const shop = { items, campaigns: collection.endsWith("rules") ? campaigns : [], distinct, infinite };
        await new Shopper(tab, shop, new Random(name)).browse(checksPerPage);
      });
    }
  }

  test(`${library}: the recommendation widgets show Tidal's feeds, and a click personalizes the page`, async () => {
    const user = `${library}-clicks`;
    const setup = { collection: "popular", user, relatedTo: viewed, adapter: { search: { order: "personal" } } } as const;
    await using tab = await newTab();
    await tab.open(library, setup);

    assert.deepEqual(await tab.idsIn("related"), await feedIds({ like: [viewed] }));
    assert.deepEqual(await tab.idsIn("trending"), await feedIds({ order: "trending" }));
    assert.deepEqual((await tab.idsIn("feed")).slice(0, 3), [bestseller, viewed, alsoViewed]);
    assert.equal((await tab.idsIn("hits"))[0], bestseller);

    // The hits that were only displayed must not be in the history.
    await sendingSignals(tab, () => tab.page.click(`#feed [data-id="${viewed}"]`));
    assert.deepEqual(await historyOf(user), { [viewed]: "interest" });

    // A keystroke is still one request with recommendations on the page, and after a write.
    await tab.search(() => tab.page.press("#query input", "w"));

    await tab.open(library, setup);
    assert.deepEqual((await tab.idsIn("feed")).slice(0, 1), [alsoViewed]);
    assert.ok((await tab.idsIn("trending")).includes(viewed));
    assert.deepEqual((await tab.idsIn("hits")).slice(0, 2).sort(), [viewed, alsoViewed].sort());
  });

  test(`${library}: impressions and conversions become signals of the named types`, async () => {
    const user = `${library}-buys`;
    const adapter = { signals: { click: null, conversion: "buy", impression: "shown" } };
    const item = library === "plain" ? items[150]! : items[151]!;
    await using tab = await newTab();
    await sendingSignals(tab, () => tab.open(library, { collection: "popular", user, adapter, configure: { filters: `objectID:"${item.id}"` } }));
    assert.deepEqual(await historyOf(user), { [item.id]: "seen" });

    await sendingSignals(tab, () => tab.page.click("#hits button"));
    assert.deepEqual(await historyOf(user), { [item.id]: "interest" });

    const stored = await site.tidal.collection("popular").getItem(item.id, { consistency: "linearizable" });
    assert.deepEqual([stored?.signals?.buy?.count, stored?.signals?.view?.count ?? 0], [1, 0]);
  });

  test(`${library}: a parameter without a translation is an error that names it`, async () => {
    await using tab = await newTab();
    const opened = tab.open(library, { collection: "replicated", configure: { optionalWords: ["lamp"] } });
    await assert.rejects(opened, /^Error: optionalWords: is not supported/);
  });
}

test("enableRules: false gives the page without the campaigns", async () => {
  await using tab = await newTab();
  await tab.open("plain", { collection: "sharded-rules", configure: { enableRules: false } });
  await new Shopper(tab, { items, campaigns: [], distinct: false, infinite: false }, new Random(`no rules ${seed}`)).browse(checksPerPage);
});

test("a radius keeps the nearby items, nearest first", async () => {
  const origin = items[0]!._geoloc;
  const radius = 2_500_000;
  const radians = (degrees: number): number => (degrees * Math.PI) / 180;
  const distanceOf = (id: string): number => {
    const { lat, lng } = items.find((item) => item.id === id)!._geoloc;
    const haversine = (degrees: number): number => Math.sin(radians(degrees) / 2) ** 2;
    const centralAngle = haversine(lat - origin.lat) + Math.cos(radians(lat)) * Math.cos(radians(origin.lat)) * haversine(lng - origin.lng);
    return Math.round(2 * 6_371_008.8 * Math.asin(Math.sqrt(centralAngle)));
  };

  await using tab = await newTab();
  await tab.open("plain", { collection: "sharded", configure: { aroundLatLng: `${origin.lat}, ${origin.lng}`, aroundRadius: radius } });
  const { hits, total } = await tab.display();

  const nearby = items.map((item) => distanceOf(item.id)).filter((distance) => distance <= radius);
  assert.equal(total, nearby.length);
  assert.deepEqual(hits.map((hit) => distanceOf(hit.id)), nearby.sort((a, b) => a - b).slice(0, hitsPerPage));
});

test("a filters expression selects the same items as a scan", async () => {
  const filters = String.raw`(brand:"The \"Best\"" OR brand:-Zero- OR NOT in_stock:true) AND price:-5 TO 60.5 AND year != 2004 AND NOT tags:'size:XL'`;
  const expected = items
    .filter((item) => item.brand === 'The "Best"' || item.brand === "-Zero-" || !item.in_stock)
    .filter(({ price = NaN }) => price >= -5 && price <= 60.5)
    .filter((item) => item.year !== 2004 && !item.tags.includes("size:XL"));

  await using tab = await newTab();
  await tab.open("plain", { collection: "replicated", configure: { filters, hitsPerPage: 1000 } });
  assert.deepEqual(await tab.idsIn("hits"), expected.map((item) => item.id));
});

test("if no item has all words of a long query, the hits are still those that are counted", async () => {
  // The best item has one rare word, so the items with two common words match too. The walrus does not, although it outscores them.
  const titles = ["zebra", "walrus wrap wrap", ...Array.from({ length: 20 }, () => "pillow quilt")];
  const unsearched = { description: "", notes: [], maker: { name: "" }, authors: [] };
  const collection = site.tidal.collection("relaxed");
  await collection.create();
  await collection.putItems(titles.map((title, position) => ({ ...items[position]!, ...unsearched, title })));
  await collection.search("zebra", { require: "complete" });

  await using tab = await newTab();
  await tab.open("plain", { collection: "relaxed", configure: { hitsPerPage: 1000 } });
  await tab.search(() => tab.page.fill("#query input", "zebra walrus pillow quilt kettle lamp"));

  const { hits } = await tab.display();
  assert.deepEqual(hits.map((hit) => hit.passages.title!.text), titles.filter((title) => !title.includes("walrus")));
});
