// Uses the shop in Chromium, against a real cluster.

import assert from "node:assert/strict";
import { type TestContext, after, test } from "node:test";
import { Client, scopedToken } from "tidaldb";
import { makeProducts } from "./catalogue/products.ts";
import type { Item, Variant } from "./catalogue/variant.ts";
import { start } from "./dev.ts";
import { Visitor, launchBrowser } from "./visitor.ts";

const browser = await launchBrowser();
after(() => browser.close());

const example = await start(0);
after(example.stop);

const shop = new Client({ endpoints: example.cluster.url, key: example.cluster.backendKey }).collection<Variant>("shop");
const catalogue = makeProducts().flatMap((product) => product.variants);

/** Returns a new visitor. The test fails if their page has a problem other than the expected ones. */
async function newVisitor(t: TestContext, expectedProblems: string[] = []): Promise<Visitor> {
  const visitor = await Visitor.create(browser, example);

  t.after(async () => {
    await visitor.page.close();
    assert.deepEqual([...new Set(visitor.problems)], expectedProblems);
  });
  return visitor;
}

function countProducts(items: Item[]): number {
  return new Set(items.map((item) => item.product)).size;
}

/** Returns the ids of the items that a user has shown interest in, or has only seen. */
async function history(user: string, means: "interest" | "seen"): Promise<string[]> {
  const { interactions } = await shop.getUser(user, { consistency: "linearizable" });
  const matching = interactions.filter((interaction) => interaction.means === means);

  return matching.map(({ item }) => item).sort();
}

async function feedOrder(user: string): Promise<string> {
  const { order } = await shop.feed({ user, consistency: "linearizable" });
  return order;
}

/** Searches for tents, looks at the first, and returns its id. */
async function lookAtTent(visitor: Visitor): Promise<string> {
  await visitor.search("dome tent");
  const [id] = await visitor.ids("#hits");

  await visitor.sending("view", () => visitor.page.locator("#hits .card").first().click());
  await visitor.page.locator("#related .card").first().waitFor();
  return id!;
}

test("a search tolerates typos, highlights its matches and lists each product once", async (t) => {
  const visitor = await newVisitor(t);
  await visitor.open();
  await visitor.productCount(countProducts(catalogue));

  await visitor.search("waterprof hiking boots");
  const first = visitor.page.locator("#hits .card").first();
  assert.deepEqual(await first.locator("h3 mark").allTextContents(), ["Hiking", "Boots"]);
  assert.match(await first.locator(".snippet mark").first().innerText(), /^waterproof$/i);

  const titles = await visitor.page.locator("#hits h3").allTextContents();
  assert.equal(new Set(titles).size, titles.length);

  await visitor.search("xylophone");
  assert.ok(await visitor.page.getByText("We found nothing for “xylophone”").isVisible());
});

test("a campaign shows in the shop until it is deleted", async (t) => {
  const visitor = await newVisitor(t);
  const { page } = visitor;
  const tent = catalogue.find((item) => item.title.includes("Tent"))!;

  async function searchBoots(): Promise<string[]> {
    await visitor.open();
    await visitor.search("boots");
    return visitor.ids("#hits");
  }
  const plain = await searchBoots();

  await shop.setRule("camping-week", { query: "boots", pin: [{ id: tent.id, position: 2 }] });
  t.after(() => shop.deleteRule("camping-week"));
  assert.deepEqual(await searchBoots(), plain.toSpliced(1, 0, tent.id).slice(0, plain.length));
  assert.deepEqual(await page.locator("#hits .card", { hasText: "Featured" }).locator("h3").allTextContents(), [tent.title]);

  await shop.deleteRule("camping-week");
  assert.deepEqual(await searchBoots(), plain);
  assert.equal(await page.getByText("Featured").count(), 0);
});

