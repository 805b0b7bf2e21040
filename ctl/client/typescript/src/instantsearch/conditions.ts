// Represents refinements in conjunctive normal form, and writes them as a Tidal filter.

import { InvalidError } from "../errors.js";
import { quote } from "../values.js";

/** A test of one attribute. */
export interface Condition {
  attribute: string;
  negated: boolean;
  /** What follows the colon in Tidal's syntax, such as `"Acme"` or `>=5`. */
  test: string;
  /** For a test of equality, the value without quotes. */
  value?: string;
}

/** Conditions of which at least one must hold. */
export type Clause = Condition[];

/** The source of a regular expression that matches a decimal number. */
export const numberPattern = String.raw`-?(?:\d+(?:\.\d+)?|\.\d+)(?:[eE][-+]?\d+)?`;

// The maximum number of conditions in a filter.
const mostConditions = 16;

/** Returns the condition that an attribute has a value. */
export function equality(attribute: string, value: string): Condition {
  return { attribute, negated: false, test: quote(value), value };
}

/** Returns the condition that an attribute has a number from low to high. */
export function range(attribute: string, low: string, high: string): Condition {
  return { attribute, negated: false, test: `${low}..${high}` };
}

/** Returns the condition for one of the operators <, <=, =, !=, >= and >. */
export function comparison(attribute: string, operator: string, bound: string): Condition {
  // Unlike an equality, a range also matches numeric strings such as "25.00", as the other operators do.
  if (operator === "=") return range(attribute, bound, bound);

  const test = operator === "!=" ? `<${bound}|>${bound}` : `${operator}${bound}`;
  return { attribute, negated: false, test };
}

/** Returns the opposite of a condition. */
export function negation(condition: Condition): Condition {
  return { ...condition, negated: !condition.negated };
}

/**
 * Returns a Tidal filter that requires all clauses and all of the further filters, or undefined if there are none.
 *
 * Throws an InvalidError if the clauses need more conditions than a filter can have.
 */
export function toFilter(clauses: readonly Clause[], further: readonly (string | null | undefined)[]): string | undefined {
  const exclusions = clauses.filter(isExclusion).flat();
  const groups = [
    ...clauses.filter((clause) => !isExclusion(clause)).map(alternativesOf),
    ...mergedByAttribute(exclusions).map((exclusion) => [exclusion]),
  ];

  const count = groups.flat().length;
  if (count > mostConditions) {
    throw new InvalidError(`facetFilters, numericFilters and filters: need ${count} conditions together, limit ${mostConditions}`);
  }

  const parts = [...groups.map(groupText), ...further.map((filter) => enclosed(filter?.trim() ?? ""))];
  return parts.filter((part) => part !== "").join(",") || undefined;
}

function isExclusion(clause: Clause): boolean {
  return clause.length === 1 && clause[0]!.negated;
}

/** Merges the positive conditions on each attribute, so that a list of any length is one condition. */
function alternativesOf(clause: Clause): Condition[] {
  const positive = clause.filter((condition) => !condition.negated);
  const negated = clause.filter((condition) => condition.negated);
  return [...mergedByAttribute(positive), ...negated];
}

/** Joins the tests of each attribute with "|". The conditions must be all positive or all negated. */
function mergedByAttribute(conditions: readonly Condition[]): Condition[] {
  const merged = new Map<string, Condition>();
  for (const { attribute, negated, test } of conditions) {
    const earlier = merged.get(attribute);
    merged.set(attribute, { attribute, negated, test: earlier ? `${earlier.test}|${test}` : test });
  }
  return [...merged.values()];
}

function groupText(conditions: readonly Condition[]): string {
  const text = conditions.map(conditionText).join(" OR ");
  return conditions.length > 1 ? `(${text})` : text;
}

function conditionText({ attribute, negated, test }: Condition): string {
  const sign = negated ? "-" : "";
  const name = attribute === "objectID" ? "id" : quote(attribute);
  return `${sign}${name}:${test}`;
}

/** Puts a filter with a top-level OR in parentheses, which Tidal requires next to other conditions. */
function enclosed(filter: string): string {
  const withoutStrings = filter.replace(/"(?:[^"\\]|\\.)*"/gs, '""');
  const topLevel = withoutStrings.replace(/\([^)]*\)/g, "()");
  return /\sOR\s/.test(topLevel) ? `(${filter})` : filter;
}
