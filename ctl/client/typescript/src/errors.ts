// The client's errors. They never contain an API key or a token.

import type { Problem } from "./types.js";

/** An acknowledged write. */
export interface Written {
  /** The log index, which another client can pass as min_index to read this write. It is 0 if there was nothing to write. */
  readonly index: number;
  /** The number of records that were written. */
  readonly accepted: number;
}

/** A record that the cluster rejected. */
export interface Refusal {
  /** The record's zero-based position in the call's input. */
  readonly position: number;
  readonly record: unknown;
  readonly code: string;
  readonly detail: string;
}

/** The base class for all errors in this package. */
export class TidalError extends Error {
  override name = "TidalError";
  /** Whether the call wrote nothing, a known subset of its records, or possibly more than `written` reports. */
  effect: "none" | "partial" | "unknown" = "none";
  /** What the cluster had acknowledged before the error. */
  written: Written = { index: 0, accepted: 0 };
  /** The records that the cluster had refused before the error. */
  refused: readonly Refusal[] = [];
  /** To retry without applying any record twice, send the same records with this key within 12 hours. */
  idempotencyKey: string | undefined;
}

/** An argument is invalid, so the client did not send it. */
export class InvalidError extends TidalError {
  override name = "InvalidError";
}

/** replaceAll wrote nothing, because the catalogue lacks too many of the collection's items. */
export class TooManyMissingError extends TidalError {
  override name = "TooManyMissingError";

  constructor(
    readonly missing: number,
    readonly stored: number,
    readonly maxMissing: number,
  ) {
    super(`the catalogue lacks ${missing} of the collection's ${stored} items, but maxMissing is ${maxMissing}; if the catalogue is complete, raise maxMissing`);
  }
}

/** A member rejected the request. */
export class ProblemError extends TidalError {
  override name = "ProblemError";
  readonly code: string;
  readonly status: number;

  constructor(readonly problem: Problem) {
    super(`${problem.code}: ${problem.detail}`);
    this.code = problem.code;
    this.status = problem.status;
  }
}

/** No member responded. The message lists the reason for each endpoint. */
export class UnreachableError extends TidalError {
  override name = "UnreachableError";
}

/** A write may have been applied, but no member acknowledged it. `cause` is the last failure or the abort reason. */
export class LostError extends TidalError {
  override name = "LostError";
  override effect: TidalError["effect"] = "unknown";
}

/** The cluster wrote every record except those in `refused`. Do not resend the accepted records. */
export class RefusedError extends TidalError {
  override name = "RefusedError";
}

// These are the documented names. The errors keep their original `name`, which programs compare.
export { LostError as UnknownOutcomeError, RefusedError as PartialWriteError };

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Returns error, annotated with how much the call's earlier requests wrote. */
export function withProgress(error: unknown, written: Written, refused: readonly Refusal[], key: string | undefined): unknown {
  // If nothing has been written yet, pass on aborts and errors from the caller's record generator unchanged. That includes errors from
  // other writes made by the generator.
  const isOurs = error instanceof TidalError && error.idempotencyKey === undefined && error.written.index === 0;
  if (!isOurs && written.accepted === 0) return error;

  const result = isOurs ? error : new TidalError(`the write stopped after ${written.accepted} records: ${messageOf(error)}`, { cause: error });
  result.written = written;
  result.refused = refused;
  result.idempotencyKey = key;
  if (result.effect === "none" && written.accepted > 0) result.effect = "partial";
  return result;
}
