// Checks the names of options. JavaScript ignores one that is misspelled, and a write without its key or its condition does harm.

import type { CallOptions } from "./connection.js";
import { InvalidError } from "./errors.js";

/** Throws an InvalidError if options has a name that is not known. */
export function checkOptions(options: object, known: readonly string[]): void {
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined) throw new InvalidError(`${unknown}: is not an option here; the options are ${known.join(", ")}`);
}

/** Returns the signal of a call that takes some further options, or throws an InvalidError if it has any other. */
export function signalOf(options: CallOptions, ...further: string[]): AbortSignal | undefined {
  checkOptions(options, [...further, "signal"]);
  return options.signal;
}

/** The names of ConnectionOptions. */
export const connectionOptions = ["endpoints", "timeoutMs", "fetch"];
