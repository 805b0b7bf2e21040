// The retry policy, which has no I/O.

import { LostError, ProblemError, type TidalError, UnreachableError, messageOf } from "./errors.js";
import type { Failure } from "./wire.js";

// An endpoint has this long before the next one gets the request. The time doubles whenever it expires, so that a request to a slow
// cluster succeeds in the end.
const firstReadTimeoutMs = 2000;
const firstWriteTimeoutMs = 5000;

/** A retry with less time than this would probably be cut short, and so turn a certain refusal into an unknown outcome. */
export const leastRetryMs = 250;

/** Returns the pause after a number of failed rounds: between half of a bound and all of it, which doubles up to a second. */
export function backoff(rounds: number): number {
  const bound = Math.min(50 * 2 ** rounds, 1000);
  return (bound / 2) * (1 + Math.random());
}

/** Returns the error for the last failure at each endpoint. The refusal of a member says more than silence. */
export function errorOf(failures: Map<string, Failure>): TidalError {
  for (const { problem } of failures.values()) {
    if (problem) return new ProblemError(problem);
  }
  const reasons = [...failures].map(([endpoint, { reason }]) => `${endpoint}: ${reason}`);
  return new UnreachableError(`no member responded: ${reasons.join("; ")}`);
}

/** Decides how one request continues after each failure. */
export class Retries {
  attemptTimeoutMs: number;
  readonly #endpoints: number;
  readonly #writes: boolean;
  readonly #failures = new Map<string, Failure>();
  #lost = false;
  #rounds = 0;
  #round: Failure[] = [];

  constructor(endpoints: number, writes: boolean) {
    this.attemptTimeoutMs = writes ? firstWriteTimeoutMs : firstReadTimeoutMs;
    this.#endpoints = endpoints;
    this.#writes = writes;
  }

  /** Reports whether another endpoint may do better. */
  movesOn({ problem, transient, uncertain }: Failure): boolean {
    if (!problem) return true;
    if (!transient) return false;
    // All members send a write to the same leader, so its 429 or 507 holds everywhere.
    return !this.#writes || uncertain || problem.status === 421 || problem.status === 503;
  }

  record(failure: Failure): void {
    this.#lost ||= this.#writes && failure.uncertain;
  }

  /** Returns the milliseconds before the next attempt, or throws the failure that ends the request. */
  pauseAfter(endpoint: string, failure: Failure, remainingMs: number): number {
    if (failure.problem && !failure.transient) throw new ProblemError(failure.problem);

    const cutShort = failure.timedOut && remainingMs < leastRetryMs;
    if (!(cutShort && this.#failures.has(endpoint))) this.#failures.set(endpoint, failure);
    if (failure.timedOut) this.attemptTimeoutMs *= 2;

    this.#round.push(failure);
    const endsRound = this.#round.length === this.#endpoints || !this.movesOn(failure);
    const pause = endsRound ? this.#endRound() : 0;
    if (pause + leastRetryMs > remainingMs) throw errorOf(this.#failures);
    return pause;
  }

  #endRound(): number {
    const failures = this.#round;
    this.#round = [];
    if (!failures.some((failure) => failure.transient)) throw errorOf(this.#failures);
    return backoff(this.#rounds++) + Math.max(...failures.map((failure) => failure.retryAfterMs ?? 0));
  }

  /** Returns the error for the caller. That a later attempt was refused says nothing about an earlier one whose response is missing. */
  final(error: unknown): unknown {
    return this.#lost ? new LostError(`the write may have been applied: ${messageOf(error)}`, { cause: error }) : error;
  }
}
