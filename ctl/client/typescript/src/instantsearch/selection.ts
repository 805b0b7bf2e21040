// Translates the parameters that decide which items a search matches and counts.

import { InvalidError } from "../errors.js";
import type { SearchRead } from "../multi.js";
import type { SearchParams } from "../types.js";
import { type Clause, toFilter } from "./conditions.js";
import { boxFilter, originOf } from "./geo.js";
import type { Index } from "./indexes.js";
import type { SearchDefaults } from "./options.js";
import { countingOrderOf } from "./ordering.js";
import type { WidgetParameters } from "./parameters.js";

/** The parameters of a search in POST /multi. */
export type Selection = NonNullable<SearchRead["params"]>;

// The parameters in the `search` option that a search for counts does not need, or that are translated on their own.
const omitted = { fields: undefined, highlight: undefined, snippet: undefined, order: undefined, sort: undefined, place: undefined, within: undefined };

/** Returns a search that matches the requested items, and returns none of them. */
export function selectionOf(index: Index, parameters: WidgetParameters, clauses: readonly Clause[], defaults: SearchDefaults): Selection {
  const box = boxFilter(parameters.insideBoundingBox, defaults.place);
  return {
    ...defaults,
    ...omitted,
    ...originOf(parameters, defaults),
    ...countingOrderOf(index, parameters, defaults),
    collection: index.collection,
    q: parameters.query || undefined,
    filter: toFilter(clauses, [box, defaults.filter]),
    distinct: distinctOf(parameters, defaults.distinct),
    match: matchOf(parameters, defaults),
    typos: parameters.typoTolerance ?? defaults.typos,
    rules: rulesOf(parameters, defaults.rules),
    limit: 0,
  };
}

/** Returns the attribute that groups the results, if any. The widgets can only turn grouping on or off. */
export function distinctOf({ distinct }: WidgetParameters, attribute: SearchParams["distinct"]): SearchParams["distinct"] {
  if (distinct === undefined) return attribute;
  if (!distinct) return undefined;

  if (!attribute) throw new InvalidError("distinct: needs an attribute to group by; name it in the adapter's option search.distinct");
  return attribute;
}

/** Returns the `rules` parameter for enableRules, or the default if that is not set. */
export function rulesOf({ enableRules }: WidgetParameters, defaultRules: SearchParams["rules"]): SearchParams["rules"] {
  if (enableRules === undefined) return defaultRules;
  return enableRules ? "on" : "off";
}

/** Never asks for partial matches, which would contradict nbHits and the facets. */
function matchOf({ removeWordsIfNoResults }: WidgetParameters, defaults: SearchDefaults): SearchParams["match"] {
  const needsAllWords = removeWordsIfNoResults === undefined ? defaults.match === "all" : removeWordsIfNoResults === "none";
  return needsAllWords ? "all" : "best";
}
