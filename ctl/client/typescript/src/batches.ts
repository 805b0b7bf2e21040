// Splits records into batches and combines the results.

import { type Connection, maxBodyBytes } from "./connection.js";
import { InvalidError, ProblemError, type Refusal, RefusedError, type Written, withProgress } from "./errors.js";
import { byteLength, hasToJSON, isIterable, toId, toJSON } from "./values.js";
import type { Fields, Query } from "./wire.js";

export type Records<T> = Iterable<T> | AsyncIterable<T>;

/** A record type and the route that accepts it. */
export interface Kind {
  /** The name of the argument, for errors. */
  name: string;
  path: string;
  query: Query;
  /** The maximum number of records per request. */
  most: number;
  /** Converts a record to the wire format. */
  shape(record: unknown): unknown;
  /** Wraps a JSON array in a request body. By default, the array itself is the body. */
  wrap?(array: string): string;
  /** Whether to drop duplicate records, which count only once and are not allowed within a request. */
  distinct?: boolean;
}

/** Returns a record's fields as JSON.stringify sees them, so that an ORM's row gives its columns and not its internals. */
export function fieldsOf(record: unknown): Fields {
  const given = checkedObject(record);
  const fields = hasToJSON(given) ? checkedObject(given.toJSON()) : given;

  // Spreading a Sequelize or Mongoose row drops toJSON, and exposes the columns that it hides.
  const hasInternals = ("dataValues" in fields && "_previousDataValues" in fields) || ("_doc" in fields && "$__" in fields);
  if (hasInternals) throw new InvalidError("contains the internals of an ORM's row; spread row.toJSON() instead of the row");
  return fields;
}

function checkedObject(record: unknown): Fields {
  if (typeof record !== "object" || record === null || isIterable(record)) {
    throw new InvalidError(`expected an object, got ${record === null ? "null" : isIterable(record) ? "a list" : typeof record}`);
  }
  return record as Fields;
}

/** Returns a signal, an embedding or a hide with its collection. */
export function inCollection(record: unknown, collection: string): Fields {
  const fields = fieldsOf(record);
  if ((fields.collection ?? collection) !== collection) {
    throw new InvalidError(`specifies the collection ${toJSON(fields.collection, "collection")}, but is being written to "${collection}"`);
  }

  // A member cannot see that a number was rounded.
  if (typeof fields.item === "number") toId(fields.item, "item");
  if (typeof fields.user === "number") toId(fields.user, "user");
  if (typeof fields.key === "number") toId(fields.key, "key");

  const complete: Fields = { collection, ...fields };
  complete.collection = collection; // The record may have had null there.
  return complete;
}

function isStream(records: unknown): records is AsyncIterable<unknown> {
  return typeof records === "object" && records !== null && Symbol.asyncIterator in records;
}

/** Throws an InvalidError unless iterating over records yields records. */
export function checkIterable(kind: Kind, records: unknown): void {
  if (!isStream(records) && !isIterable(records)) throw new InvalidError(`${kind.name}: expected an array or another iterable, got a single ${typeof records}`);
}

/**
 * Writes records, and holds only one batch at a time.
 *
 * Batching is deterministic, and each batch's idempotency key is derived from the call's key. Retrying the whole call therefore skips the
 * batches that were already applied.
 */
export async function writeAll(connection: Connection, kind: Kind, records: Records<unknown>, key: string | undefined, signal: AbortSignal | undefined): Promise<Written> {
  checkIterable(kind, records);

  const write = new BatchedWrite(connection, kind, key, signal);
  try {
    // `for await` would also loop over an array, but takes much longer for each record.
    if (isStream(records)) {
      for await (const record of records) {
        const sending = write.add(record);
        if (sending) await sending;
      }
    } else {
      for (const record of records) {
        const sending = write.add(record);
        if (sending) await sending;
      }
    }
    return await write.finish();
  } catch (error) {
    throw withProgress(error, write.written, write.refused, key);
  }
}

/** A record in the wire format. `position` and `record` identify it in errors. */
export interface Entry {
  position: number;
  record: unknown;
  json: string;
}

