// Validates options and parameters. A misspelled option could otherwise silently drop a write's idempotency key or condition.

import type { CallOptions } from "./connection.js";
import { InvalidError } from "./errors.js";
import { typeName } from "./values.js";

/** Returns an argument, or throws an InvalidError unless it is a plain object. A number, a Map or an AbortSignal would read as an empty one. */
export function plain<T extends object>(argument: T, field: string): T {
  const type = typeName(argument);
  if (type !== "Object") throw new InvalidError(`${field}: expected a plain object, got ${type}`);
  return argument;
}

/** Adds the collection to a read's parameters. Throws an InvalidError if they specify a different collection. */
export function forCollection(parameters: object, collection: string): object {
  const named = (plain(parameters, "parameters") as { collection?: unknown }).collection;
  if ((named ?? collection) !== collection) throw new InvalidError(`collection: differs from "${collection}", the collection that this method was called on`);
  return { ...parameters, collection };
}

/** Throws an InvalidError if options is not a plain object or contains an unknown option. */
export function checkOptions(options: object, known: readonly string[]): void {
  const unknown = Object.keys(plain(options, "options")).find((name) => !known.includes(name));
  if (unknown !== undefined) throw new InvalidError(`${unknown}: is not an option here; the options are ${known.join(", ")}`);
}

/** Returns a call's AbortSignal. Throws an InvalidError for any other option that is not listed in `further`. */
export function signalOf(options: CallOptions, ...further: string[]): AbortSignal | undefined {
  checkOptions(options, [...further, "signal"]);
  return options.signal;
}

/** The names of ConnectionOptions. */
export const connectionOptions = ["endpoints", "timeoutMs", "fetch"];
