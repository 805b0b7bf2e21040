// Validates the widgets' parameters. Any parameter that is not listed here is refused, because ignoring it could change the results.

import { InvalidError } from "../errors.js";
import { plain } from "../options.js";

/** Filters that must all hold. In a nested array, one of them must. */
export type FilterList = string | readonly (string | readonly string[])[];

/** The parameters that the adapter translates. */
export interface WidgetParameters {
  aroundLatLng?: string;
  aroundRadius?: number | "all";
  attributesToHighlight?: readonly string[];
  attributesToRetrieve?: readonly string[];
  attributesToSnippet?: readonly string[];
  distinct?: boolean | 0 | 1;
  enablePersonalization?: boolean;
  enableRules?: boolean;
  facetFilters?: FilterList;
  facetingAfterDistinct?: boolean;
  facetName?: string;
  facetQuery?: string;
  facets?: string | readonly string[];
  filters?: string;
  highlightPostTag?: string;
  highlightPreTag?: string;
  hitsPerPage?: number;
  insideBoundingBox?: string | readonly (readonly number[])[];
  maxFacetHits?: number;
  maxValuesPerFacet?: number;
  numericFilters?: FilterList;
  page?: number;
  query?: string;
  removeWordsIfNoResults?: "none" | "allOptional";
  snippetEllipsisText?: string;
  typoTolerance?: boolean;
}

/** The name of a parameter that the adapter translates. */
export type ParameterName = keyof WidgetParameters;

/** The values that a parameter accepts. */
export interface Rule {
  expected: string;
  accepts(value: unknown): boolean;
}

function isString(value: unknown): boolean {
  return typeof value === "string";
}

function isStrings(value: unknown): boolean {
  return Array.isArray(value) && value.every(isString);
}

function isStringOrStrings(value: unknown): boolean {
  return isString(value) || isStrings(value);
}

/** Returns a rule that accepts only the given values. */
export function oneOf(...values: unknown[]): Rule {
  const texts = values.map((value) => JSON.stringify(value));
  return { expected: texts.join(" or "), accepts: (value) => texts.includes(JSON.stringify(value)) };
}

/** Returns a rule that accepts the integers from min to max. */
export function integer(min: number, max: number): Rule {
  return {
    expected: `an integer from ${min} to ${max}`,
    accepts: (value) => typeof value === "number" && Number.isInteger(value) && value >= min && value <= max,
  };
}

/** The rule that accepts any string. */
export const text: Rule = { expected: "a string", accepts: isString };

const boolean = oneOf(true, false);
const attributes: Rule = { expected: "an array of attributes", accepts: isStrings };
const filterList: Rule = {
  expected: "an array of strings, or of arrays of strings",
  accepts: (value) => isString(value) || (Array.isArray(value) && value.every(isStringOrStrings)),
};

const rules: Record<ParameterName, Rule> = {
  aroundLatLng: text,
  aroundRadius: { expected: 'a distance in metres or "all"', accepts: (value) => value === "all" || (typeof value === "number" && value > 0) },
  attributesToHighlight: attributes,
  attributesToRetrieve: attributes,
  attributesToSnippet: attributes,
  distinct: oneOf(true, false, 0, 1),
  enablePersonalization: boolean,
  enableRules: boolean,
  facetFilters: filterList,
  facetingAfterDistinct: boolean,
  facetName: text,
  facetQuery: text,
  facets: { expected: attributes.expected, accepts: isStringOrStrings },
  filters: text,
  highlightPostTag: text,
  highlightPreTag: text,
  hitsPerPage: integer(0, 1000),
  insideBoundingBox: {
    expected: "a string, or an array of arrays of numbers",
    accepts: (value) => isString(value) || (Array.isArray(value) && value.every(Array.isArray)),
  },
  maxFacetHits: integer(1, 10_000),
  maxValuesPerFacet: integer(1, 10_000),
  numericFilters: filterList,
  page: integer(0, Number.MAX_SAFE_INTEGER),
  query: text,
  removeWordsIfNoResults: oneOf("none", "allOptional"),
  snippetEllipsisText: text,
  typoTolerance: boolean,
};

/** The parameters of a search for facet values. */
export const facetSearchParameters = Object.keys(rules) as ParameterName[];

/** The parameters of a search for hits. */
export const searchParameters = facetSearchParameters.filter((name) => !["facetName", "facetQuery", "maxFacetHits"].includes(name));

// These only label a request for Algolia's analytics. In Tidal, the token identifies the user.
const analyticsParameters = ["analytics", "analyticsTags", "clickAnalytics", "percentileComputation", "userToken"];

// With these values, a parameter that Tidal lacks asks for what it does anyway.
const harmlessValues = new Map<string, Rule>([
  ["advancedSyntax", oneOf(true)],
  ["aroundLatLngViaIP", oneOf(false)],
  ["enableABTest", oneOf(false)],
  ["getRankingInfo", oneOf(false)],
  ["optionalFilters", oneOf([])],
  ["ruleContexts", oneOf([])],
  ["sortFacetValuesBy", oneOf("count")],
  ["tagFilters", oneOf([], "")],
]);

const alternatives = new Map([
  ["aroundLatLngViaIP", "pass the visitor's position in aroundLatLng"],
  ["getRankingInfo", "with aroundLatLng, each hit has its distance in _distance, and the adapter's option markPinned marks pinned hits"],
  ["insidePolygon", "use insideBoundingBox or aroundRadius"],
  ["length", "use page and hitsPerPage"],
  ["offset", "use page and hitsPerPage"],
  ["optionalFilters", "use the adapter's option search.boost"],
  ["restrictSearchableAttributes", "use the collection's setting search.fields"],
  ["tagFilters", "use facetFilters"],
]);

/** Returns the error for a parameter that has no translation. */
export function unsupported(name: string, alternative: string | undefined = alternatives.get(name)): InvalidError {
  const advice = alternative === undefined ? "" : `; ${alternative}`;
  return new InvalidError(`${name}: is not supported by Tidal's InstantSearch adapter${advice}`);
}

/** Throws an InvalidError that names the parameter unless the rule accepts its value. */
export function check(name: string, value: unknown, rule: Rule): void {
  if (!rule.accepts(value)) throw new InvalidError(`${name}: expected ${rule.expected}, got ${JSON.stringify(value)}`);
}

/** Throws an InvalidError for the first of the fields that has a value. */
export function refuseAll(fields: object): void {
  for (const [name, value] of Object.entries(fields)) {
    if (value !== undefined) throw unsupported(name);
  }
}

/** Returns the parameters that affect the results. Throws an InvalidError for one that is invalid or not among the accepted names. */
export function checkedParameters(given: object | undefined, accepted: readonly ParameterName[]): WidgetParameters {
  const checked: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(plain(given ?? {}, "params"))) {
    const isUnset = value === undefined || value === null;
    const hasNoEffect = analyticsParameters.includes(name) || harmlessValues.get(name)?.accepts(value);
    if (isUnset || hasNoEffect) continue;

    const known = accepted.find((candidate) => candidate === name);
    if (known === undefined) throw unsupported(name);

    check(name, value, rules[known]);
    checked[name] = value;
  }
  return checked;
}
