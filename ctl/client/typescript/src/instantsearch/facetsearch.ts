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
const letterPattern = /[\p{L}\p{N}]\p{M}*/gu;

// In a script without spaces, any character can begin a word.
const wordStartPattern = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}]|(?<![\p{L}\p{N}\p{M}])[\p{L}\p{N}]/gu;

/** Plans a search for facet values. Throws an InvalidError for a parameter that has no translation. */
export function planFacetSearch({ indexName, params, ...others }: SearchRequest, settings: Settings): Plan<SearchAnswer, FacetValuesResult> {
  refuseAll(others);
  const parameters = checkedParameters(params, facetSearchParameters);
  check("facetName", parameters.facetName, text);

  const { facetName = "", facetQuery = "", maxFacetHits = defaultMaxFacetHits } = parameters;
  const clauses = clausesOf(parameters, [facetName, ...facetNamesOf(parameters)]);
  const selection = selectionOf(parseIndexName(indexName), parameters, clauses, settings.search);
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

/**
 * Returns the parts of value that equal a typed word and begin one of its words, ignoring case and accents. As in Tidal, a typed word
 * can span several, such as levis in Levi's. Tidal returns no offsets for facets.
 */
function prefixSpans(value: string, typed: string): Span[] {
  const prefixes = new Set((typed.match(wordPattern) ?? []).map(folded));
  const longest = Math.max(0, ...[...prefixes].map((prefix) => prefix.length));

  const spans: Span[] = [];
  for (const { index: start } of value.matchAll(wordStartPattern)) {
    const isInEarlierSpan = start < (spans.at(-1)?.end ?? 0);
    const length = isInEarlierSpan ? 0 : longestPrefix(value.slice(start), prefixes, longest);
    if (length > 0) spans.push({ start, end: start + length });
  }
  return spans;
}

/** Returns the length of the longest beginning of text whose letters and digits are one of prefixes, or 0. */
function longestPrefix(text: string, prefixes: ReadonlySet<string>, longest: number): number {
  let length = 0;
  let letters = "";
  for (const { 0: letter, index } of text.matchAll(letterPattern)) {
    letters += folded(letter);
    if (letters.length > longest) break;
    if (prefixes.has(letters)) length = index + letter.length;
  }
  return length;
}

function folded(word: string): string {
  return word.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
}
