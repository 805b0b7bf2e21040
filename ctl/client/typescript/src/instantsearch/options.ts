// The adapter's options and their defaults.

import type { ConnectionOptions } from "../connection.js";
import { InvalidError } from "../errors.js";
import { checkOptions, connectionOptions, plain } from "../options.js";
import type { FeedParams, SearchParams } from "../types.js";
import { check, oneOf } from "./parameters.js";

// The widgets decide these parameters, or cannot page through results that use them. A token cannot use preview.
const reservedParameters = [
  "bounds", "collection", "diversity", "explain", "facet_count", "facet_limit", "facet_query", "facets", "limit", "next", "offset", "preview", "q",
  "region", "selectable",
] as const;

const feedParameters = ["boost", "distinct", "diversity", "exclude", "fields", "filter", "rules", "seen"] as const;

/** The Tidal parameters that can apply to every search of the widgets. */
export type SearchDefaults = Omit<SearchParams, (typeof reservedParameters)[number]>;

/** The Tidal parameters that can apply to every recommendation widget. */
export type FeedDefaults = Pick<FeedParams, (typeof feedParameters)[number]>;

/** The signal type for each kind of event. null drops the events of that kind. */
export interface SignalTypes {
  /** For a click on a hit. Defaults to "view", which every new collection has and which means interest. */
  click?: string | null | undefined;
  /** For a conversion, such as a purchase. Defaults to the type for clicks, or to "view" if clicks are dropped. */
  conversion?: string | null | undefined;
  /**
   * For a hit that was displayed, which InstantSearch calls a view. Impressions are dropped by default.
   *
   * The type must be declared with `means: "seen"`, or else everything on the page counts as interest.
   */
  impression?: string | null | undefined;
}

/** The options of createAdapter. */
export interface AdapterOptions extends ConnectionOptions {
  /** A scoped token, or a function that fetches one from your backend. It is called for the first request, and when the token has expired. */
  token: string | (() => string | Promise<string>);
  /**
   * Tidal parameters for every search, such as `distinct`, `boost` or `order: "personal"`.
   *
   * `filter` applies in addition to the refinements. With `distinct`, hits, facets and pages count groups. `highlight` lists the attributes
   * in which matches are marked, and defaults to all searched ones. `place` locates the coordinates for geo search.
   */
  search?: SearchDefaults | undefined;
  /** Tidal parameters for the recommendation widgets. `boost`, `distinct`, `exclude`, `fields`, `filter` and `rules` default to those in `search`. */
  feed?: FeedDefaults | undefined;
  /** Attributes that only range widgets use. Their values are not counted, which is faster and works with any number of distinct values. */
  ranges?: readonly string[] | undefined;
  /** Whether the hits that a merchandising rule has pinned get `_pinned: true`. Tidal then has to explain each hit's score. */
  markPinned?: boolean | undefined;
  /** The signal types that events become. */
  signals?: SignalTypes | undefined;
  /** Called when an event cannot be sent as signals. Defaults to console.error. */
  onError?: ((error: unknown) => void) | undefined;
}

/** The adapter's options, validated and with their defaults. */
export interface Settings {
  search: SearchDefaults;
  feed: FeedDefaults;
  ranges: readonly string[];
  markPinned: boolean;
  signals: Record<keyof SignalTypes, string | null>;
  onError: (error: unknown) => void;
}

/** Applies the defaults to options. Throws an InvalidError for an unknown or contradictory option. */
export function settingsOf(options: AdapterOptions): Settings {
  checkOptions(options, [...connectionOptions, "token", "search", "feed", "ranges", "markPinned", "signals", "onError"]);

  const search = plain(options.search ?? {}, "search");
  const reserved = reservedParameters.find((name) => name in search);
  if (reserved !== undefined) throw new InvalidError(`search.${reserved}: cannot be set for the widgets' searches`);

  const feed = options.feed ?? {};
  checkOptions(feed, feedParameters);

  const ranges = options.ranges ?? [];
  const isList: boolean = Array.isArray(ranges);
  if (!isList) throw new InvalidError("ranges: expected an array of attributes");

  const markPinned = options.markPinned ?? false;
  check("markPinned", markPinned, oneOf(true, false));

  const onError = options.onError ?? ((error: unknown): void => console.error(error));
  return { search, feed, ranges, markPinned, signals: signalTypesOf(options.signals ?? {}), onError };
}

function signalTypesOf(given: SignalTypes): Settings["signals"] {
  checkOptions(given, ["click", "conversion", "impression"]);
  const { click = "view", conversion = click ?? "view", impression = null } = given;

  const types = { click, conversion, impression };
  for (const [event, type] of Object.entries(types)) {
    const isName = typeof type === "string" && type !== "";
    if (!isName && type !== null) throw new InvalidError(`signals.${event}: expected the name of a signal type or null, got ${JSON.stringify(type)}`);
  }

  const countsAsInterest = impression !== null && [click, conversion].includes(impression);
  if (countsAsInterest) {
    throw new InvalidError(`signals.impression: "${impression}" is also the type for clicks or conversions; use a type of its own that means "seen"`);
  }
  return types;
}
