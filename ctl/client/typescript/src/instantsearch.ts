// The adapter for InstantSearch's widgets. Like tidaldb/page, it uses a scoped token and does not accept an API key.

import { Connection } from "./connection.js";
import type { Insights, SearchClient } from "./instantsearch/contract.js";
import { createInsights } from "./instantsearch/insights.js";
import { type AdapterOptions, settingsOf } from "./instantsearch/options.js";
import { createSearchClient } from "./instantsearch/searchclient.js";
import { multi } from "./multi.js";
import { credentialsOf, writeWithToken } from "./visitor.js";

export { InvalidError, ProblemError, TidalError, UnreachableError } from "./errors.js";
export type { Hit, Insights, InsightsEvent, ResultDetails, SearchClient, SearchResult } from "./instantsearch/contract.js";
export type { AdapterOptions, FeedDefaults, SearchDefaults, SignalTypes } from "./instantsearch/options.js";

/** The values for InstantSearch's options of the same names. */
export interface Adapter {
  /** Serves the search and recommendation widgets. */
  searchClient: SearchClient;
  /** Sends clicks and conversions to Tidal as signals, and keeps InstantSearch from loading Algolia's script. */
  insights: Insights;
}

/**
 * Connects instantsearch.js or react-instantsearch to Tidal. Create one adapter per page, outside any React component.
 *
 * An index name is a collection's name, optionally followed by an order: "shop/sort/price:asc", "shop/order/new", "shop/order/trending"
 * or "shop/order/personal". A parameter that Tidal cannot honour fails the request with an InvalidError that names it.
 */
export function createAdapter(options: AdapterOptions): Adapter {
  const settings = settingsOf(options);

  // With one connection for all collections, they share the token, and a search sees the signals that were sent before it.
  const connection = new Connection(options, credentialsOf(options.token), true);
  return {
    searchClient: createSearchClient(settings, (reads) => multi(connection, reads, "default", undefined)),
    insights: createInsights(settings, (collection, signals) => writeWithToken(connection, collection, "signals", signals, undefined)),
  };
}
