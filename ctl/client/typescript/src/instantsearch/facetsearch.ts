// Translates a search for the values of a facet and its response.

import type { SearchAnswer } from "../types.js";
import { quote } from "../values.js";
import type { FacetValuesResult, SearchRequest } from "./contract.js";
import { byFrequency, facetCountOf, facetNamesOf } from "./facets.js";
import { parseIndexName } from "./indexes.js";
import { type Span, markUp, tagsOf } from "./markup.js";
import type { Settings } from "./options.js";
import { check, checkedParameters, facetSearchParameters, refuseAll, text } from "./parameters.js";
import type { Plan } from "./plan.js";
import { clausesOf } from "./refinements.js";
import { type Selection, selectionOf } from "./selection.js";

const defaultMaxFacetHits = 10;

const wordPattern = /[\p{L}\p{N}\p{M}]+/gu;

/** Plans a search for facet values. Throws an InvalidError for a parameter that has no translation. */
export function planFacetSearch({ indexName, params, ...others }: SearchRequest, settings: Settings): Plan<SearchAnswer, FacetValuesResult> {
  refuseAll(others);
  const parameters = checkedParameters(params, facetSearchParameters);
  check("facetName", parameters.facetName, text);

  const { facetName = "", facetQuery = "", maxFacetHits = defaultMaxFacetHits } = parameters;
  const clauses = clausesOf(parameters, [facetName, ...facetNamesOf(parameters)]);
  const selection = selectionOf(parseIndexName(indexName).collection, parameters, clauses, settings.search);
  const search: Selection = {
    ...selection,
    facets: [facetName],
    facet_query: `${quote(facetName)}:${facetQuery}`,
    facet_limit: maxFacetHits,
    facet_count: facetCountOf(selection, parameters),
  };

  function resultOf(answers: SearchAnswer[], elapsedMs: number): FacetValuesResult {
    const { facets, degraded } = answers[0]!;
    const tags = tagsOf(parameters);
    const facetHits = byFrequency(facets?.[facetName] ?? {}).map(([value, count]) => {
      return { value, count, highlighted: markUp(value, prefixSpans(value, facetQuery), tags) };
    });
    return { facetHits, exhaustiveFacetsCount: !degraded, processingTimeMS: elapsedMs };
  }
  return { reads: [{ route: "search", params: search }], resultOf };
}

/** Returns the beginnings of the words in value that equal a typed word, ignoring case and accents. Tidal returns no offsets for facets. */
function prefixSpans(value: string, typed: string): Span[] {
  const prefixes = new Set((typed.match(wordPattern) ?? []).map(folded));

  const spans: Span[] = [];
  for (const { 0: word, index: start } of value.matchAll(wordPattern)) {
    const length = longestPrefix(word, prefixes);
    if (length > 0) spans.push({ start, end: start + length });
  }
  return spans;
}

function longestPrefix(word: string, prefixes: ReadonlySet<string>): number {
  let length = word.length;
  while (length > 0 && !prefixes.has(folded(word.slice(0, length)))) length--;
  return length;
}

function folded(word: string): string {
  return word.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
}
