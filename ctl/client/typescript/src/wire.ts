// Encodes requests and classifies the outcome of each attempt.

import { InvalidError } from "./errors.js";
import { converters } from "./strings.js";
import * as tables from "./tables.js";
import type { Problem } from "./types.js";
import { checkedFilter, fromJSON, isIterable, toId, toText } from "./values.js";

export type Fields = Record<string, unknown>;
export type Query = [name: string, value: string][];
export type Table = Readonly<Record<string, string>>;

export interface Request {
  method: string;
  path: string;
  query: Query;
  body?: string;
  headers?: Record<string, string>;
  writes?: boolean;
  /** Error codes that mean the work is already done, perhaps by an attempt whose response was lost. */
  settledBy?: string[];
  /** False if a write must not be retried once it may have been applied. */
  repeatable?: boolean;
}

/** A successful response from a member. */
export interface Success {
  index: number;
  body: Fields;
  /** The body before parsing, which rounds fractions. */
  text: string;
}

/** A line that POST /ingest has rejected. Lines count from 1. */
export interface LineRefusal {
  line: number;
  code: string;
  detail: string;
}

/** A failed attempt. */
export interface Failure {
  reason: string;
  /** A later attempt may succeed. */
  transient: boolean;
  /** If the request was a write, it may have been applied. */
  uncertain: boolean;
  problem?: Problem;
  retryAfterMs?: number;
  timedOut?: boolean;
}

// Always ask for a quorum: if the cluster defaults to ack=leader, responses do not list rejected records.
export const quorum: Query[number] = ["ack", "quorum"];
export const nested: Query[number] = ["attrs", "nested"];

export const ndjson = "application/x-ndjson";

// These parameters contain an id or a list of ids.
const idParameters = ["exclude", "item", "like", "user"];
const attributeLists = ["bounds", "facets", "fields", "highlight", "snippet"];

function escape(text: string, name: string): string {
  try {
    return encodeURIComponent(text);
  } catch {
    throw new InvalidError(`${name}: ${JSON.stringify(text.slice(0, 80))} contains an unpaired surrogate`);
  }
}

/** Returns the path and the query of a request. */
export function targetOf({ path, query }: Request): string {
  const pairs = query.map(([name, value]) => `${escape(name, name)}=${escape(value, name)}`);
  return pairs.length === 0 ? path : `${path}?${pairs.join("&")}`;
}

/** Escapes an id as a single path segment. */
export function segment(value: unknown, name: string): string {
  const text = toId(value, name);
  if (text === "." || text === "..") throw new InvalidError(`${name}: fetch cannot request the id "${text}", because it treats it as a relative path`);
  return escape(text, name);
}

/** Splits parameters between the query string and the body. Unknown names are sent too, since a newer server may accept them. */
export function encodeParameters(table: Table, parameters: object, otherwise = "text"): { query: Query; body: Fields } {
  const query: Query = [];
  const body: Fields = {};
  for (const [name, value] of Object.entries(parameters) as [string, unknown][]) {
    if (value === undefined || value === null || (name === "next" && value === "")) continue;

    const encoding = table[name] ?? otherwise;
    switch (encoding) {
      case "json":
        body[name] = value;
        break;
      case "integer":
      case "number":
      case "numbers":
      case "boolean":
        body[name] = converters[encoding](value);
        break;
      case "string":
        body[name] = textOf(name, value);
        break;
      case "strings":
        body[name] = textsOf(name, value);
        break;
      case "repeated":
        for (const text of textsOf(name, value)) query.push([name, text]);
        break;
      case "commas":
        query.push(...joined(table, name, textsOf(name, value)));
        break;
      default:
        query.push([name, textOf(name, value)]);
    }
  }
  return { query, body };
}

function textOf(name: string, value: unknown): string {
  if (name === "near" && typeof value !== "string") throw new InvalidError('near: expected a string such as "52.52,13.40", with the latitude first');
  if (name === "filter" || name === "boost") return checkedFilter(value, name);
  return idParameters.includes(name) ? toId(value, name) : toText(value, name);
}

/** Converts a list's elements to strings. A scalar is treated as a one-element list. */
function textsOf(name: string, value: unknown): string[] {
  // Treated as a single id, a comma-separated string would silently exclude nothing.
  if (name === "exclude" && typeof value === "string" && value.includes(",")) {
    throw new InvalidError(`exclude: ${JSON.stringify(value.slice(0, 40))} has a comma; pass a list of ids, even for a single id that contains a comma`);
  }

  // Only an array can hold a name with a comma.
  if (attributeLists.includes(name) && typeof value === "string") return value.split(",").map((entry) => entry.trim());
  return Array.from(isIterable(value) ? value : [value], (element) => textOf(name, element));
}

/** Quotes a name that contains a comma, unless the caller has done so. */
function attribute(name: string): string {
  return name.includes(",") && !name.startsWith('"') ? JSON.stringify(name) : name;
}

function joined(table: Table, name: string, texts: string[]): Query {
  if (texts.length === 0 && idParameters.includes(name)) return [];
  if (name === "fields") return [[name, texts.map(attribute).join(",")]];

  // The server splits the list on commas and trims each element.
  const unsafe = texts.find((text) => text.includes(",") || text !== text.trim());
  if (unsafe === undefined) return [[name, texts.join(",")]];
  if (`${name}_ids` in table) return [[`${name}_ids`, JSON.stringify(texts)]];

  const hint = name === "exclude" ? '; use a filter such as -id:"a,b"' : "";
  throw new InvalidError(`${name}: ${JSON.stringify(unsafe)} has a comma or a leading or trailing space${hint}`);
}

