// Drives the shop's page in Chromium, for page.test.ts.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type Browser, type Locator, type Page, type Request, chromium } from "playwright-core";
import type { Example } from "./dev.ts";
import type { Session } from "./page/session.ts";

export function launchBrowser(): Promise<Browser> {
  const directories = (process.env.PATH ?? "").split(delimiter);
  const candidates = directories.flatMap((dir) => ["chromium", "google-chrome"].map((name) => join(dir, name)));
  const executablePath = process.env.CHROMIUM ?? candidates.find(existsSync) ?? assert.fail("chromium is not in PATH; set CHROMIUM");

  return chromium.launch({ executablePath, args: ["--disable-quic"] });
}

/** A browser tab with cookies of its own. */
export class Visitor {
  readonly page: Page;
  /** Every request that the page has made. CORS preflights are not included. */
  readonly requests: Request[] = [];
  /** Uncaught exceptions, failed requests, and attempts to reach other hosts. */
  readonly problems: string[] = [];
  readonly #example: Example;

  private constructor(page: Page, example: Example) {
    this.page = page;
    this.#example = example;

    page.on("request", (request) => this.requests.push(request));
    page.on("pageerror", (error) => this.problems.push(error.message));
    page.on("response", (response) => {
      if (response.status() >= 400) this.problems.push(`${response.status()} ${new URL(response.url()).pathname}`);
    });
  }

  static async create(browser: Browser, example: Example): Promise<Visitor> {
    const visitor = new Visitor(await browser.newPage({ viewport: { width: 1280, height: 1100 } }), example);
    const isForeign = (url: URL): boolean => ![example.url, example.cluster.url].includes(url.origin);

    await visitor.page.route(isForeign, (route) => {
      visitor.problems.push(`request to ${route.request().url()}`);
      return route.abort();
    });
    return visitor;
  }

  get searchBox(): Locator {
    return this.page.locator("#search input");
  }

  /** Opens the page, and waits for its results and its rows of recommendations. */
  async open(path = "/"): Promise<void> {
    await this.page.goto(this.#example.url + path);
    await this.page.locator("#stats", { hasText: "product" }).waitFor();
    await this.page.locator("#for-you .card").first().waitFor({ state: "attached" });
  }

  /** Waits until the page shows the results for a query. */
  async resultsFor(query: string): Promise<void> {
    await this.page.getByRole("heading", { name: `Results for “${query}”`, exact: true }).waitFor();
  }

  async search(query: string): Promise<void> {
    await this.searchBox.fill(query);
    await this.resultsFor(query);
  }

  /** Waits until the page reports this number of products. */
  async productCount(count: number): Promise<void> {
    await this.page.locator("#stats .ais-Stats-text", { hasText: new RegExp(`^${count} products?$`) }).waitFor();
  }

  /** Returns the ids of the cards in a container. */
  ids(container: string): Promise<string[]> {
    return this.page.locator(`${container} .card`).evaluateAll((cards) => cards.map((card) => card.dataset.id!));
  }

  /** Runs action, and waits until Tidal has accepted a signal of the given type from the page. */
  async sending(signal: string, action: () => Promise<unknown>): Promise<void> {
    const accepted = this.page.waitForResponse((response) => {
      const body = response.request().postData() ?? "";
      return response.ok() && body.includes(`"signal":"${signal}"`);
    });
    await Promise.all([accepted, action()]);
  }

  async session(): Promise<Session> {
    const response = await this.page.request.get(`${this.#example.url}/session`);
    return response.json();
  }
}
