// The errors of the client. None of them contains an API key or a token.

import type { Problem } from "./types.js";

/** An acknowledged write. */
export interface Written {
  /** The log index, which another client can pass as min_index to read this write. It is 0 if there was nothing to write. */
  readonly index: number;
  /** The number of records that were written. */
  readonly accepted: number;
}

/** A record that the cluster has refused. */
export interface Refusal {
  /** The position among all records of the call, from 0. */
  readonly position: number;
  readonly record: unknown;
  readonly code: string;
  readonly detail: string;
}

/** The base of all errors of this package. */
export class TidalError extends Error {
  override name = "TidalError";
  /** Whether the call has written nothing, a known part of its records, or possibly more than `written` says. */
  effect: "none" | "partial" | "unknown" = "none";
  /** What the cluster had acknowledged before the error. */
  written: Written = { index: 0, accepted: 0 };
  /** The records that the cluster had refused before the error. */
  refused: readonly Refusal[] = [];
  /** Repeat the call with the same records and this key within 12 hours, and no record counts twice. */
  idempotencyKey: string | undefined;
}

/** An argument is invalid, so the client has not sent it. */
export class InvalidError extends TidalError {
  override name = "InvalidError";
}

/** A member has refused the request. */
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

/** No member has responded. The message has the reason for each endpoint. */
export class UnreachableError extends TidalError {
  override name = "UnreachableError";
}

/** A write may have been applied, but no member has acknowledged it. `cause` is the last failure, or the reason of an abort. */
export class LostError extends TidalError {
  override name = "LostError";
  override effect: TidalError["effect"] = "unknown";
}

/** The cluster has written all records but those in `refused`. Do not send the others again. */
export class RefusedError extends TidalError {
  override name = "RefusedError";
}

// These are the documented names. The errors keep their original `name`, which programs compare.
export { LostError as UnknownOutcomeError, RefusedError as PartialWriteError };

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Returns the error of one request, together with what the earlier requests of its call have written. */
export function withProgress(error: unknown, written: Written, refused: readonly Refusal[], key: string | undefined): unknown {
  // An abort, or an error in the generator of the records, passes unchanged as long as nothing was written. So does the error of
  // another write, which that generator has made.
  const isOurs = error instanceof TidalError && error.idempotencyKey === undefined && error.written.index === 0;
  if (!isOurs && written.accepted === 0) return error;

  const result = isOurs ? error : new TidalError(`the write stopped after ${written.accepted} records: ${messageOf(error)}`, { cause: error });
  result.written = written;
  result.refused = refused;
  result.idempotencyKey = key;
  if (result.effect === "none" && written.accepted > 0) result.effect = "partial";
  return result;
}
