// Search and ranked feeds, shared by the server-side and browser clients.

import type { CallOptions, Connection } from "./connection.js";
import { type Read, type ReadResults, multi } from "./multi.js";
import { forCollection, signalOf } from "./options.js";
import * as tables from "./tables.js";
import type { Attrs, FeedAnswer, FeedParams, SearchAnswer, SearchParams } from "./types.js";

/** Yields each page in turn. Only the first request sends the offset, because the cursor includes it. */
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

/** Search and feed methods for a collection whose items have attributes of type T. */
export class Ranking<T = Attrs> {
  readonly #connection: Connection;

  constructor(
    connection: Connection,
    readonly name: string,
  ) {
    this.#connection = connection;
  }

  /** Runs a full-text, vector or hybrid search, optionally filtered by attributes. */
  async search(q = "", parameters: SearchParams = {}, options: CallOptions = {}): Promise<SearchAnswer<T>> {
    return this.#connection.read("POST", "/search", tables.search, { ...forCollection(parameters, this.name), q: q || undefined }, signalOf(options));
  }

  /** Yields all pages of a search. */
  searchPages(q = "", parameters: SearchParams = {}, options: CallOptions = {}): AsyncGenerator<SearchAnswer<T>, void> {
    return pages(parameters, (page) => this.search(q, page, options));
  }

  /** Returns a page of the ranked feed (recommendations). */
  async feed(parameters: FeedParams = {}, options: CallOptions = {}): Promise<FeedAnswer<T>> {
    return this.#connection.read("GET", "/feed", tables.feed, forCollection(parameters, this.name), signalOf(options));
  }

  /** Yields all pages of the ranked feed. */
  feedPages(parameters: FeedParams = {}, options: CallOptions = {}): AsyncGenerator<FeedAnswer<T>, void> {
    return pages(parameters, (page) => this.feed(page, options));
  }

  /**
   * Runs several searches and feeds in one HTTP request, and returns a result for each in the same order.
   *
   * A read uses this collection unless its parameters name another. A read that a member rejects does not fail the others.
   */
  async multi<const R extends readonly Read[]>(reads: R, options: CallOptions = {}): Promise<ReadResults<R, T>> {
    return multi<R, T>(this.#connection, reads, this.name, signalOf(options));
  }
}
