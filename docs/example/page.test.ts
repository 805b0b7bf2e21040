// Uses the page in Chromium while the catalogue is imported again and again. SCREENSHOTS names a directory for pictures.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import { type Page, chromium } from "playwright-core";
import { call } from "./backend.ts";
import { type Example, start } from "./dev.ts";
import type { Film, Page as Results, Session } from "./tidal.ts";

const markup = "<img src=x onerror=alert(1)>";

function findBrowser(): string {
  const paths = (process.env.PATH ?? "").split(delimiter).flatMap((dir) => ["chromium", "google-chrome"].map((name) => join(dir, name)));
  return process.env.CHROMIUM ?? paths.find(existsSync) ?? assert.fail("chromium is not in PATH; set CHROMIUM");
}

/** Imports the films with changed ratings, and one new film. */
async function importCatalogue(example: Example, films: Film[], round: number): Promise<void> {
  const rows = films.map((film, i) => ({ id: film.id, ...film.attrs, rating: 1 + ((i + round) % 9) }));
  rows.push({ id: `new-${round}`, title: `Premiere ${round} ${markup}`, genre: "Drama", rating: 5 });
  const args = ["import", "items", "-", "--yes", "--endpoint", example.tidal.url];
  await new Promise((resolve, reject) => {
    const env = { ...process.env, TIDALCTL_TOKEN_FILE: example.tokenFile };
    const child = execFile(join(example.programs, "tidalctl"), args, { env }, (error) => (error ? reject(error) : resolve(null)));
    child.stdin!.end(rows.map((row) => JSON.stringify(row)).join("\n"));
  });
}

const idsOn = (page: Page): Promise<string[]> => page.locator("#films li").evaluateAll((cards) => cards.map((card) => card.dataset.id!));
const heading = (page: Page, text: string | RegExp): Promise<void> => page.locator("#heading", { hasText: text }).waitFor();

