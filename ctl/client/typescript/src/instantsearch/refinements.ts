// Parses the parameters in which the widgets send their refinements.

import { InvalidError } from "../errors.js";
import { type Clause, type Condition, comparison, equality, negation, numberPattern, range } from "./conditions.js";
import { parseExpression } from "./expressions.js";
import type { FilterList, WidgetParameters } from "./parameters.js";

const comparisonPattern = new RegExp(String.raw`^(.+?)\s*(<=|>=|!=|=|<|>)\s*(${numberPattern})\s*$`, "s");
const rangePattern = new RegExp(String.raw`^(.+?)\s*:\s*(${numberPattern})\s+TO\s+(${numberPattern})\s*$`, "s");

/**
 * Returns the clauses of facetFilters, numericFilters and filters. Throws an InvalidError for one that cannot be parsed.
 *
 * facetNames lists the page's facets, which tell where an attribute with a colon in its name ends.
 */
export function clausesOf(parameters: WidgetParameters, facetNames: readonly string[]): Clause[] {
  return [
    ...parseList("facetFilters", parameters.facetFilters, (filter) => parseFacetFilter(filter, facetNames)),
    ...parseList("numericFilters", parameters.numericFilters, parseNumericFilter),
    ...parseExpression(parameters.filters ?? ""),
  ];
}

function parseList(name: string, list: FilterList | undefined, parse: (filter: string) => Condition): Clause[] {
  if (list === undefined || list === "") return [];

  if (typeof list === "string") {
    // Algolia also reads a string as JSON or as a comma-separated list, so it could mean several filters.
    if (/^[[(]|,/.test(list)) throw new InvalidError(`${name}: the string ${JSON.stringify(list)} is ambiguous; pass an array`);
    return [[parse(list)]];
  }

  const clauses = list.map((entry) => (typeof entry === "string" ? [parse(entry)] : entry.map(parse)));
  return clauses.filter((clause) => clause.length > 0);
}

function parseFacetFilter(filter: string, facetNames: readonly string[]): Condition {
  const candidates = facetNames.filter((name) => filter.startsWith(`${name}:`));
  const colon = Math.max(filter.indexOf(":"), ...candidates.map((name) => name.length));
  if (colon < 1) throw new InvalidError(`facetFilters: expected ATTRIBUTE:VALUE, got ${JSON.stringify(filter)}`);

  // A leading minus negates the filter. The widgets put a backslash before a minus that belongs to the value.
  const written = filter.slice(colon + 1);
  const isNegated = written.startsWith("-");
  const escaped = isNegated ? written.slice(1) : written;

  const condition = equality(filter.slice(0, colon), escaped.replace(/^\\-/, "-"));
  return isNegated ? negation(condition) : condition;
}

function parseNumericFilter(filter: string): Condition {
  const compared = comparisonPattern.exec(filter);
  if (compared) return comparison(compared[1]!, compared[2]!, compared[3]!);

  const bounded = rangePattern.exec(filter);
  if (bounded) return range(bounded[1]!, bounded[2]!, bounded[3]!);

  throw new InvalidError(`numericFilters: expected a comparison such as price>=10 or a range such as price:10 TO 20, got ${JSON.stringify(filter)}`);
}