/** Returns undefined unless the text is a JSON object. */
export function parseObject(text: string): Fields | undefined {
  try {
    const value = fromJSON(text);
    return typeof value === "object" && value !== null && !Array.isArray(value) ? (value as Fields) : undefined;
  } catch {
    return undefined;
  }
}

/** Replaces the null lists in a response body with empty ones, and returns the body. */
export function withLists(body: Fields): Fields {
  for (const name of tables.pageLists) {
    if (body[name] === null) body[name] = [];
  }
  return body;
}

export function isAccepted(response: Response): boolean {
  return response.ok && response.headers.has("Tidal-Member");
}

/**
 * Returns the log index in a member's results or acknowledgement, or undefined for any other JSON.
 *
 * Browsers hide the Tidal-* headers if a proxy handles CORS and does not expose them. Only the body then identifies a member.
 */
function indexInBody(body: Fields): number | undefined {
  if ("results" in body && typeof body.applied_index === "number") return body.applied_index;
  if (Array.isArray(body.responses)) return 0; // Each response of POST /multi has its own index.

  const isAcknowledgement = body.ack === "quorum" && typeof body.accepted === "number";
  return isAcknowledgement && typeof body.index === "number" ? body.index : undefined;
}

export function outcomeOf(response: Response, text: string, settledBy: string[] = []): Success | Failure {
  const { status, headers } = response;
  if (isAccepted(response) && headers.get("Content-Type")?.startsWith(ndjson)) return outcomeOfIngest(text);

  const body = status === 204 ? {} : parseObject(text);
  const isSettled = headers.has("Tidal-Member") && settledBy.includes(body?.code as string);
  if (body && (isAccepted(response) || isSettled)) return { index: wholeNumber(headers.get("Tidal-Index")), body, text };

  const index = response.ok && body ? indexInBody(body) : undefined;
  if (body && index !== undefined) return { index, body, text };

  const retryAfterMs = 1000 * wholeNumber(headers.get("Retry-After"));
  const isProblem = headers.get("Content-Type")?.startsWith("application/problem+json") && typeof body?.code === "string";
  if (isProblem) return failureOfProblem({ ...body, status } as Problem, retryAfterMs);

  if (status === 400 && text.includes("HTTPS") && response.url.startsWith("http:")) {
    return { reason: "this port expects TLS; use https://", transient: false, uncertain: false };
  }
  // A proxy may have forwarded the request before failing. Its error page could echo headers, so keep it out of the message.
  const reason = `the response is not from a member of the cluster: HTTP ${status}`;
  return { reason, transient: isBusy(status) || status === 408, uncertain: true, retryAfterMs };
}

/** Combines the acknowledgements of POST /ingest. The body of the result lists the refused lines under `refused`. */
function outcomeOfIngest(text: string): Success | Failure {
  let index = 0;
  const refused: LineRefusal[] = [];
  for (const line of text.split("\n").map(parseObject)) {
    if (!line) break;
    if (line.done) return { index, body: { refused }, text };
    if (line.problem) {
      const failure = failureOfProblem(line.problem as Problem);
      return { ...failure, uncertain: failure.uncertain || line.acked !== 0 };
    }

    index = line.index as number;
    refused.push(...((line.refused ?? []) as LineRefusal[]));
  }
  return { reason: "the acknowledgement stream ended early", transient: true, uncertain: true };
}

export function failureOfProblem(problem: Problem, retryAfterMs = 0): Failure {
  return {
    reason: problem.code,
    transient: problem.retryable || problem.status === 421 || isBusy(problem.status),
    uncertain: problem.effect !== "none",
    problem,
    retryAfterMs: problem.retry_after_ms || retryAfterMs,
  };
}

function isBusy(status: number): boolean {
  return status === 429 || status >= 500;
}

function wholeNumber(text: string | null): number {
  return text !== null && /^\d+$/.test(text) ? Number(text) : 0;
}

export const timedOut: Failure = { reason: "no response in time", transient: true, uncertain: true, timedOut: true };

/** The details that Node.js attaches to a fetch error. */
interface Cause {
  code?: unknown;
  syscall?: string;
  errors?: Cause[];
}

/** Classifies a fetch error. Browsers hide the cause, so in a browser any failed write may have been sent. */
export function failureOfError(error: unknown): Failure {
  const cause = (error as { cause?: Cause } | null)?.cause ?? {};
  const code = typeof cause.code === "string" ? cause.code : "";
  if (/CERT|UNABLE_TO_VERIFY/.test(code) && !code.includes("ALERT")) {
    const reason = `its certificate is not trusted (${code}); set NODE_EXTRA_CA_CERTS to the cluster's CA certificate file`;
    return { reason, transient: false, uncertain: false };
  }
  if (code === "ERR_SSL_WRONG_VERSION_NUMBER" || code === "ERR_SSL_PACKET_LENGTH_TOO_LONG") {
    return { reason: "this port does not use TLS; use http://", transient: false, uncertain: false };
  }

  // A hostname with several addresses produces one error per address.
  const neverConnected = (cause.errors ?? [cause]).every(({ syscall }) => syscall === "connect" || syscall === "getaddrinfo");
  const unsent = neverConnected || code === "UND_ERR_CONNECT_TIMEOUT";
  return { reason: code || "the connection failed, or a browser has blocked it", transient: true, uncertain: !unsent };
}
