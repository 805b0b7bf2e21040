// Translates a search for hits and its response.

import { InvalidError } from "../errors.js";
import type { SearchRead } from "../multi.js";
import type { SearchAnswer } from "../types.js";
import type { Clause } from "./conditions.js";
import type { ResultDetails, SearchRequest, SearchResult } from "./contract.js";
import { facetBounds, facetCounts, facetNamesOf, facetRequests } from "./facets.js";
import { checkBoxAttributes } from "./geo.js";
import { contentOf, hitOf, styleOf } from "./hits.js";
import { parseIndexName } from "./indexes.js";
import type { Settings } from "./options.js";
import { orderingOf } from "./ordering.js";
import { type WidgetParameters, checkedParameters, refuseAll, searchParameters } from "./parameters.js";
import type { Plan } from "./plan.js";
import { clausesOf } from "./refinements.js";
import type { ParsedSearch } from "./selectedcounts.js";
import { selectionOf } from "./selection.js";

const defaultHitsPerPage = 20;

// The maximum `offset` of a search.
const maxOffset = 10_000;

/** The plan for one of the widgets' searches. */
export type SearchPlan = Plan<SearchAnswer, SearchResult> & ParsedSearch;

/** Plans the searches of one call. Throws an InvalidError for a parameter that has no translation. */
export function planSearches(requests: readonly SearchRequest[], settings: Settings): SearchPlan[] {
  const searches = requests.map(({ indexName, params, ...others }) => {
    refuseAll(others);
    return { request: { indexName, params }, parameters: checkedParameters(params, searchParameters) };
  });

  // The search that counts one list's values filters on the other lists, but does not name their facets.
  const facetNames = searches.flatMap(({ parameters }) => facetNamesOf(parameters));
  return searches.map(({ request, parameters }) => {
    const clauses = clausesOf(parameters, facetNames);
    return { request, clauses, ...planSearch(request.indexName, parameters, clauses, settings) };
  });
}

function planSearch(indexName: string, parameters: WidgetParameters, clauses: readonly Clause[], settings: Settings): Plan<SearchAnswer, SearchResult> {
  const defaults = settings.search;
  const index = parseIndexName(indexName);
  const selection = selectionOf(index, parameters, clauses, defaults);

  const { page = 0, hitsPerPage = defaultHitsPerPage } = parameters;
  const offset = page * hitsPerPage;
  if (offset > maxOffset) throw new InvalidError(`page: ${page} would skip ${offset} hits, limit ${maxOffset}`);

  const ordering = orderingOf(index, parameters, defaults);
  const listing = { ...ordering, ...contentOf(parameters, defaults), explain: settings.markPinned || undefined, limit: hitsPerPage, offset };
  const reads = facetRequests(selection, parameters, clauses, settings.ranges).map((facets, position): SearchRead => {
    const returnsHits = position === 0 && hitsPerPage > 0;
    return { route: "search", params: { ...selection, ...facets, ...(returnsHits ? listing : {}) } };
  });

  function resultOf(answers: SearchAnswer[], elapsedMs: number): SearchResult {
    const answer = answers[0]!;
    if (parameters.insideBoundingBox) checkBoxAttributes(answer.ignored ?? [], defaults.place);

    const nbHits = countOf(answer, offset);
    const style = styleOf(parameters);
    const facetTotal = parameters.facetingAfterDistinct === false ? (answer.matches ?? nbHits) : nbHits;
    const isExact = answer.matches !== null && answers.every(({ degraded, truncated }) => !degraded && !truncated?.includes("groups"));
    return {
      hits: answer.results.map((result) => hitOf(result, style, defaults.place)),
      nbHits,
      nbPages: pageCount(nbHits, hitsPerPage),
      page,
      hitsPerPage,
      facets: facetCounts(answers, parameters, clauses, facetTotal),
      facets_stats: facetBounds(answers),
      exhaustiveNbHits: isExact,
      exhaustiveFacetsCount: isExact,
      appliedRules: (answer.rules ?? []).map((name) => ({ objectID: name })),
      index: indexName,
      query: style.query,
      params: "",
      processingTimeMS: elapsedMs,
      tidal: detailsOf(answer),
    };
  }
  return { reads, resultOf };
}

/** Returns the number of groups or matches. If Tidal could not count them, it returns a lower bound that keeps the next page reachable. */
function countOf(answer: SearchAnswer, offset: number): number {
  const lowerBound = offset + answer.results.length + (answer.next ? 1 : 0);
  return answer.groups ?? answer.matches ?? lowerBound;
}

function pageCount(nbHits: number, hitsPerPage: number): number {
  if (hitsPerPage === 0) return 0;

  const reachablePages = Math.floor(maxOffset / hitsPerPage) + 1;
  return Math.min(Math.ceil(nbHits / hitsPerPage), reachablePages);
}

function detailsOf({ corrections = {}, degraded, dropped_words = [], ignored = [], rules = [], truncated = [] }: SearchAnswer): ResultDetails {
  // The adapter itself asks for highlights, explanations and the bounds of every facet, so it is no mistake if they have no effect.
  const isMistake = (name: string): boolean => !["highlight", "explain"].includes(name) && !name.startsWith("bounds.");
  return { corrections, degraded, dropped_words, ignored: ignored.filter(isMistake), rules, truncated };
}
