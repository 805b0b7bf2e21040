// Decides which attributes a request asks for, and turns Tidal's results into hits.

import { InvalidError } from "../errors.js";
import type { Attrs, SearchItem, SearchParams } from "../types.js";
import type { Hit } from "./contract.js";
import { pointOf } from "./geo.js";
import { type Style, highlightResult, snippetResult } from "./highlights.js";
import { tagsOf } from "./markup.js";
import type { SearchDefaults } from "./options.js";
import type { WidgetParameters } from "./parameters.js";

/** A result of a search or a feed. */
type Result = Pick<SearchItem, "id" | "attrs" | "distance" | "highlights" | "snippets"> & { explanation?: { pinned?: boolean } | null };

// The length that InstantSearch's users expect if attributesToSnippet gives none.
const defaultSnippetWords = 10;

// Pages trust these fields to be the adapter's, and may insert the marked ones as HTML.
const reservedFields = ["objectID", "_highlightResult", "_snippetResult", "_distance", "_pinned"];

/** Returns the `fields` parameter for attributesToRetrieve, or the default if that is not set. */
export function fieldsOf({ attributesToRetrieve }: WidgetParameters, defaultFields: SearchParams["fields"]): SearchParams["fields"] {
  if (attributesToRetrieve === undefined) return defaultFields;

  const exclusion = attributesToRetrieve.find((name) => name.startsWith("-"));
  if (exclusion !== undefined) throw new InvalidError(`attributesToRetrieve: cannot exclude ${JSON.stringify(exclusion)}; list the attributes to return`);

  return attributesToRetrieve.includes("*") ? undefined : attributesToRetrieve.filter((name) => name !== "objectID");
}

/** Returns the parameters that select a search's attributes, highlights and snippets. */
export function contentOf(parameters: WidgetParameters, defaults: SearchDefaults): Pick<SearchParams, "fields" | "highlight" | "snippet"> {
  const highlight = parameters.attributesToHighlight ?? defaults.highlight ?? ["*"];
  const snippet = named("attributesToSnippet", parameters.attributesToSnippet)?.map(withLength) ?? defaults.snippet;

  // Highlights are offsets, so the text of their attributes has to be returned too.
  const retrieved = fieldsOf(parameters, defaults.fields);
  const isRestricted = retrieved && !retrieved.includes("*");
  const fields = isRestricted ? [...new Set([...retrieved, ...highlight.filter((name) => name !== "*")])] : undefined;
  return { fields, highlight, snippet };
}

/** Returns how the matches of a request are marked. */
export function styleOf(parameters: WidgetParameters): Style {
  return { tags: tagsOf(parameters), query: parameters.query ?? "", ellipsis: parameters.snippetEllipsisText ?? "…" };
}

/** Returns a result as a hit. If `place` is set, the hit also gets those coordinates as _geoloc, where the map widget reads them. */
export function hitOf(result: Result, style: Style, place: SearchParams["place"]): Hit {
  const entries = Object.entries(withoutBigInts(result.attrs) as Attrs);
  const attrs = Object.fromEntries(entries.filter(([name]) => !reservedFields.includes(name)));

  const hit: Hit = { ...attrs, objectID: result.id, _highlightResult: highlightResult(attrs, result.highlights ?? {}, style) };
  if (result.snippets) hit._snippetResult = snippetResult(result.snippets, style);
  if (result.distance !== undefined) hit._distance = result.distance;
  if (result.explanation?.pinned) hit._pinned = true;

  const point = place ? pointOf(attrs, place) : undefined;
  if (point) hit._geoloc = point;
  return hit;
}

function named(parameter: string, attributes: readonly string[] | undefined): readonly string[] | undefined {
  const wildcard = attributes?.find((name) => name === "*" || name.startsWith("*:"));
  if (wildcard !== undefined) throw new InvalidError(`${parameter}: "${wildcard}" is not supported; list the attributes`);
  return attributes;
}

function withLength(snippet: string): string {
  return /:\d+$/.test(snippet) ? snippet : `${snippet}:${defaultSnippetWords}`;
}

/** Replaces each bigint with its digits, because InstantSearch passes hits to JSON.stringify, which rejects a bigint. */
function withoutBigInts(value: unknown): unknown {
  if (typeof value === "bigint") return value.toString();
  if (Array.isArray(value)) return value.map(withoutBigInts);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, withoutBigInts(member)]));
}
