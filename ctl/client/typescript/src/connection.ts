// Sends requests to the members of a cluster, with retries and failover.

import { InvalidError, ProblemError } from "./errors.js";
import type { MultiRead } from "./multiread.js";
import { Pacer } from "./pacer.js";
import { Preference } from "./preference.js";
import { Retries, errorOf, leastRetryMs } from "./retry.js";
import { allowsNoStore, cacheOptions, isRenderingSignal } from "./runtime.js";
import { asInteger, asNumber } from "./strings.js";
import { Watchdog, sleep } from "./timers.js";
import { byteLength, toJSON } from "./values.js";
import { type Failure, type Request, type Success, type Table, encodeParameters, failureOfError, outcomeOf, targetOf, timedOut, withLists } from "./wire.js";

export interface ConnectionOptions {
  /** The members' URLs, as an array or a comma-separated string. */
  endpoints: string | readonly string[];
  /** How long to keep retrying each request, in milliseconds. Defaults to 30,000. */
  timeoutMs?: number | undefined;
  /** Replaces the global fetch, for example to add a client certificate or tracing. */
  fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined;
}

export interface CallOptions {
  /** Cancels the call. Use AbortSignal.timeout to set a deadline for the whole call. */
  signal?: AbortSignal | undefined;
}

/** Supplies the API key or token for each request. */
export interface Credentials {
  current(): string | undefined | Promise<string>;
  /** Called when a member rejects a secret. Reports whether `current` may now return a fresh one. */
  expire?(secret: string | undefined): boolean;
}

/** Changes a request between attempts. */
interface Reviser {
  /** Returns a failure if a part of a successful response is worth another attempt. */
  failureIn?(success: Success): Failure | undefined;
  /** Returns the request to send after a failure, or undefined to repeat the last one. */
  requestAfter(failure: Failure): Request | undefined;
}

export const maxBodyBytes = 1 << 20;

// Idempotency keys are only guaranteed to be kept this long, so a later retry could be applied twice.
const keyLifetimeMs = 12 * 3600 * 1000;

function checkedEndpoint(text: string): string {
  // Do not echo the value in these errors: it could be a misplaced API key, or contain a password.
  const page = typeof location === "undefined" || !text.startsWith("/") ? undefined : location.href;
  let url: URL | undefined;
  try {
    url = new URL(text, page);
  } catch {
    url = undefined;
  }
  if (!url || !["http:", "https:"].includes(url.protocol)) throw new InvalidError("endpoints: expected URLs such as http://127.0.0.1:9501");
  if (url.username || url.password || url.search || url.hash) {
    throw new InvalidError(`endpoints: the URL of ${url.host} has credentials, a query or a fragment`);
  }
  return url.origin + url.pathname.replace(/\/+$/, "");
}

/** A cluster's endpoints and the index of this client's last write. */
export class Connection {
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
  readonly preference: Preference;
  /** The index that reads must include. */
  #lastWrite = 0;
  readonly #fetch: ConnectionOptions["fetch"];
  readonly #credentials: Credentials;
  readonly #keepalive: boolean;
  readonly #pacer = new Pacer();
  readonly #allowsNoStore = allowsNoStore();

  /** With keepalive, a browser completes a write after the visitor has left the page. */
  constructor(options: ConnectionOptions, credentials: Credentials, keepalive: boolean) {
    const texts = typeof options.endpoints === "string" ? options.endpoints.split(",") : (options.endpoints ?? []);
    this.endpoints = texts.map((text) => checkedEndpoint(text.trim()));
    if (this.endpoints.length === 0) throw new InvalidError("endpoints: is empty; specify at least one, such as http://127.0.0.1:9501");

    this.timeoutMs = asNumber(options.timeoutMs ?? 30_000);
    if (!(this.timeoutMs > 0 && this.timeoutMs <= keyLifetimeMs)) {
      throw new InvalidError(`timeoutMs: ${this.timeoutMs} must be greater than 0 and at most ${keyLifetimeMs}`);
    }

    this.preference = new Preference(this.endpoints.length);
    this.#fetch = options.fetch;
    this.#credentials = credentials;
    this.#keepalive = keepalive;
  }

  async write(request: Request, signal: AbortSignal | undefined): Promise<Success> {
    const size = byteLength(request.body ?? "");
    if (size > maxBodyBytes) throw new InvalidError(`the request has ${size} bytes, limit ${maxBodyBytes}`);

    const { success } = await this.#send({ ...request, writes: true }, signal);
    this.#lastWrite = Math.max(this.#lastWrite, success.index);
    return success;
  }

