// Tracks the reads of one POST /multi across its attempts. It has no I/O.

import { ProblemError } from "./errors.js";
import type { Problem } from "./types.js";
import { toJSON } from "./values.js";
import { type Failure, type Fields, type Request, type Success, failureOfProblem, withLists } from "./wire.js";

/** A read in the wire format. */
export interface EncodedRead {
  route: string;
  params: Fields;
}

interface SingleResponse {
  status: number;
  body: Fields;
}

type Result = { ok: true; body: Fields } | { ok: false; error: ProblemError };

interface Entry {
  readonly read: EncodedRead;
  /** How the read is made to see the client's last write, if its own parameters do not ensure that. */
  waitsWith?: "min_index" | "linearizable";
  /** The latest result, which a retry may replace. */
  result?: Result;
}

const malformed: Failure = { reason: "the response does not have a result for each read", transient: false, uncertain: false };

/** The reads of one POST /multi. Each attempt sends only those that may still succeed. */
export class MultiRead {
  /** The index of the client's last write, or a lower one if the responses show that the cluster has lost that write. */
  reachableIndex = 0;
  readonly #entries: Entry[];
  #pending: Entry[];
  #lastWrite = 0;

  constructor(reads: EncodedRead[]) {
    this.#entries = reads.map((read) => ({ read }));
    this.#pending = this.#entries;
  }

  /** Returns the request for all reads. They include the write at index lastWrite, unless they have min_index: 0. */
  firstRequest(lastWrite: number): Request {
    this.#lastWrite = lastWrite;
    this.reachableIndex = lastWrite;
    for (const entry of this.#entries) {
      const given = entry.read.params.min_index as number | undefined;
      if (given !== 0 && lastWrite > (given ?? 0)) entry.waitsWith = "min_index";
    }
    return this.#request();
  }

  /** Returns the request for the reads that are still pending. */
  requestAfter(): Request {
    return this.#request();
  }

  /** Records the results in a response. If any read is worth another attempt, it returns the failure that asks for the longest delay. */
  failureIn(success: Success): Failure | undefined {
    const responses = success.body.responses as SingleResponse[] | undefined;
    if (responses?.length !== this.#pending.length) return malformed;

    const failures = this.#pending.map((entry, position) => this.#record(entry, responses[position]!));
    this.#pending = this.#pending.filter((_, position) => failures[position] !== undefined);

    const retryable = failures.filter((failure) => failure !== undefined);
    return retryable.sort((a, b) => (b.retryAfterMs ?? 0) - (a.retryAfterMs ?? 0))[0];
  }

  /** Reports whether every read has a result, even if it is a transient error. */
  hasResults(): boolean {
    return this.#entries.every((entry) => entry.result !== undefined);
  }

  /** Returns each read's latest result. */
  results(): Result[] {
    return this.#entries.map((entry) => entry.result!);
  }

  // The index goes in the body, because a browser repeats the CORS preflight for every new URL.
  #request(): Request {
    const requests = this.#pending.map(({ read, waitsWith }): EncodedRead => {
      const params = { ...read.params };
      if (waitsWith === "min_index") params.min_index = this.#lastWrite;
      if (waitsWith === "linearizable") params.consistency = "linearizable";
      if (params.min_index === 0) delete params.min_index;
      return { route: read.route, params };
    });
    return { method: "POST", path: "/multi", query: [], body: toJSON({ requests }, "multi") };
  }

  /** Stores a read's result, and returns its failure if another attempt may succeed. */
  #record(entry: Entry, { status, body }: SingleResponse): Failure | undefined {
    if (status === 200) {
      entry.result = { ok: true, body: withLists(body) };
      if (entry.waitsWith === "linearizable") this.reachableIndex = Math.min(this.reachableIndex, body.applied_index as number);
      return undefined;
    }

    const problem = { ...body, status } as Problem;
    entry.result = { ok: false, error: new ProblemError(problem) };

    // A restored or recreated cluster may never reach the index of the last write.
    if (entry.waitsWith === "min_index") {
      if (problem.code === "index_timeout") entry.waitsWith = "linearizable";
      if (problem.code === "history_changed") this.reachableIndex = 0;
    }

    const failure = failureOfProblem(problem);
    const mayNeedNewToken = status === 401;
    return failure.transient || mayNeedNewToken ? failure : undefined;
  }
}
