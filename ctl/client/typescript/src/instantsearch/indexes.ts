// Parses index names. The sortBy widget switches between indexes, so a name also carries the order of the results.

import { InvalidError } from "../errors.js";
import type { SearchParams } from "../types.js";

/** The parameters that order a search's results. */
export type Ordering = Pick<SearchParams, "order" | "sort">;

/** What an index name selects. */
export interface Index {
  collection: string;
  /** The order that the name asks for, if any. */
  ordering?: Ordering;
}

const orders = ["new", "trending", "personal"] as const;

/** Parses "shop", "shop/sort/price:asc" or "shop/order/new". Throws an InvalidError for any other form. */
export function parseIndexName(name: unknown): Index {
  const [collection, kind, ...rest] = typeof name === "string" ? name.split("/") : [];
  const argument = rest.join("/");
  const order = orders.find((candidate) => candidate === argument);

  if (collection) {
    if (kind === undefined) return { collection };
    if (kind === "sort" && argument !== "") return { collection, ordering: { sort: argument } };
    if (kind === "order" && order !== undefined) return { collection, ordering: { order } };
  }
  throw new InvalidError(
    `indexName: expected COLLECTION, COLLECTION/sort/ATTRIBUTE:asc or COLLECTION/order/${orders.join("|")}, got ${JSON.stringify(name)}`,
  );
}