  /** Performs a read that sees this client's earlier writes, and returns the response body. */
  async read<T>(method: "GET" | "POST", path: string, table: Table, parameters: object, signal: AbortSignal | undefined): Promise<T> {
    const request = (consistency: object): Request => {
      const { query, body } = encodeParameters(table, { ...parameters, ...consistency }, method === "GET" ? "text" : "json");
      return method === "GET" ? { method, path, query } : { method, path, query, body: toJSON(body, "search") };
    };

    const given = asInteger((parameters as { min_index?: number | null }).min_index);
    const own = this.#lastWrite;
    if (given === 0 || own <= (given ?? 0)) {
      const { success } = await this.#requiring(given, this.#send(request({ min_index: given || undefined }), signal));
      return withLists(success.body) as T;
    }

    // A restored or recreated cluster may never reach the index of the last write. Fall back to a linearizable read, which also sees every
    // acknowledged write and reports the cluster's current index.
    const fallback = request({ consistency: "linearizable" });
    const reviser: Reviser = { requestAfter: (failure) => (failure.reason === "index_timeout" ? fallback : undefined) };
    const { sent, success } = await this.#requiring(own, this.#send(request({ min_index: own }), signal, reviser));
    if (sent === fallback && success.index < own && this.#lastWrite === own) this.#lastWrite = success.index;
    return withLists(success.body) as T;
  }

  /**
   * Performs several reads in one request, which see this client's earlier writes. The reads that fail transiently are sent again.
   *
   * It throws only if the call was aborted, or if no member has responded to the individual reads.
   */
  async readMulti(reads: MultiRead, signal: AbortSignal | undefined): Promise<void> {
    const own = this.#lastWrite;
    try {
      await this.#send(reads.firstRequest(own), signal, reads);
    } catch (error) {
      if (signal?.aborted || !reads.hasResults()) throw error;
    }

    if (this.#lastWrite === own) this.#lastWrite = reads.reachableIndex;
  }

  /** Performs a read with exactly the request's parameters, and returns the response body without parsing it. */
  async readText(request: Request, signal: AbortSignal | undefined): Promise<string> {
    const { success } = await this.#send(request, signal);
    return success.text;
  }

  /** Awaits a read whose min_index is index. If that is the last write and it was lost, later reads no longer require it. */
  async #requiring<T>(index: unknown, read: Promise<T>): Promise<T> {
    try {
      return await read;
    } catch (error) {
      const isLost = error instanceof ProblemError && error.code === "history_changed";
      if (isLost && this.#lastWrite === index) this.#lastWrite = 0;
      throw error;
    }
  }

  /** Tries each endpoint in turn. The reviser can change the request after a failure. */
  async #send(request: Request, signal: AbortSignal | undefined, reviser?: Reviser): Promise<{ sent: Request; success: Success }> {
    if (!this.#fetch && typeof fetch === "undefined") throw new InvalidError("fetch: this runtime has no global fetch; pass one as an option");

    // Time in the queue says nothing about a member, so the clocks start afterwards.
    await this.#pacer.enter(signal);
    const deadline = performance.now() + this.timeoutMs;
    const retries = new Retries(this.endpoints.length, request.writes ?? false);
    let position = this.preference.position;
    let renewed = false;
    try {
      for (;;) {
        const secret = await this.#secret(signal);
        const endpoint = this.endpoints[position]!;
        const began = performance.now();
        const remaining = Math.max(deadline - began, Math.min(leastRetryMs, this.timeoutMs));
        const response = await this.#attempt(endpoint, request, secret, Math.min(retries.attemptTimeoutMs, remaining), signal);
        const partialFailure = "body" in response ? reviser?.failureIn?.(response) : undefined;
        const outcome = partialFailure ?? response;
        if ("body" in outcome) {
          this.preference.set(position);
          return { sent: request, success: outcome };
        }

        retries.record(outcome);
        if (signal?.aborted) this.preference.abandoned(position, began);
        signal?.throwIfAborted();
        if (outcome.uncertain && request.repeatable === false) throw errorOf(new Map([[endpoint, outcome]]));

        request = reviser?.requestAfter(outcome) ?? request;
        if (outcome.problem?.status === 401 && !renewed && this.#credentials.expire?.(secret)) {
          renewed = true;
          continue;
        }
        if (retries.movesOn(outcome)) {
          position = (position + 1) % this.endpoints.length;
          this.preference.set(position); // This carries over to the next request, even if this one gives up.
        }

        const pause = retries.pauseAfter(endpoint, outcome, deadline - performance.now());
        if (pause > 0) await sleep(pause, signal);
      }
    } catch (error) {
      throw retries.final(error);
    } finally {
      this.#pacer.leave();
    }
  }

  async #secret(signal: AbortSignal | undefined): Promise<string | undefined> {
    signal?.throwIfAborted();
    const secret = await this.#credentials.current();
    signal?.throwIfAborted();
    return secret;
  }

  async #attempt(endpoint: string, request: Request, secret: string | undefined, ms: number, signal: AbortSignal | undefined): Promise<Success | Failure> {
    const url = endpoint + targetOf(request);
    const watchdog = new Watchdog(signal);
    watchdog.start(ms);
    try {
      const response = await this.#open(url, request, secret, watchdog.signal);
      return outcomeOf(response, await response.text(), request.settledBy);
    } catch (error) {
      if (isRenderingSignal(error)) throw error;
      return watchdog.expired ? timedOut : failureOfError(error);
    } finally {
      watchdog.release();
    }
  }

  /** Opens a stream without retrying. */
  async stream(url: string, request: Request, signal: AbortSignal): Promise<Response> {
    return this.#open(url, request, await this.#credentials.current(), signal);
  }

  #open(url: string, request: Request, secret: string | undefined, signal: AbortSignal): Promise<Response> {
    const headers = { ...request.headers };
    if (secret) headers.Authorization = `Bearer ${secret}`;
    if (request.body !== undefined) headers["Content-Type"] ??= "application/json";

    const send = this.#fetch ?? fetch;
    const writes = request.writes === true;
    const keepalive = this.#keepalive && writes;
    const caching = this.#allowsNoStore ? cacheOptions(writes) : {};
    // Members never redirect, and another server that does so must not get the request.
    return send(url, { method: request.method, headers, body: request.body ?? null, signal, keepalive, redirect: "manual", ...caching });
  }
}
