import { type Kind, type Records, fieldsOf, inCollection, writeAll } from "./batches.js";
import type { CallOptions, Connection } from "./connection.js";
import { InvalidError, ProblemError, type Written, withProgress } from "./errors.js";
import { forCollection, plain, signalOf } from "./options.js";
import { Ranking, pages } from "./ranking.js";
import { type ReplaceOptions, type Replaced, Replacement } from "./replace.js";
import { convertedSettings } from "./strings.js";
import * as tables from "./tables.js";
import type { Attrs, CollectionAnswer, Embedding, Id, ItemAnswer, ItemList, ListParams, ReadParams, Rule, Schema, Signal, UserHistory, UserParams } from "./types.js";
import { attrsToJSON, checkedFilter, toId, toJSON, toText } from "./values.js";
import { type Fields, type Query, type Request, type Table, nested, quorum, segment } from "./wire.js";

// The error codes for a collection that does not exist.
const missing = ["not_found", "unknown_collection"];

/** An item to write: its attributes plus an id. */
export type Item<T = Attrs> = T & { id: Id };

/** An object that serializes itself, such as a Sequelize row or a Mongoose document. The result of toJSON is what gets written. */
export interface Model {
  toJSON(): object;
}

export interface WriteOptions extends CallOptions {
  /** Lets another call or process safely retry the write within 12 hours. Defaults to a random key. */
  idempotencyKey?: string | undefined;
}

export interface ConditionalOptions extends WriteOptions {
  /** Only write if the item is still at this version. Otherwise the call fails with precondition_failed. */
  ifVersion?: number | undefined;
}

// A member applies these defaults only if both are missing, and refuses either setting without the other.
const defaultSettings = { half_life: "168h", signals: { view: { weight: 1 } } };

// A merge patch keeps the fields that it omits, so replacing a rule has to clear them.
const clearedRule: Record<keyof Rule, null> = { query: null, match: null, filter: null, from: null, until: null, pin: null, hide: null, boost: null };

const mostRecords = 4096;
const mostDeletions = 1000;

// Members accept 256 bytes. The remainder is reserved for the batch number.
const maxKeyBytes = 240;

/** Reports whether fields looks like a query result or an item in the wire format, rather than plain attributes. */
function isResult(fields: Fields): boolean {
  if (typeof fields.attrs !== "object" || fields.attrs === null || Array.isArray(fields.attrs)) return false;
  return "score" in fields || "version" in fields || Object.keys(fields).every((name) => name === "attrs" || name === "collection");
}

function keyOf({ idempotencyKey: key }: WriteOptions): string {
  if (key === undefined) return crypto.randomUUID();

  const isValid = typeof key === "string" && /^[ -~]+$/.test(key) && key === key.trim() && key.length <= maxKeyBytes;
  if (!isValid) {
    throw new InvalidError(`idempotencyKey: ${toJSON(key, "idempotencyKey")} must be 1 to ${maxKeyBytes} printable ASCII characters with no surrounding spaces`);
  }
  return key;
}

/**
 * A handle to a collection whose items have attributes of type T, returned by Client.collection.
 *
 * Writes wait for a quorum and are applied only once, however often the client retries them. Reads see this client's earlier writes
 * (read-your-writes) unless you pass min_index: 0.
 */
export class Collection<T = Attrs> extends Ranking<T> {
  readonly #connection: Connection;

  constructor(connection: Connection, name: string) {
    super(connection, name);
    this.#connection = connection;
  }

  /** Creates the collection unless it already exists. By default, it has one signal type, "view", and a one-week half-life. */
  async create(settings: Schema = {}, options: CallOptions = {}): Promise<void> {
    const query: Query = [quorum, ["conditional", "true"]];
    const { half_life = defaultSettings.half_life, signals = defaultSettings.signals } = settings;
    const body = toJSON(convertedSettings({ ...settings, half_life, signals }), "settings");
    const headers = { "If-None-Match": "*" };
    await this.#connection.write({ method: "PUT", path: this.#settingsPath(), query, body, headers, settledBy: ["precondition_failed"] }, signalOf(options));
  }

  /** Returns the collection's settings. */
  async settings(parameters: ReadParams = {}, options: CallOptions = {}): Promise<CollectionAnswer> {
    return this.#connection.read("GET", this.#settingsPath(), tables.read, plain(parameters, "parameters"), signalOf(options));
  }