async function picture(page: Page, name: string): Promise<void> {
  if (process.env.SCREENSHOTS) await page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}.png`) });
}

test("the page works while the catalogue is imported", { timeout: 600_000 }, async (t) => {
  let importing = true;
  let importer = Promise.resolve();
  t.after(() => {
    importing = false;
    return importer.catch(() => {}); // The test reports its error.
  });
  const example = await start(0);
  t.after(example.stop);
  const browser = await chromium.launch({ executablePath: findBrowser(), args: ["--disable-quic"] });
  t.after(() => browser.close());

  const all = (filter: string): Promise<Results> => call(example.tidal, "GET", `/feed?limit=1000&consistency=linearizable&filter=${filter}`);
  const films = (await all("")).results;

  let imports = 0;
  await importCatalogue(example, films, imports++);
  importer = (async (): Promise<void> => {
    while (importing) await importCatalogue(example, films, imports++);
  })();

  const page = await browser.newPage({ viewport: { width: 1200, height: 800 } });
  const problems: string[] = [];
  page.on("pageerror", (error) => problems.push(error.message));
  page.on("response", (response) => response.status() >= 400 && problems.push(`${response.status()} ${response.url()}`));
  await page.goto(example.url);

  await t.test("a visitor gets popular films and a new one, as text", async () => {
    await heading(page, "Popular");
    assert.match((await page.locator("#films li.new strong").first().textContent())!, /^Premiere \d+ <img/);
    assert.equal(await page.locator("#films img").count(), 0);
    await picture(page, "popular");
  });

  await t.test("a search follows the keys, and a genre narrows it", async () => {
    await page.getByLabel("Search titles").pressSequentially("star wa");
    await heading(page, "“star wa”");
    assert.match((await page.locator("#films strong").first().textContent())!, /Star Wars/);
    await picture(page, "search");

    await page.getByLabel("Search titles").fill("dark knihgt");
    await heading(page, "“dark knihgt”");
    assert.equal(await page.locator("#corrections").textContent(), "Showing “knight” for “knihgt”");
    assert.deepEqual(await page.locator("#films li").first().locator("mark").allTextContents(), ["Dark", "Knight"]);
    assert.equal(await page.locator("#films li").first().getAttribute("class"), null);
    assert.ok((await page.locator("#films li.partial").count()) > 0);
    await picture(page, "corrected");

    await page.getByLabel("Search titles").fill("man");
    await heading(page, "“man”");
    const comedy = page.locator("#genres button", { hasText: /^Comedy/ });
    const count = (await comedy.textContent())!.split(" ")[1];
    await comedy.click();
    await heading(page, new RegExp(`^${count} for`));
    assert.match((await page.locator("#films small").first().textContent())!, /^Comedy/);
  });

  await t.test("a director is suggested, and can stand for all their films", async () => {
    await page.reload();
    await page.getByLabel("Search titles").fill("godfather");
    await heading(page, "3 for “godfather”");
    await page.getByLabel("Director", { exact: true }).fill("copp");
    await page.locator("#directors option", { hasText: "Francis Ford Coppola" }).waitFor({ state: "attached" });

    await page.getByLabel("One per director").check();
    await heading(page, "1 for “godfather”");
    assert.equal(await page.locator("#films li").count(), 1);
    await picture(page, "distinct");

    await page.getByLabel("One per director").uncheck();
    await page.getByLabel("Director", { exact: true }).clear();
    await page.getByLabel("Search titles").clear();
  });

  await t.test("scrolling with impressions shows each film of a genre once", async () => {
    await page.context().clearCookies();
    const received: string[] = [];
    page.on("response", async (response) => {
      const isFeed = response.url().includes("/feed?limit=11") && response.url().includes("Horror") && response.request().method() === "GET";
      if (isFeed) received.push(...((await response.json()) as Results).results.map((film) => film.id));
    });
    await page.reload();
    await heading(page, "Popular");
    await page.locator("#genres button", { hasText: /^Horror/ }).click();
    await page.locator("#genres [aria-pressed=true]").waitFor();
    while (await page.getByText("That is all.").isHidden()) {
      await page.mouse.wheel(0, 500);
      await page.evaluate(() => new Promise(requestAnimationFrame));
    }

    const { user }: Session = await (await page.request.get(`${example.url}/session`)).json();
    const history = await call<{ interactions: { item: string }[] }>(example.tidal, "GET", `/users/${user}?limit=1000&consistency=linearizable`);
    const listed = await idsOn(page);
    const met = new Set([...listed, ...history.interactions.map((x) => x.item)]); // Some were on the page before the genre was chosen.
    assert.deepEqual((await all("genre:Horror")).results.filter((film) => !met.has(film.id)), []);
    assert.equal(new Set(received).size, received.length);
    assert.ok(received.length > 100 && history.interactions.length > 50, `${received.length} films, ${history.interactions.length} impressions`);
  });

  await t.test("the first click counts, and a login keeps the history", async () => {
    await page.context().clearCookies();
    await page.reload();
    await page.getByLabel("Search titles").fill("godfather");
    await heading(page, "“godfather”");
    const [watched, hidden] = await idsOn(page);
    await page.locator(`[data-id="${watched}"]`).getByText("Watch").click();
    await page.getByText("Watched").waitFor();
    await page.locator(`[data-id="${hidden}"]`).getByText("Not for me").click();
    await page.locator(`[data-id="${hidden}"]`).waitFor({ state: "detached" });

    await page.getByLabel("Your name").fill("Ada");
    await page.getByText("Log in").click();
    await page.getByText("Log out").waitFor();
    await heading(page, "For you");
    assert.deepEqual((await idsOn(page)).filter((id) => id === watched || id === hidden), []);
    await picture(page, "personal");
    await page.setViewportSize({ width: 390, height: 800 });
    await picture(page, "phone");

    await page.getByLabel("Search titles").fill("night");
    await heading(page, "“night”");
    const searched = page.waitForResponse((response) => (response.request().postData() ?? "").includes('"order":"personal"'));
    await page.getByLabel("Personal results").check();
    assert.equal((await searched).status(), 200);
    await page.getByLabel("Search titles").fill("");

    await page.getByText("Log out").click();
    await heading(page, "Popular");
  });

  importing = false;
  await importer;
  assert.deepEqual(problems, []);
  assert.ok(imports > 2, `only ${imports} imports`);
});
