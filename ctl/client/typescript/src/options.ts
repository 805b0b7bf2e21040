// Checks options and parameters. JavaScript ignores one that is misspelled, and a write without its key or its condition does harm.

import type { CallOptions } from "./connection.js";
import { InvalidError } from "./errors.js";
import { typeName } from "./values.js";

/** Returns an argument, or throws an InvalidError unless it is a plain object. A number, a Map or an AbortSignal would read as an empty one. */
export function plain<T extends object>(argument: T, field: string): T {
  const type = typeName(argument);
  if (type !== "Object") throw new InvalidError(`${field}: expected a plain object, got ${type}`);
  return argument;
}

/** Returns the parameters of a read with its collection, or throws an InvalidError if they name another one. */
export function forCollection(parameters: object, collection: string): object {
  const named = (plain(parameters, "parameters") as { collection?: unknown }).collection;
  if ((named ?? collection) !== collection) throw new InvalidError(`collection: differs from "${collection}", the collection that this method was called on`);
  return { ...parameters, collection };
}

/** Throws an InvalidError if options is no plain object, or has a name that is not known. */
export function checkOptions(options: object, known: readonly string[]): void {
  const unknown = Object.keys(plain(options, "options")).find((name) => !known.includes(name));
  if (unknown !== undefined) throw new InvalidError(`${unknown}: is not an option here; the options are ${known.join(", ")}`);
}

/** Returns the signal of a call that takes some further options, or throws an InvalidError if it has any other. */
export function signalOf(options: CallOptions, ...further: string[]): AbortSignal | undefined {
  checkOptions(options, [...further, "signal"]);
  return options.signal;
}

/** The names of ConnectionOptions. */
export const connectionOptions = ["endpoints", "timeoutMs", "fetch"];
