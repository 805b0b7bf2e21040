// Authenticates and writes on behalf of a visitor, who has a scoped token instead of an API key.

import { type Kind, type Records, inCollection, writeAll } from "./batches.js";
import type { Connection, Credentials } from "./connection.js";
import { InvalidError, type Written } from "./errors.js";
import { toId } from "./values.js";
import { quorum } from "./wire.js";

// The maximum number of records in a request that uses a scoped token.
const mostRecords = 100;

const paths = { signals: "/signals", hides: "/hardnegs" };

function checkedToken(token: unknown): string {
  if (typeof token !== "string" || !/^eyJ[\w-]+\.[\w-]+\.[\w-]+$/.test(token.trim())) {
    throw new InvalidError("token: is not a scoped token; sign one in your backend, and never send an API key to a page");
  }
  return token.trim();
}

/** Returns the credentials for a scoped token, or for a function that fetches one. */
export function credentialsOf(source: string | (() => string | Promise<string>)): Credentials {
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

/** Writes signals or hides to a collection, in requests that a scoped token may send. */
export function writeWithToken(
  connection: Connection,
  collection: string,
  name: keyof typeof paths,
  records: Records<unknown>,
  abort: AbortSignal | undefined,
): Promise<Written> {
  // Equal records must have the same JSON, whatever the order of their fields and the type of their id.
  const shape = (record: unknown): unknown => {
    const { item, signal, ...others } = inCollection(record, collection);
    return { item: toId(item, "item"), signal, ...others };
  };
  const kind: Kind = { name, path: paths[name], query: [quorum], most: mostRecords, shape, distinct: true };
  return writeAll(connection, kind, records, undefined, abort); // A token may not send an idempotency key.
}