test("a keystroke is one HTTP request", async (t) => {
  const visitor = await newVisitor(t);

  // Each selected facet adds a search of its own, which must travel in the same request.
  await visitor.open("/?refinementList[brand][0]=Fellwick&refinementList[colour][0]=Red&range[price]=20:300");
  visitor.requests.length = 0;

  let typed = "";
  for (const key of "jacket") {
    typed += key;
    await visitor.searchBox.press(key);
    await visitor.resultsFor(typed);
  }

  const paths = visitor.requests.map((request) => new URL(request.url()).pathname);
  assert.deepEqual(paths, Array(typed.length).fill("/multi"));
});

test("filters count products, and survive a reload", async (t) => {
  const visitor = await newVisitor(t);
  const { page } = visitor;
  await visitor.open();

  await page.locator("#categories").getByText("Footwear").click();
  await page.locator("#categories").getByText("Boots").click();
  const boots = catalogue.filter((item) => item.categories.lvl1 === "Footwear > Boots");
  await visitor.productCount(countProducts(boots));

  await page.getByPlaceholder("Find a brand").fill("scar");
  await page.locator("#brands mark").click();
  const ofBrand = boots.filter((item) => item.brand === "Scarthorn");
  await visitor.productCount(countProducts(ofBrand));

  await page.locator("#colours").getByText("Black").click();
  await page.getByText("In stock only").click();
  await page.locator("#sort select").selectOption({ label: "Lowest price" });
  await page.waitForURL(/sortBy/);

  await page.reload();
  const wanted = ofBrand.filter((item) => item.colour === "Black" && item.in_stock).sort((a, b) => a.price - b.price);
  await visitor.productCount(wanted.length);
  const wantedIds = wanted.map((item) => item.id);
  assert.deepEqual(await visitor.ids("#hits"), wantedIds);

  await page.getByText("Clear filters").click();
  await visitor.productCount(countProducts(catalogue));
});

test("a price limit stays in place when the query changes", async (t) => {
  const visitor = await newVisitor(t);
  const { page } = visitor;
  await visitor.open();

  const maximum = page.getByRole("slider").last();
  await maximum.press("ArrowLeft");
  await page.locator("#refinements").getByText("Up to €599").waitFor();

  await visitor.search("mug");
  await page.waitForURL(/query=mug/);
  assert.deepEqual(await page.locator(".ais-CurrentRefinements-categoryLabel").allTextContents(), ["Up to €599"]);
});

test("on a phone, the filters are in a drawer", async (t) => {
  const visitor = await newVisitor(t);
  const { page } = visitor;
  await page.setViewportSize({ width: 390, height: 844 });
  await visitor.open();
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
  assert.ok(await page.locator("#filters").isHidden());

  await page.getByRole("button", { name: "Filters" }).click();
  await page.locator("#categories").getByText("Packs").click();
  const packs = countProducts(catalogue.filter((item) => item.categories.lvl0 === "Packs"));
  await page.getByRole("button", { name: `Show ${packs} products` }).click();
  assert.ok(await page.locator("#filters").isHidden());
});

test("a click personalizes the feed, and an impression does not", async (t) => {
  const visitor = await newVisitor(t);
  await visitor.sending("shown", () => visitor.open());
  const { user } = await visitor.session();

  const shown = await visitor.ids("#for-you");
  assert.deepEqual(await history(user, "seen"), shown.toSorted());
  assert.equal(await feedOrder(user), "score");

  const tent = await lookAtTent(visitor);
  assert.deepEqual(await history(user, "interest"), [tent]);
  assert.equal(await feedOrder(user), "personal");

  await visitor.page.keyboard.press("Escape");
  await visitor.searchBox.clear();
  await visitor.page.locator("#for-you .card", { hasText: "Tent" }).nth(1).waitFor();

  const recommended = await visitor.ids("#for-you");
  const repeated = recommended.filter((id) => id === tent || shown.includes(id));
  assert.deepEqual(repeated, []);
});

