// The browser client. It offers only the operations that a scoped token allows, and does not accept an API key.

import type { Records } from "./batches.js";
import { type CallOptions, Connection, type ConnectionOptions } from "./connection.js";
import type { Written } from "./errors.js";
import { checkOptions, connectionOptions, signalOf } from "./options.js";
import { Ranking } from "./ranking.js";
import type { Attrs, Id, Signal } from "./types.js";
import { toId } from "./values.js";
import { credentialsOf, writeWithToken } from "./visitor.js";

export type { CallOptions, ConnectionOptions } from "./connection.js";
export { InvalidError, LostError, PartialWriteError, ProblemError, RefusedError, TidalError, UnknownOutcomeError, UnreachableError } from "./errors.js";
export type { Refusal, Written } from "./errors.js";
export type { FeedRead, Read, ReadResult, ReadResults, SearchRead } from "./multi.js";
export type * from "./types.js";
export { quote } from "./values.js";

export interface PageClientOptions extends ConnectionOptions {
  /** A scoped token, or a function that fetches one from your backend. It is called for the first request, and when the token has expired. */
  token: string | (() => string | Promise<string>);
  /** Defaults to "default". An explicit undefined is rejected, so that an unset variable cannot select it by accident. */
  collection?: string;
}

/** Gives one visitor access to a collection's search, feeds and signals. Signals and hides are attributed to the token's user. */
export class PageClient<T = Attrs> extends Ranking<T> {
  readonly #connection: Connection;

  constructor(options: PageClientOptions) {
    checkOptions(options, [...connectionOptions, "token", "collection"]);
    const connection = new Connection(options, credentialsOf(options.token), true);
    super(connection, toId("collection" in options ? options.collection : "default", "collection"));
    this.#connection = connection;
  }

  /** Records signals. With a scoped token, a signal counts once per item per day, so retries and duplicates are harmless. */
  async addSignals(signals: Records<Pick<Signal, "item" | "signal">>, options: CallOptions = {}): Promise<Written> {
    return writeWithToken(this.#connection, this.name, "signals", signals, signalOf(options));
  }

  /** Hides an item from the user's feeds and search results. */
  async hide(item: Id, options: CallOptions = {}): Promise<Written> {
    return writeWithToken(this.#connection, this.name, "hides", [{ item, op: "hide" }], signalOf(options));
  }

  /** Makes a hidden item visible to the user again. */
  async unhide(item: Id, options: CallOptions = {}): Promise<Written> {
    return writeWithToken(this.#connection, this.name, "hides", [{ item, op: "unhide" }], signalOf(options));
  }
}
