// Keeps the counts of selected facet values in line with the hits when a merchandising rule depends on the selection.
//
// InstantSearch counts a list's values with a further search that lacks the list's filter. A rule for that filter does not apply there, so
// that search would count the items that the rule hides, and miss those that it pins.

import type { Clause } from "./conditions.js";
import type { SearchRequest, SearchResult } from "./contract.js";
import { selectedValues } from "./facets.js";

/** A search of the widgets, with its parsed refinements. */
export interface ParsedSearch {
  request: SearchRequest;
  clauses: readonly Clause[];
}

/** Returns the results of searches, in which each search for counts has the selected values' counts from its search for hits. */
export function withSelectedCounts(searches: readonly ParsedSearch[], results: readonly SearchResult[]): SearchResult[] {
  // InstantSearch sends a search for hits first, and then its searches for counts.
  const areForCounts = searches.map(({ request }) => isForCounts(request));

  return results.map((result, position) => {
    const mainPosition = areForCounts.lastIndexOf(false, position);
    const main = results[mainPosition];

    const belongsToMain = main?.index === result.index && main.query === result.query;
    if (!belongsToMain || haveSameRules(main, result)) return result;

    const facets = Object.entries(result.facets).map(([name, counts]) => {
      const mainCounts = new Map(Object.entries(main.facets[name] ?? {}));
      const selected = name in main.facets ? selectedValues(searches[mainPosition]!.clauses, name) : [];
      const corrections = selected.map((value) => [value, mainCounts.get(value) ?? 0] as const);
      return [name, { ...counts, ...Object.fromEntries(corrections) }] as const;
    });
    return { ...result, facets: Object.fromEntries(facets) };
  });
}

/** Reports whether a request has the parameters with which InstantSearch marks its searches for counts. */
function isForCounts({ params }: SearchRequest): boolean {
  const { hitsPerPage, analytics, clickAnalytics } = (params ?? {}) as Record<string, unknown>;
  return hitsPerPage === 0 && analytics === false && clickAnalytics === false;
}

function haveSameRules(a: SearchResult, b: SearchResult): boolean {
  return JSON.stringify(a.tidal.rules) === JSON.stringify(b.tidal.rules);
}
