// Syncs a collection with a complete catalogue.

import { BatchedWrite, type Entry, type Kind, type Records, checkIterable } from "./batches.js";
import type { CallOptions, Connection } from "./connection.js";
import { checkSurrogates, digestOf, parseExactly } from "./digest.js";
import { InvalidError, ProblemError, TooManyMissingError, type Written, withProgress } from "./errors.js";
import { signalOf } from "./options.js";
import { asNumber } from "./strings.js";
import type { Problem } from "./types.js";
import { attrsToJSON, byteLength } from "./values.js";
import { type LineRefusal, type Query, ndjson, quorum } from "./wire.js";

export interface ReplaceOptions extends CallOptions {
  /** The largest share of the collection's items that may be withdrawn, from 0 (none) to 1 (all). Defaults to 0.1. */
  maxMissing?: number | undefined;
}

/** The result of replaceAll. `accepted` is the sum of `created`, `updated` and `withdrawn`. */
export interface Replaced extends Written {
  /** The number of items that the collection lacked, including withdrawn items that have returned. */
  readonly created: number;
  readonly updated: number;
  readonly unchanged: number;
  readonly withdrawn: number;
}

const defaultMaxMissing = 0.1;
const maxItemBytes = 64 << 10;
const itemsPerPage = 1000;

// This keeps a request below the size limit, even with the longest ids.
const withdrawalsPerRequest = 250;

interface StoredItem {
  id: string;
  attrs: unknown;
}

/** One call of replaceAll. It keeps the attributes of changed items only. */
export class Replacement {
  private readonly signal: AbortSignal | undefined;
  private readonly maxMissing: number;

  /** The digests of the stored items that the catalogue has not had so far. */
  private readonly missing = new Map<string, string>();
  /** The positions of the ids that the catalogue has had so far. */
  private readonly positions = new Map<string, number>();
  private readonly changed: Entry[] = [];
  private created = 0;
  private written: Written = { index: 0, accepted: 0 };

  constructor(
    private readonly connection: Connection,
    private readonly collection: string,
    private readonly kind: Kind,
    options: ReplaceOptions,
  ) {
    this.signal = signalOf(options, "maxMissing");
    this.maxMissing = asNumber(options.maxMissing ?? defaultMaxMissing);

    const isShare = typeof this.maxMissing === "number" && this.maxMissing >= 0 && this.maxMissing <= 1;
    if (!isShare) throw new InvalidError(`maxMissing: ${this.maxMissing} is not a fraction from 0 to 1`);
  }

  async run(items: Records<unknown>): Promise<Replaced> {
    checkIterable(this.kind, items);
    await this.list();
    const stored = this.missing.size;

    for await (const item of items) {
      this.signal?.throwIfAborted();
      const position = this.positions.size;
      try {
        await this.compare(position, item);
      } catch (error) {
        throw error instanceof InvalidError ? new InvalidError(`items[${position}]: ${error.message}`) : error;
      }
    }

    const missing = [...this.missing.keys()];
    if (missing.length > 0 && missing.length / stored > this.maxMissing) throw new TooManyMissingError(missing.length, stored, this.maxMissing);

    await this.putChanged();
    try {
      for (let first = 0; first < missing.length; first += withdrawalsPerRequest) {
        await this.withdraw(missing.slice(first, first + withdrawalsPerRequest));
      }
    } catch (error) {
      throw withProgress(error, this.written, [], undefined);
    }

    return {
      ...this.written,
      created: this.created,
      updated: this.changed.length - this.created,
      unchanged: this.positions.size - this.changed.length,
      withdrawn: missing.length,
    };
  }

  /** Lists the collection. A stale read could hide a difference, so it reads linearizably. */
  private async list(): Promise<void> {
    const first: Query = [["collection", this.collection], ["consistency", "linearizable"], ["limit", String(itemsPerPage)]];
    let query = first;
    for (;;) {
      let text: string;
      try {
        text = await this.connection.readText({ method: "GET", path: "/items", query }, this.signal);
      } catch (error) {
        const isUnknown = error instanceof ProblemError && error.code === "unknown_collection";
        if (isUnknown && query === first) return; // The writes report it, as they do for putItems.
        throw error;
      }

      const page = parseExactly(text) as { items: StoredItem[] | null; next?: string };
      const digests = await Promise.all((page.items ?? []).map(async ({ id, attrs }) => [id, await digestOf(attrs)] as const));
      for (const [id, digest] of digests) this.missing.set(id, digest);

      if (!page.next) return;
      query = [...first, ["next", page.next]];
    }
  }

  /** Validates the catalogue's next item, and compares it with the stored item. */
  private async compare(position: number, item: unknown): Promise<void> {
    const { id, attrs } = this.kind.shape(item) as StoredItem;
    const first = this.positions.get(id);
    if (first !== undefined) throw new InvalidError(`id: ${JSON.stringify(id)} is also the id of items[${first}]`);
    this.positions.set(id, position);

    const encoded = attrsToJSON(attrs, "record.attrs");
    const size = byteLength(encoded);
    if (size > maxItemBytes) throw new InvalidError(`its attributes have ${size} bytes as JSON, limit ${maxItemBytes}`);
    const json = `{"id":${JSON.stringify(id)},"collection":${JSON.stringify(this.collection)},"attrs":${encoded}}`;
    checkSurrogates(json);

    const stored = this.missing.get(id);
    this.missing.delete(id);
    if (stored === (await digestOf(parseExactly(encoded)))) return;

    if (stored === undefined) this.created++;
    this.changed.push({ position, record: id, json });
  }

  private async putChanged(): Promise<void> {
    const write = new BatchedWrite(this.connection, this.kind, crypto.randomUUID(), this.signal);
    try {
      for (const entry of this.changed) await write.addEncoded(entry, byteLength(entry.json));
      this.written = await write.finish();
    } catch (error) {
      // Another call finds other differences, so it cannot reuse the idempotency key.
      throw withProgress(error, write.written, write.refused, undefined);
    }
  }

  private async withdraw(ids: string[]): Promise<void> {
    const lines = ids.map((item) => `${JSON.stringify({ kind: "delete", collection: this.collection, item, keep_activity: true })}\n`);

    // A stream accepts no idempotency key, but withdrawing an item twice is harmless.
    const request = { method: "POST", path: "/ingest", query: [quorum], body: lines.join(""), headers: { "Content-Type": ndjson } };
    const { index, body } = await this.connection.write(request, this.signal);
    const refused = body.refused as LineRefusal[];
    this.written = { index: Math.max(this.written.index, index), accepted: this.written.accepted + ids.length - refused.length };

    const [first] = refused;
    if (first) {
      const detail = `item ${JSON.stringify(ids[first.line - 1])} was not withdrawn: ${first.detail}`;
      throw new ProblemError({ code: first.code, detail, status: 400 } as Problem); // A refused line has no status of its own.
    }
  }
}
