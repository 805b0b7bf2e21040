// Opens the pages in Chromium, and waits for their responses.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type Browser, type Page, chromium } from "playwright-core";
import { type Display, readDisplay } from "./display.ts";
import type { Setup } from "./pages/setup.ts";
import type { Site } from "./site.ts";

export type Library = "plain" | "react";

/** Starts a browser that cannot reach any other machine. CHROMIUM names the program if it is not in PATH. */
export function launchBrowser(): Promise<Browser> {
  const paths = (process.env.PATH ?? "").split(delimiter).map((dir) => join(dir, "chromium"));
  const executablePath = process.env.CHROMIUM ?? paths.find(existsSync) ?? assert.fail("chromium is not in PATH; set CHROMIUM");
  return chromium.launch({ executablePath, args: ["--disable-quic", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"] });
}

/** A browser tab for one of the pages. Disposing of it fails the test if the page has had an error or has contacted another host. */
export class Tab {
  readonly page: Page;
  readonly #site: Site;
  readonly #problems: string[] = [];

  constructor(page: Page, site: Site) {
    this.page = page;
    this.#site = site;

    page.setDefaultTimeout(20_000);
    page.on("pageerror", (error) => this.#problems.push(error.message));
    page.on("console", (message) => {
      if (message.type() === "error") this.#problems.push(message.text());
    });
    page.on("request", (request) => {
      const isOwn = [site.origin, site.endpoint].includes(new URL(request.url()).origin);
      if (!isOwn) this.#problems.push(`a request to ${request.url()}`);
    });
  }

  /** Loads a page, and waits for its first response. It throws the page's error if the search fails. */
  async open(library: Library, choices: Pick<Setup, "collection"> & Partial<Setup>): Promise<void> {
    const setup: Setup = { endpoint: this.#site.endpoint, user: "visitor", adapter: {}, infinite: false, escapeHTML: true, configure: {}, ...choices };
    await this.page.goto(`${this.#site.origin}/${library}?setup=${encodeURIComponent(JSON.stringify(setup))}`);
    await this.#responseAfter("");
  }

  /** Performs an action that starts a search, and waits for the response. It checks that the search took one HTTP request. */
  async search(action: () => Promise<unknown>): Promise<void> {
    const responses = await this.page.evaluate(() => document.body.dataset.responses ?? "");
    await this.inOneRequest(async () => {
      await action();
      await this.#responseAfter(responses);
    });
  }

  /** Checks that Tidal receives exactly one request while the action runs. */
  async inOneRequest(action: () => Promise<unknown>): Promise<void> {
    const earlier = this.#site.requests.length;
    await action();
    assert.deepEqual(this.#site.requests.slice(earlier), ["POST /multi"]);
  }

  display(): Promise<Display> {
    return this.page.evaluate(readDisplay);
  }

  /** Returns the ids of the items in a widget, once it has any. */
  async idsIn(widget: string): Promise<string[]> {
    const articles = this.page.locator(`#${widget} article`);
    await articles.first().waitFor();
    return articles.evaluateAll((elements) => elements.map((element) => element.dataset.id!));
  }

  async #responseAfter(responses: string): Promise<void> {
    const settled = await this.page.waitForFunction((earlier) => {
      const { responses = "", error } = document.body.dataset;
      return (responses !== earlier || error !== undefined) && { error };
    }, responses);

    const { error } = (await settled.jsonValue()) as { error?: string };
    if (error !== undefined) throw new Error(error);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.page.close();
    assert.deepEqual(this.#problems, []);
  }
}
