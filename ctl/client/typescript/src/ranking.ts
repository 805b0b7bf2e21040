// Searches and ranked feeds, which servers and web pages have in common.

import type { CallOptions, Connection } from "./connection.js";
import { forCollection, signalOf } from "./options.js";
import * as tables from "./tables.js";
import type { Attrs, FeedAnswer, FeedParams, SearchAnswer, SearchParams } from "./types.js";

/** Yields one page after the other. A cursor includes the offset, so only the first request has that. */
export async function* pages<P extends object, A extends { next?: string }>(first: P, read: (parameters: P) => Promise<A>): AsyncGenerator<A, void> {
  let parameters = first;
  for (;;) {
    const page = await read(parameters);
    const next = page.next;
    yield page;
    if (!next) return;
    parameters = { ...first, next, offset: undefined };
  }
}

/** The searches and feeds of a collection whose items have attributes of the type T. */
export class Ranking<T = Attrs> {
  readonly #connection: Connection;

  constructor(
    connection: Connection,
    readonly name: string,
  ) {
    this.#connection = connection;
  }

  /** Finds items by their words, attributes and embeddings. */
  async search(q = "", parameters: SearchParams = {}, options: CallOptions = {}): Promise<SearchAnswer<T>> {
    return this.#connection.read("POST", "/search", tables.search, { ...forCollection(parameters, this.name), q: q || undefined }, signalOf(options));
  }

  /** Yields all pages of a search. */
  searchPages(q = "", parameters: SearchParams = {}, options: CallOptions = {}): AsyncGenerator<SearchAnswer<T>, void> {
    return pages(parameters, (page) => this.search(q, page, options));
  }

  /** Reads a page of the ranked feed. */
  async feed(parameters: FeedParams = {}, options: CallOptions = {}): Promise<FeedAnswer<T>> {
    return this.#connection.read("GET", "/feed", tables.feed, forCollection(parameters, this.name), signalOf(options));
  }

  /** Yields all pages of the ranked feed. */
  feedPages(parameters: FeedParams = {}, options: CallOptions = {}): AsyncGenerator<FeedAnswer<T>, void> {
    return pages(parameters, (page) => this.feed(page, options));
  }
}
