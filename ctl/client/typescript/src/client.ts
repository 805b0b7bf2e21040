import { Collection, type WriteOptions } from "./collection.js";
import { type CallOptions, Connection, type ConnectionOptions } from "./connection.js";
import type { Written } from "./errors.js";
import { type ChangeBatch, follow } from "./follow.js";
import { checkOptions, connectionOptions, plain, signalOf } from "./options.js";
import * as tables from "./tables.js";
import { checkedKey } from "./token.js";
import type { Attrs, CollectionSize, Collections, FollowParams, Id, ReadParams } from "./types.js";
import { toId } from "./values.js";

export interface ClientOptions extends ConnectionOptions {
  /** The secret of an API key, if the cluster has keys. */
  key?: string | undefined;
}

/** A client of one cluster, for a server. Create one for the whole program. */
export class Client {
  readonly #connection: Connection;

  constructor(options: ClientOptions) {
    checkOptions(options, [...connectionOptions, "key"]);
    const key = options.key ? checkedKey(options.key) : undefined;
    this.#connection = new Connection(options, { current: () => key }, false);
  }

  /**
   * Returns a collection whose items have attributes of the type T, without sending a request.
   *
   * Without an argument it is the collection "default". undefined is refused, so that an unset variable does not choose that one.
   */
  collection<T = Attrs>(...name: [name: string] | []): Collection<T> {
    return new Collection<T>(this.#connection, toId(name.length === 0 ? "default" : name[0], "collection"));
  }

  /** Lists the collections with their sizes. */
  async collections(parameters: ReadParams = {}, options: CallOptions = {}): Promise<CollectionSize[]> {
    const response = await this.#connection.read<Collections>("GET", "/collections", tables.read, plain(parameters, "parameters"), signalOf(options));
    return response.collections;
  }

  /** Deletes the history and the hidden items of a user in every collection. */
  deleteUser(user: Id, options: WriteOptions = {}): Promise<Written> {
    return this.collection("*").deleteUser(user, options);
  }

  /**
   * Yields the changes after the position `after` in batches, at least one a second, until the loop is left.
   *
   * After a failure it continues on another member, and neither skips nor repeats a change.
   */
  follow<T = Attrs>(feed = "default", parameters: FollowParams = {}, options: CallOptions = {}): AsyncGenerator<ChangeBatch<T>, void> {
    return follow<T>(this.#connection, feed, plain(parameters, "parameters"), signalOf(options));
  }
}