export class BatchedWrite {
  written: Written = { index: 0, accepted: 0 };
  readonly refused: Refusal[] = [];
  private readonly room: number;
  private batch: Entry[] = [];
  private size = 0;
  private records = 0;
  private batches = 0;

  constructor(
    private readonly connection: Connection,
    private readonly kind: Kind,
    private readonly key: string | undefined,
    private readonly signal: AbortSignal | undefined,
  ) {
    this.room = maxBodyBytes - byteLength(this.bodyOf([]));
  }

  /** Adds a record. If the batch was full, starts sending it and returns a promise that the caller must await. */
  add(record: unknown): Promise<void> | undefined {
    const position = this.records;
    const { json, size } = this.encode(record, position);
    return this.addEncoded({ position, record, json }, size);
  }

  /** Like add, for a record that is in the wire format already and has size bytes. */
  addEncoded(entry: Entry, size: number): Promise<void> | undefined {
    this.records++;
    if (this.kind.distinct && this.batch.some(({ json }) => json === entry.json)) return undefined;

    const full = this.batch.length === this.kind.most || this.size + size > this.room;
    const sending = full ? this.send() : undefined;
    this.batch.push(entry);
    this.size += size + 1;
    return sending;
  }

  async finish(): Promise<Written> {
    if (this.batch.length > 0) await this.send();

    const [first] = this.refused;
    if (first) {
      throw new RefusedError(`${this.refused.length} of ${this.records} records were refused; record ${first.position}: ${first.code}: ${first.detail}`);
    }
    return this.written;
  }

  private encode(record: unknown, position: number): { json: string; size: number } {
    try {
      const json = toJSON(this.kind.shape(record), "record");
      const size = byteLength(json);
      if (size > this.room) throw new InvalidError(`has ${size} bytes as JSON, but the request size limit is ${maxBodyBytes}`);
      return { json, size };
    } catch (error) {
      throw error instanceof InvalidError ? new InvalidError(`${this.kind.name}[${position}]: ${error.message}`) : error;
    }
  }

  private bodyOf(batch: Entry[]): string {
    const array = `[${batch.map((entry) => entry.json).join(",")}]`;
    return this.kind.wrap?.(array) ?? array;
  }

  /** Sends the current batch. A new batch is started synchronously, before the first await. */
  private async send(): Promise<void> {
    const batch = this.batch;
    const suffix = this.batches === 0 ? "" : `#batch-${this.batches}`;
    this.batch = [];
    this.size = 0;
    this.batches++;

    const headers: Record<string, string> = this.key === undefined ? {} : { "Idempotency-Key": this.key + suffix };
    const request = { method: "POST", path: this.kind.path, query: this.kind.query, body: this.bodyOf(batch), headers };
    const { index, body } = await this.connection.write(request, this.signal).catch((error: unknown) => {
      throw error instanceof ProblemError ? renumbered(error, batch) : error;
    });

    const refused = (body.refused ?? []) as { record: number; code: string; detail: string }[];
    for (const { record: i, code, detail } of refused) {
      const { position, record } = batch[i]!;
      this.refused.push({ position, record, code, detail });
    }
    this.written = { index: Math.max(this.written.index, index), accepted: this.written.accepted + batch.length - refused.length };
  }
}

/** Rewrites the invalid record's position in error to be relative to the whole call rather than to its batch. */
function renumbered(error: ProblemError, batch: Entry[]): ProblemError {
  const { field, detail, status } = error.problem;
  if (field === undefined || !/^\[\d+\]/.test(field)) {
    const blamesRecord = [400, 413].includes(status) && batch.length > 1;
    if (!blamesRecord) return error;

    const range = `the request contained records ${batch[0]!.position} to ${batch.at(-1)!.position}`;
    return new ProblemError({ ...error.problem, detail: `${detail}; ${range}` });
  }

  const inCall = field.replace(/^\[(\d+)\]/, (_, i: string) => `[${batch[Number(i)]?.position ?? i}]`);
  return new ProblemError({ ...error.problem, field: inCall, detail: detail.replace(field, () => inCall) });
}
