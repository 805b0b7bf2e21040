import { Collection, type WriteOptions } from "./collection.js";
import { type CallOptions, Connection, type ConnectionOptions } from "./connection.js";
import type { Written } from "./errors.js";
import { type ChangeBatch, follow } from "./follow.js";
import { type Read, type ReadResults, multi } from "./multi.js";
import { checkOptions, connectionOptions, plain, signalOf } from "./options.js";
import * as tables from "./tables.js";
import { checkedKey } from "./token.js";
import type { Attrs, CollectionSize, Collections, FollowParams, Id, ReadParams } from "./types.js";
import { toId } from "./values.js";

export interface ClientOptions extends ConnectionOptions {
  /** An API key's secret, if the cluster requires authentication. */
  key?: string | undefined;
}

/** A server-side client for one cluster. Create one per application. */
export class Client {
  readonly #connection: Connection;

  constructor(options: ClientOptions) {
    checkOptions(options, [...connectionOptions, "key"]);
    const key = options.key ? checkedKey(options.key) : undefined;
    this.#connection = new Connection(options, { current: () => key }, false);
  }

  /**
   * Returns a handle to a collection whose items have attributes of type T, without sending a request.
   *
   * With no argument, it returns the "default" collection. undefined is rejected, so that an unset variable cannot select it by accident.
   */
  collection<T = Attrs>(...name: [name: string] | []): Collection<T> {
    return new Collection<T>(this.#connection, toId(name.length === 0 ? "default" : name[0], "collection"));
  }

  /** Lists the collections with their sizes. */
  async collections(parameters: ReadParams = {}, options: CallOptions = {}): Promise<CollectionSize[]> {
    const response = await this.#connection.read<Collections>("GET", "/collections", tables.read, plain(parameters, "parameters"), signalOf(options));
    return response.collections;
  }

  /**
   * Runs several searches and feeds in one HTTP request, and returns a result for each in the same order.
   *
   * A read uses the "default" collection unless its parameters name another. A read that a member rejects does not fail the others.
   */
  async multi<const R extends readonly Read[]>(reads: R, options: CallOptions = {}): Promise<ReadResults<R>> {
    return multi<R, Attrs>(this.#connection, reads, "default", signalOf(options));
  }

  /** Deletes a user's history and list of hidden items from every collection. */
  deleteUser(user: Id, options: WriteOptions = {}): Promise<Written> {
    return this.collection("*").deleteUser(user, options);
  }

  /**
   * Streams a change feed from the position `after`, yielding at least one batch a second until you exit the loop.
   *
   * If the stream fails, it resumes on another member without skipping or duplicating any changes.
   */
  follow<T = Attrs>(feed = "default", parameters: FollowParams = {}, options: CallOptions = {}): AsyncGenerator<ChangeBatch<T>, void> {
    return follow<T>(this.#connection, feed, plain(parameters, "parameters"), signalOf(options));
  }
}
