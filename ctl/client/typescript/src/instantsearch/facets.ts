// Plans the searches that count facets, and merges their responses.

import { InvalidError } from "../errors.js";
import type { Bounds, SearchAnswer } from "../types.js";
import type { Clause } from "./conditions.js";
import type { WidgetParameters } from "./parameters.js";
import type { Selection } from "./selection.js";

/** The facet parameters of one search. */
export type FacetRequest = Pick<Selection, "facets" | "bounds" | "facet_limit" | "facet_count">;

type Counts = Record<string, number>;

// The maximum number of attributes in `facets`, and in `bounds`.
const mostAttributes = 16;

const defaultValuesPerFacet = 100;

// How many values are searched for the ones that are selected in an OR list.
const refinedListLimit = 10_000;

/** Returns the attributes in the `facets` parameter. Throws an InvalidError for a wildcard. */
export function facetNamesOf({ facets = [] }: WidgetParameters): string[] {
  const names = typeof facets === "string" ? [facets] : facets;
  if (names.includes("*")) throw new InvalidError('facets: "*" is not supported; list the attributes');
  return [...new Set(names)];
}

/** Returns the `facet_count` parameter, with which facets count groups as nbHits does. */
export function facetCountOf(selection: Selection, parameters: WidgetParameters): Selection["facet_count"] {
  const countsGroups = Boolean(selection.distinct) && parameters.facetingAfterDistinct !== false;
  return countsGroups ? "groups" : undefined;
}

/**
 * Distributes the facets over as few searches as possible. The first also returns the hits.
 *
 * A request does not say which facets belong to sliders, so each one asks for bounds too. The attributes in `ranges` ask only for bounds.
 */
export function facetRequests(selection: Selection, parameters: WidgetParameters, clauses: readonly Clause[], ranges: readonly string[]): FacetRequest[] {
  const requestsFor = (names: string[], limit: number): FacetRequest[] =>
    chunks(names, mostAttributes).map((bounds) => {
      const facets = bounds.filter((name) => !ranges.includes(name));
      return facets.length === 0 ? { bounds } : { bounds, facets, facet_limit: limit, facet_count: facetCountOf(selection, parameters) };
    });

  // InstantSearch shows 0 for a selected value that the response lacks, and a rare value may be far from the most frequent ones.
  const names = facetNamesOf(parameters);
  const alternatives = clauses.filter((clause) => clause.length > 1);
  const refinedLists = names.filter((name) => selectedValues(alternatives, name).length > 0);
  const others = names.filter((name) => !refinedLists.includes(name));

  const [first = {}, ...further] = requestsFor(others, parameters.maxValuesPerFacet ?? defaultValuesPerFacet);
  return [first, ...further, ...requestsFor(refinedLists, refinedListLimit)];
}

/** Returns the counts of each requested facet: its most frequent values, and those that are selected. total is the count of all matches. */
export function facetCounts(answers: readonly SearchAnswer[], parameters: WidgetParameters, clauses: readonly Clause[], total: number): Record<string, Counts> {
  const limit = parameters.maxValuesPerFacet ?? defaultValuesPerFacet;
  const returned = new Map(answers.flatMap((answer) => Object.entries(answer.facets ?? {})));
  const truncated = answers.flatMap((answer) => answer.truncated ?? []);
  const requirements = clauses.filter((clause) => clause.length === 1);

  const countsOf = (name: string): Counts => {
    const selected = selectedValues(clauses, name);
    const ranked = byFrequency(returned.get(name) ?? {});
    const kept = ranked.filter(([value], rank) => rank < limit || selected.includes(value));

    // Every match has a required value, so only ties can have pushed it beyond the limit.
    const required = truncated.includes(`facets.${name}`) ? selectedValues(requirements, name) : [];
    return Object.fromEntries([...required.map((value) => [value, total] as const), ...kept]);
  };

  // A facet without values must be present too, or InstantSearch drops its bounds and its selected values.
  return Object.fromEntries(facetNamesOf(parameters).map((name) => [name, countsOf(name)]));
}

/** Returns the lowest and highest value of each numeric facet. */
export function facetBounds(answers: readonly SearchAnswer[]): Record<string, Bounds> {
  return Object.fromEntries(answers.flatMap((answer) => Object.entries(answer.bounds ?? {})));
}

/** Returns a facet's values with their counts, most frequent first. */
export function byFrequency(counts: Counts): [value: string, count: number][] {
  return Object.entries(counts).sort(([valueA, countA], [valueB, countB]) => countB - countA || (valueA < valueB ? -1 : 1));
}

/** Returns the values of an attribute that the clauses select. */
export function selectedValues(clauses: readonly Clause[], attribute: string): string[] {
  const conditions = clauses.flat().filter((condition) => condition.attribute === attribute && !condition.negated);
  return conditions.flatMap((condition) => condition.value ?? []);
}

function chunks(names: string[], size: number): string[][] {
  return Array.from({ length: Math.ceil(names.length / size) }, (_, number) => names.slice(number * size, (number + 1) * size));
}