test("a product has a link of its own, and adding it to the cart is a conversion", async (t) => {
  const visitor = await newVisitor(t);
  const { page } = visitor;
  const colours = catalogue.filter((item) => item.title === "Drift Rain Jacket" && item.in_stock);
  const [linked, chosen] = colours as [Item, Item];

  await visitor.open(`/#item=${linked.id}`);
  await page.locator("#details").getByRole("link", { name: chosen.colour }).click();
  await page.getByText(`Colour: ${chosen.colour}`).waitFor();
  await page.locator("#related .card").first().waitFor();
  assert.ok(!(await page.locator("#related h3").allTextContents()).includes(chosen.title));

  await visitor.sending("cart", () => page.getByRole("button", { name: "Add to cart" }).click());
  assert.deepEqual(await page.locator("#cart-lines li").allTextContents(), [`${chosen.title}, ${chosen.colour}€${chosen.price}`]);

  const { user } = await visitor.session();
  assert.ok((await history(user, "interest")).includes(chosen.id));
});

test("a link to a product that no longer exists says so", async (t) => {
  const visitor = await newVisitor(t);
  await visitor.open("/#item=discontinued");

  await visitor.page.getByText("This product is no longer available").waitFor();
  assert.ok(await visitor.page.locator("#failure").isHidden());
});

test("logging in keeps the visitor's history", async (t) => {
  const visitor = await newVisitor(t);
  const { page } = visitor;
  await visitor.open("/?query=tent");
  const anonymous = await visitor.session();
  const tent = await lookAtTent(visitor);
  await page.keyboard.press("Escape");

  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByLabel("Your name").fill("tester");
  await page.getByRole("button", { name: "Continue" }).click();
  await page.getByRole("button", { name: "tester" }).waitFor();
  await page.locator("#for-you .card", { hasText: "Tent" }).nth(1).waitFor();

  assert.deepEqual(await history("account-tester", "interest"), [tent]);
  assert.deepEqual(await history(anonymous.user, "interest"), []);

  await page.getByRole("button", { name: "tester" }).click();
  await page.getByRole("button", { name: "Log out" }).click();
  await page.locator("#for-you .card").first().waitFor();
  const { user } = await visitor.session();
  assert.equal(await feedOrder(user), "score");
});

test("the page replaces an expired token", async (t) => {
  const visitor = await newVisitor(t, ["401 /multi"]);
  const session = await visitor.session();

  const yesterday = Date.now() - 86_400_000;
  const clock = t.mock.method(Date, "now", () => yesterday);
  const token = await scopedToken("page", example.cluster.pageKey, { collections: ["shop"], user: session.user, expiresInSeconds: 3600 });
  clock.mock.restore();

  await visitor.page.route("**/session", (route) => route.fulfill({ json: { ...session, token } }), { times: 1 });
  await visitor.open();
  await visitor.search("boots");

  const sessionRequests = visitor.requests.filter((request) => request.url().endsWith("/session"));
  assert.equal(sessionRequests.length, 2);
});

test("markup in an item or a query stays text", async (t) => {
  const markup = `<img src=x onerror="alert(1)">`;
  const item: Item = {
    ...catalogue[0]!,
    id: `hostile-"${markup}`,
    product: "hostile",
    title: `Zeppelin ${markup}`,
    brand: `Brand ${markup}`,
    description: `A zeppelin &lt;img src=x&gt; ${markup}`,
    categories: { lvl0: `Toys ${markup}`, lvl1: `Toys ${markup} > Airships` },
    colour: `Red ${markup}`,
    colours: ["red; background: url(/stolen)"],
  };
  await shop.putItems([item]);
  t.after(() => shop.deleteItems([item.id]));

  const visitor = await newVisitor(t);
  const { page } = visitor;
  await visitor.open();
  await visitor.search("zeppelin");
  assert.equal(await page.locator("#hits h3").textContent(), item.title);

  await page.getByPlaceholder("Find a brand").fill("brand");
  await page.locator("#brands mark").click();
  await page.locator("#refinements").getByText(item.brand).waitFor();

  await page.locator("#hits .card").click();
  await page.locator("#details").getByRole("heading", { name: item.title }).waitFor();
  await page.getByRole("button", { name: "Add to cart" }).click();

  await visitor.search(`nothing ${markup}`);
  assert.equal(await page.locator("img").count(), 0);
});
