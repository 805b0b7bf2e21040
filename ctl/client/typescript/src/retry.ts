// The retry policy, which has no I/O.

import { LostError, ProblemError, type TidalError, UnreachableError, messageOf } from "./errors.js";
import type { Failure } from "./wire.js";

// How long to wait for an endpoint before failing over to the next. The timeout doubles each time it expires, so that requests to a slow
// cluster eventually succeed.
const firstReadTimeoutMs = 2000;
const firstWriteTimeoutMs = 5000;

/** A retry with less time than this would probably time out, turning a definite rejection into an unknown outcome. */
export const leastRetryMs = 250;

/** Returns the delay after the given number of failed rounds: exponential backoff with jitter, capped at one second. */
export function backoff(rounds: number): number {
  const bound = Math.min(50 * 2 ** rounds, 1000);
  return (bound / 2) * (1 + Math.random());
}

/** Builds an error from each endpoint's last failure, preferring a member's error response to a connection failure. */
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
    // All members forward writes to the same leader, so failing over cannot avoid a 429 or 507.
    return !this.#writes || uncertain || problem.status === 421 || problem.status === 503;
  }

  record(failure: Failure): void {
    this.#lost ||= this.#writes && failure.uncertain;
  }

  /** Returns the delay in milliseconds before the next attempt, or throws to give up. */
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

  /** Returns the error to report. Even if a later attempt was rejected, an earlier one whose response was lost may have been applied. */
  final(error: unknown): unknown {
    return this.#lost ? new LostError(`the write may have been applied: ${messageOf(error)}`, { cause: error }) : error;
  }
}
