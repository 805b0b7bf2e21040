// The requests and responses that InstantSearch exchanges with a search client. They are declared here so that the package needs none of
// its libraries, not even for types.

import type { Attrs, Bounds, SearchAnswer } from "../types.js";

/** One search of the widgets. */
export interface SearchRequest {
  indexName: string;
  params?: object | undefined;
}

/** The request of one recommendation widget. */
export interface RecommendRequest {
  indexName: string;
  model: string;
}

/** A search for the values of a facet, in the form of version 5 of Algolia's client. */
export interface FacetValuesRequest {
  indexName: string;
  facetName: string;
  searchForFacetValuesRequest?: object | undefined;
}

/** A string with tags around the words that match the query. */
export interface MarkedText {
  value: string;
  matchLevel: "none" | "partial" | "full";
  matchedWords: string[];
}

/** A MarkedText, or an array or object that contains them in the shape of the attribute. */
export type Marked = MarkedText | Marked[] | { [name: string]: Marked };

/** An item's attributes, with the fields that the widgets read. */
export type Hit<T = Attrs> = T & {
  /** The item's id. */
  objectID: string;
  _highlightResult: Record<string, Marked>;
  _snippetResult?: Record<string, Marked>;
  /** With aroundLatLng, the distance to the item's nearest location in metres. */
  _distance?: number;
  /** With the option markPinned, true if a merchandising rule has pinned the item. */
  _pinned?: true;
};

/** The parts of Tidal's response that have no counterpart in InstantSearch. */
export type ResultDetails = Pick<SearchAnswer, "corrections" | "degraded" | "dropped_words" | "ignored" | "rules" | "truncated">;

/** A page of hits. */
export interface SearchResult<T = Attrs> {
  hits: Hit<T>[];
  /** The number of matches, or of groups with distinct. Partial matches are neither counted nor listed. */
  nbHits: number;
  /** The number of pages that can be requested, which the offset limit may cap. */
  nbPages: number;
  page: number;
  hitsPerPage: number;
  facets: Record<string, Record<string, number>>;
  facets_stats: Record<string, Bounds>;
  exhaustiveNbHits: boolean;
  exhaustiveFacetsCount: boolean;
  /** The merchandising rules that apply, in order of precedence. objectID is a rule's name. */
  appliedRules: { objectID: string }[];
  index: string;
  query: string;
  params: string;
  /** The duration of the request in milliseconds, including the network. */
  processingTimeMS: number;
  tidal: ResultDetails;
}

/** The hits of a recommendation widget. */
export interface RecommendResult<T = Attrs> {
  hits: Hit<T>[];
  index: string;
  /** The duration of the request in milliseconds, including the network. */
  processingTimeMS: number;
  /** The ranking that Tidal used, which is "personal" once the feed is personalized, and the names of the rules that apply. */
  tidal: { order: string; degraded: boolean; rules: string[] };
}

/** The values of a facet that match the typed words, most frequent first. */
export interface FacetValuesResult {
  facetHits: { value: string; highlighted: string; count: number }[];
  exhaustiveFacetsCount: boolean;
  /** The duration of the request in milliseconds, including the network. */
  processingTimeMS: number;
}

/** The value for InstantSearch's searchClient option. Each call is one HTTP request. */
export interface SearchClient {
  search<T = Attrs>(requests: readonly SearchRequest[]): Promise<{ results: SearchResult<T>[] }>;
  searchForFacetValues(requests: readonly SearchRequest[]): Promise<FacetValuesResult[]>;
  searchForFacetValues(request: FacetValuesRequest): Promise<FacetValuesResult>;
  getRecommendations<T = Attrs>(requests: readonly RecommendRequest[]): Promise<{ results: RecommendResult<T>[] }>;
}

/** An event from a widget, or from a call of sendEvent. */
export interface InsightsEvent {
  /** "click", "conversion" or "view". */
  eventType: string;
  /** For an event on items, an object with `index` and `objectIDs`. */
  payload: unknown;
}

/** The value for InstantSearch's insights option. */
export interface Insights {
  /** With null instead of a client, InstantSearch does not load Algolia's script. */
  insightsClient: null;
  /** Sends an event's items as signals in the background. Failures go to the adapter's onError option. */
  onEvent: (event: InsightsEvent) => void;
}