  /** Updates the settings given in patch and returns the complete settings. */
  async patchSettings(patch: { [Name in keyof Schema]?: unknown }, options: CallOptions = {}): Promise<CollectionAnswer> {
    const request = { method: "PATCH", path: this.#settingsPath(), query: [], body: toJSON(convertedSettings(patch), "patch") };
    const { body } = await this.#connection.write(request, signalOf(options));
    return body as unknown as CollectionAnswer;
  }

  /** Returns the merchandising rules by name, including those that are not in force. */
  async rules(parameters: ReadParams = {}, options: CallOptions = {}): Promise<Record<string, Rule>> {
    const { search } = await this.settings(parameters, options);
    return search?.rules ?? {};
  }

  /** Creates a merchandising rule or replaces all of its fields. The other rules do not change. */
  async setRule(name: string, rule: Rule, options: CallOptions = {}): Promise<void> {
    const given = Object.entries(plain(rule, "rule")).filter(([, value]) => value !== undefined);
    await this.#patchRule(name, { ...clearedRule, ...Object.fromEntries(given) }, options);
  }

  /** Deletes a merchandising rule, if it exists. */
  async deleteRule(name: string, options: CallOptions = {}): Promise<void> {
    await this.#patchRule(name, null, options);
  }

  async #patchRule(name: string, patch: object | null, options: CallOptions): Promise<void> {
    await this.patchSettings({ search: { rules: { [toId(name, "name")]: patch } } }, options);
  }

  /** Deletes the collection and all its data, if it exists. Requires an API key with the operate role. */
  async drop(options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    const request = { method: "DELETE", path: this.#settingsPath(), query: [] };
    let seen: CollectionAnswer | undefined;
    try {
      seen = await this.#currentSettings(options);
    } catch (error) {
      if (!(error instanceof ProblemError && error.code === "not_allowed")) throw error;
      // A key without the read role cannot learn the version.
      await this.#connection.write({ ...request, settledBy: missing, repeatable: false }, signal);
      return;
    }

    // The condition keeps a retry from deleting a new collection with the same name.
    while (seen) {
      const headers = { "If-Match": `"${seen.version}"` };
      const { body } = await this.#connection.write({ ...request, headers, settledBy: [...missing, "precondition_failed"] }, signal);
      if (body.code !== "precondition_failed") return;

      // A change to the settings also changes the version, but not the id.
      const now = await this.#currentSettings(options);
      if (now?.id !== seen.id) return;
      seen = now;
    }
  }

  /** Returns the latest settings, or undefined if the collection does not exist. */
  async #currentSettings(options: CallOptions): Promise<CollectionAnswer | undefined> {
    try {
      return await this.settings({ consistency: "linearizable", min_index: 0 }, options);
    } catch (error) {
      if (error instanceof ProblemError && missing.includes(error.code)) return undefined;
      throw error;
    }
  }

  /** Creates items or replaces their attributes (upsert), batching automatically. */
  putItems(items: Records<Item<T> | Model>, options: WriteOptions = {}): Promise<Written> {
    return this.#writeAll(this.#items(), items, options);
  }

