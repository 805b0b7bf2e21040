// Checks API keys, and signs scoped tokens with them.

import { InvalidError } from "./errors.js";
import { inBrowser } from "./runtime.js";
import { asNumber } from "./strings.js";
import type { Id } from "./types.js";
import { isIterable, toId, toJSON, utf8 } from "./values.js";

/**
 * A scoped token's permissions. Omit filter, attributes or signals to leave them unrestricted. undefined, null and an empty filter are
 * rejected, so that an unset variable cannot grant access to all items.
 */
export interface Scope {
  collections: readonly string[];
  expiresInSeconds: number;
  /** The only user that the token can act as. Its signals are attributed to this user. */
  user?: Id | undefined;
  /** Restricts the token to the items that match this filter. */
  filter?: string;
  /** The attributes that the token may see. */
  attributes?: readonly string[];
  /** The signal types that the token may send. */
  signals?: readonly string[];
}

const minKeyBytes = 32;
const maxTokenBytes = 7 << 10;

// As a duration this would be 31 years, so the caller must have passed a Unix timestamp.
const leastUnixTime = 1e9;

/** Validates an API key and strips surrounding whitespace. fetch's own error for an invalid header would leak the key. */
export function checkedKey(key: string): string {
  if (inBrowser()) throw new InvalidError("key: every visitor can read a key in a web page; use a scoped token with tidaldb/page");

  if (typeof key !== "string" || !/^[!-~]+$/.test(key.trim())) {
    throw new InvalidError("key: expected an ASCII secret without spaces (the third field of a line in the key file)");
  }
  return key.trim();
}

/**
 * Returns a scoped token (a JWT) that a web page can use instead of an API key. The token is signed locally.
 *
 * keyName and key are the first and third fields of a line in the members' key file.
 */
export async function scopedToken(keyName: string, key: string, scope: Scope): Promise<string> {
  const secret = utf8(checkedKey(key));
  if (secret.length < minKeyBytes) throw new InvalidError(`key: has ${secret.length} bytes; a signing key needs at least ${minKeyBytes}`);

  const header = { alg: "HS256", typ: "JWT", kid: toId(keyName, "keyName") };
  const claims = claimsOf(scope);
  if (claims["sub"] !== undefined && key.trim().startsWith("public_")) {
    throw new InvalidError("key: a public key cannot sign a token for a user; use a key that has the read or signal role");
  }

  const signed = [header, claims].map((part) => base64(utf8(toJSON(part, "token")))).join(".");
  const hmac = await crypto.subtle.importKey("raw", secret, { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  const signature = await crypto.subtle.sign("HMAC", hmac, utf8(signed));

  const token = `${signed}.${base64(new Uint8Array(signature))}`;
  if (token.length > maxTokenBytes) {
    throw new InvalidError(`the token would have ${token.length} bytes, limit ${maxTokenBytes}; shorten its filter or its lists`);
  }
  return token;
}

function claimsOf(scope: Scope): Record<string, unknown> {
  const { collections, expiresInSeconds: lifetime, user, filter, attributes, signals, ...others } = scope;
  const [misspelled] = Object.keys(others);
  if (misspelled !== undefined) throw new InvalidError(`${misspelled}: is not a scope field`);

  const expiresInSeconds = asNumber(lifetime);
  if (!Number.isFinite(expiresInSeconds) || expiresInSeconds <= 0) throw new InvalidError(`expiresInSeconds: ${expiresInSeconds} is not a positive number`);
  if (expiresInSeconds >= leastUnixTime) throw new InvalidError(`expiresInSeconds: ${expiresInSeconds} looks like a timestamp; pass a duration, such as 3600`);

  const permitted = namesOf(collections, "collections");
  if (permitted.length === 0) throw new InvalidError("collections: is empty; list the collections that the token may use");
  if ("filter" in scope && (typeof filter !== "string" || filter.trim() === "")) {
    throw new InvalidError(`filter: ${JSON.stringify(filter)} is not a filter; leave it out to permit all items`);
  }

  return {
    exp: Math.floor(Date.now() / 1000 + expiresInSeconds),
    collections: permitted,
    sub: user === undefined || user === null ? undefined : toId(user, "user"),
    filter,
    attributes: "attributes" in scope ? namesOf(attributes, "attributes") : undefined,
    signals: "signals" in scope ? namesOf(signals, "signals") : undefined,
  };
}

function namesOf(names: unknown, field: string): string[] {
  if (!isIterable(names)) throw new InvalidError(`${field}: expected a list of names, got ${JSON.stringify(names)}`);
  return Array.from(names, (name) => toId(name, field));
}

function base64(bytes: Uint8Array): string {
  return bytes.toBase64({ alphabet: "base64url", omitPadding: true });
}
