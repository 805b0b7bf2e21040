// Runs several searches and feeds with POST /multi.

import type { Connection } from "./connection.js";
import { InvalidError, type ProblemError } from "./errors.js";
import { type EncodedRead, MultiRead } from "./multiread.js";
import { checkOptions, plain } from "./options.js";
import * as tables from "./tables.js";
import type { Attrs, FeedAnswer, FeedParams, SearchAnswer, SearchParams } from "./types.js";
import { toId } from "./values.js";
import { type Table, encodeParameters } from "./wire.js";

/** A search in a call of multi. */
export interface SearchRead {
  route: "search";
  params?: Omit<SearchParams, "region"> & { q?: string | undefined; collection?: string };
}

/** A feed in a call of multi. */
export interface FeedRead {
  route: "feed";
  params?: Omit<FeedParams, "region"> & { collection?: string };
}

/** A search or a feed in a call of multi. */
export type Read = SearchRead | FeedRead;

/** The outcome of one read in a call of multi: its response, or the error with which a member rejected it. */
export type ReadResult<Body> = { ok: true; body: Body } | { ok: false; error: ProblemError };

/** The attribute type is only known for the collection that multi was called on. */
type AttrsOf<R, T> = R extends { params: { collection: string } } ? Attrs : T;

type BodyOf<R, T> = R extends { route: "search" } ? SearchAnswer<AttrsOf<R, T>> : FeedAnswer<AttrsOf<R, T>>;

/** The results of the reads R, in the same order. */
export type ReadResults<R extends readonly Read[], T = Attrs> = { -readonly [Position in keyof R]: ReadResult<BodyOf<R[Position], T>> };

// The maximum number of reads in one request.
const mostReads = 32;

// In JSON, a feed's parameters have the same types as a search's.
const feedTable: Table = { ...tables.search, like: "strings", seen: "string" };

/** Runs reads, in one request for every 32 of them. A read that names no collection uses the given one. */
export async function multi<R extends readonly Read[], T>(
  connection: Connection,
  reads: R,
  collection: string,
  signal: AbortSignal | undefined,
): Promise<ReadResults<R, T>> {
  const isList: boolean = Array.isArray(reads);
  if (!isList) throw new InvalidError("reads: expected an array");

  const encoded = reads.map((read, position) => encodeAt(position, read, collection));
  const requests: MultiRead[] = [];
  for (let start = 0; start < encoded.length; start += mostReads) {
    requests.push(new MultiRead(encoded.slice(start, start + mostReads)));
  }

  await Promise.all(requests.map((request) => connection.readMulti(request, signal)));
  return requests.flatMap((request) => request.results()) as ReadResults<R, T>;
}

function encodeAt(position: number, read: Read, collection: string): EncodedRead {
  try {
    return encode(read, collection);
  } catch (error) {
    if (error instanceof InvalidError) throw new InvalidError(`reads[${position}]: ${error.message}`);
    throw error;
  }
}

function encode(read: Read, defaultCollection: string): EncodedRead {
  checkOptions(read, ["route", "params"]);
  const route: unknown = read.route;
  if (route !== "search" && route !== "feed") throw new InvalidError(`route: expected "search" or "feed", got ${JSON.stringify(route)}`);

  // An explicit undefined is rejected, so that an unset variable cannot select another collection.
  const given = plain(read.params ?? {}, "params");
  const collection = "collection" in given ? toId(given.collection, "collection") : defaultCollection;

  const { query, body } = encodeParameters(route === "search" ? tables.search : feedTable, { ...given, collection }, "json");
  if (query[0]) throw new InvalidError(`${query[0][0]}: is not supported in multi, because one member serves all the reads`);
  return { route, params: body };
}