  /**
   * Syncs the collection with a complete catalogue: writes new and changed items, then withdraws those that the catalogue lacks.
   *
   * A withdrawn item is gone for every reader, but its totals, its embedding and its places in users' histories count again when it
   * returns. Nothing is written if an item is invalid, if an id occurs twice, or if more than the share maxMissing of the collection's
   * items would be withdrawn. The sync is not atomic: after an error, call it again.
   */
  async replaceAll(items: Records<Item<T> | Model>, options: ReplaceOptions = {}): Promise<Replaced> {
    return new Replacement(this.#connection, this.name, this.#items(), options).run(items);
  }

  /** Returns an item and its signal totals, or undefined if the item does not exist. */
  async getItem(id: Id, parameters: ReadParams = {}, options: CallOptions = {}): Promise<ItemAnswer<T> | undefined> {
    try {
      return await this.#get(`/items/${segment(id, "id")}`, tables.read, parameters, options);
    } catch (error) {
      if (error instanceof ProblemError && error.code === "not_found") return undefined;
      throw error;
    }
  }

  /** Updates the attributes given in patch. A value of null removes the attribute. */
  async patchItem(id: Id, patch: { [Name in keyof T]?: T[Name] | Partial<T[Name]> | null }, options: ConditionalOptions = {}): Promise<Written> {
    const body = `{"attrs":${attrsToJSON(patch, "patch")}}`;
    return this.#writeOne({ method: "PATCH", path: `/items/${segment(id, "id")}`, query: [nested], body }, options, "ifVersion");
  }

  /** Deletes an item, if it exists, along with its signals and embedding. */
  async deleteItem(id: Id, options: ConditionalOptions = {}): Promise<Written> {
    return this.#writeOne({ method: "DELETE", path: `/items/${segment(id, "id")}`, query: [] }, options, "ifVersion");
  }

  /** Deletes items by id, batching automatically. */
  deleteItems(ids: Records<Id> & object, options: WriteOptions = {}): Promise<Written> {
    const shape = (id: unknown): string => toId(id, "id");
    const wrap = (array: string): string => `{"collection":${JSON.stringify(this.name)},"ids":${array}}`;
    return this.#writeAll({ name: "ids", path: "/deletions", query: [quorum], most: mostDeletions, shape, wrap }, ids, options);
  }

  /** Deletes all items that match a filter. If a response is lost, the returned count omits the items deleted by that request. */
  async deleteMatching(filter: string, options: CallOptions = {}): Promise<Written> {
    const signal = signalOf(options);
    let written: Written = { index: 0, accepted: 0 };
    let next: unknown;
    try {
      do {
        const deletion = toJSON({ collection: this.name, filter: checkedFilter(filter, "filter"), next }, "deletion");
        const { index, body } = await this.#connection.write({ method: "POST", path: "/deletions", query: [quorum], body: deletion }, signal);
        written = { index: Math.max(written.index, index), accepted: written.accepted + (body.deleted as number) };
        next = body.next;
      } while (next);
    } catch (error) {
      throw withProgress(error, written, [], undefined);
    }
    return written;
  }

  /** Returns a page of items, ordered by id. */
  listItems(parameters: ListParams = {}, options: CallOptions = {}): Promise<ItemList<T>> {
    return this.#get("/items", tables.list, parameters, options);
  }

  /** Yields all pages of listItems. */
  itemPages(parameters: ListParams = {}, options: CallOptions = {}): AsyncGenerator<ItemList<T>, void> {
    return pages(parameters, (page) => this.listItems(page, options));
  }

  /** Records signals (user interactions), batching automatically. */
  addSignals(signals: Records<Signal | Model>, options: WriteOptions = {}): Promise<Written> {
    return this.#writeAll(this.#kind("signals", "/signals"), signals, options);
  }

  /** Stores item embeddings, batching automatically. */
  putEmbeddings(embeddings: Records<Embedding | Model>, options: WriteOptions = {}): Promise<Written> {
    return this.#writeAll(this.#kind("embeddings", "/embeddings"), embeddings, options);
  }

  /** Hides an item from a user's feeds and search results. */
  hide(user: Id, item: Id, options: WriteOptions = {}): Promise<Written> {
    return this.#writeAll(this.#kind("hides", "/hardnegs"), [{ user, item, op: "hide" }], options);
  }

  /** Makes a hidden item visible to the user again. */
  unhide(user: Id, item: Id, options: WriteOptions = {}): Promise<Written> {
    return this.#writeAll(this.#kind("hides", "/hardnegs"), [{ user, item, op: "unhide" }], options);
  }

  /** Returns a page of a user's history. */
  async getUser(user: Id, parameters: UserParams = {}, options: CallOptions = {}): Promise<UserHistory> {
    return this.#get(`/users/${segment(user, "user")}`, tables.user, parameters, options);
  }

  /** Yields all pages of getUser. */
  userPages(user: Id, parameters: UserParams = {}, options: CallOptions = {}): AsyncGenerator<UserHistory, void> {
    return pages(parameters, (page) => this.getUser(user, page, options));
  }

  /** Deletes a user's history and list of hidden items from this collection. */
  async deleteUser(user: Id, options: WriteOptions = {}): Promise<Written> {
    return this.#writeOne({ method: "DELETE", path: `/users/${segment(user, "user")}`, query: [] }, options);
  }

  #settingsPath(): string {
    return `/collections/${segment(this.name, "collection")}`;
  }

  async #get<A>(path: string, table: Table, parameters: object, options: CallOptions): Promise<A> {
    return this.#connection.read("GET", path, table, forCollection(parameters, this.name), signalOf(options));
  }

  #items(): Kind {
    const shape = (item: unknown): unknown => {
      // Mongoose provides id as a getter, and leaves it out of the JSON.
      const { id = (item as Fields).id, ...attrs } = fieldsOf(item);
      if (isResult(attrs)) throw new InvalidError('has its attributes under "attrs", as a result does; pass { id: item.id, ...item.attrs }');
      return { id: toId(id, "id"), collection: this.name, attrs };
    };
    return { name: "items", path: "/items", query: [quorum, nested], most: mostRecords, shape };
  }

  #kind(name: string, path: string): Kind {
    return { name, path, query: [quorum], most: mostRecords, shape: (record) => inCollection(record, this.name) };
  }

  async #writeAll(kind: Kind, records: Records<unknown>, options: WriteOptions): Promise<Written> {
    const signal = signalOf(options, "idempotencyKey");
    return writeAll(this.#connection, kind, records, keyOf(options), signal);
  }

  /** Sends a single write. `further` lists the options that it accepts in addition to WriteOptions. */
  async #writeOne(request: Request, options: ConditionalOptions, ...further: string[]): Promise<Written> {
    const signal = signalOf(options, "idempotencyKey", ...further);
    const key = keyOf(options);
    const headers: Record<string, string> = { "Idempotency-Key": key };
    const query: Query = [...request.query, quorum, ["collection", this.name]];
    if (options.ifVersion !== undefined) {
      headers["If-Match"] = `"${encodeURIComponent(toText(options.ifVersion, "ifVersion"))}"`;
      query.push(["conditional", "true"]); // A member that cannot evaluate the condition refuses this parameter.
    }

    try {
      const { index } = await this.#connection.write({ ...request, query, headers }, signal);
      return { index, accepted: 1 };
    } catch (error) {
      throw withProgress(error, { index: 0, accepted: 0 }, [], key);
    }
  }
}
