// The browser client. It offers only the operations that a scoped token allows, and does not accept an API key.

import { type Kind, type Records, inCollection, writeAll } from "./batches.js";
import { type CallOptions, Connection, type ConnectionOptions, type Credentials } from "./connection.js";
import { InvalidError, type Written } from "./errors.js";
import { checkOptions, connectionOptions, signalOf } from "./options.js";
import { Ranking } from "./ranking.js";
import type { Attrs, Id, Signal } from "./types.js";
import { toId } from "./values.js";
import { quorum } from "./wire.js";

export type { CallOptions, ConnectionOptions } from "./connection.js";
export { InvalidError, LostError, PartialWriteError, ProblemError, RefusedError, TidalError, UnknownOutcomeError, UnreachableError } from "./errors.js";
export type { Refusal, Written } from "./errors.js";
export type * from "./types.js";
export { quote } from "./values.js";

export interface PageClientOptions extends ConnectionOptions {
  /** A scoped token, or a function that fetches one from your backend. It is called for the first request, and when the token has expired. */
  token: string | (() => string | Promise<string>);
  /** Defaults to "default". An explicit undefined is rejected, so that an unset variable cannot select it by accident. */
  collection?: string;
}

// The maximum number of records in a request that uses a scoped token.
const mostRecords = 100;

function checkedToken(token: unknown): string {
  if (typeof token !== "string" || !/^eyJ[\w-]+\.[\w-]+\.[\w-]+$/.test(token.trim())) {
    throw new InvalidError("token: is not a scoped token; sign one in your backend, and never send an API key to a page");
  }
  return token.trim();
}

function credentialsOf(source: PageClientOptions["token"]): Credentials {
  if (typeof source !== "function") {
    const token = checkedToken(source);
    return { current: () => token };
  }

  // Concurrent requests share a single token refresh, even if they all find that the token has expired.
  let token: string | undefined;
  let fetching: Promise<string> | undefined;
  const renew = async (): Promise<string> => {
    token = checkedToken(await source());
    return token;
  };
  return {
    current() {
      if (token !== undefined) return token;
      fetching ??= renew().finally(() => {
        fetching = undefined;
      });
      return fetching;
    },
    expire(refused) {
      if (token === refused) token = undefined;
      return true;
    },
  };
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
  addSignals(signals: Records<Pick<Signal, "item" | "signal">>, options: CallOptions = {}): Promise<Written> {
    return this.#write("signals", "/signals", signals, options);
  }

  /** Hides an item from the user's feeds and search results. */
  hide(item: Id, options: CallOptions = {}): Promise<Written> {
    return this.#write("hides", "/hardnegs", [{ item, op: "hide" }], options);
  }

  /** Makes a hidden item visible to the user again. */
  unhide(item: Id, options: CallOptions = {}): Promise<Written> {
    return this.#write("hides", "/hardnegs", [{ item, op: "unhide" }], options);
  }

  async #write(name: string, path: string, records: Records<unknown>, options: CallOptions): Promise<Written> {
    // Equal records must have the same JSON, whatever the order of their fields and the type of their id.
    const shape = (record: unknown): unknown => {
      const { item, signal, ...others } = inCollection(record, this.name);
      return { item: toId(item, "item"), signal, ...others };
    };
    const kind: Kind = { name, path, query: [quorum], most: mostRecords, shape, distinct: true };
    return writeAll(this.#connection, kind, records, undefined, signalOf(options)); // A token may not send an idempotency key.
  }
}
