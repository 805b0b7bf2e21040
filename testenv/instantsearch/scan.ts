// The test oracle: it computes what a page should display by scanning the items, without InstantSearch or Tidal.

import type { Item } from "./catalogue.ts";
import { areas, yearRanges } from "./pages/setup.ts";

/** What the visitor has chosen. The names of the refinements are the ids of their widgets. */
export interface Choices {
  query: string;
  brand: string[];
  tags: string[];
  features: string[];
  material: string[];
  /** The path of the selected category, or "". */
  categories: string;
  stock: boolean;
  price: { min: number; max: number };
  /** The slider's lower handle. */
  temperature: number;
  /** A position in yearRanges. */
  year: number;
  /** A position in areas. */
  map: number | undefined;
  /** An element of orders. */
  order: string;
  page: number;
}

export type Refinement = Exclude<keyof Choices, "order" | "page">;

export type List = "brand" | "tags" | "features" | "material";

/** The choices that the clearRefinements widget resets. */
export const cleared = {
  brand: [], tags: [], features: [], material: [], categories: "", stock: false, price: { min: -Infinity, max: Infinity }, temperature: -Infinity, year: 0,
} satisfies Partial<Choices>;

export const initialChoices: Choices = { ...cleared, query: "", map: undefined, order: "", page: 0 };

/** Returns an item's values in a list. */
export function valuesOf(item: Item, list: List): string[] {
  if (list === "brand") return item.brand === undefined ? [] : [item.brand];
  return list === "material" ? [item["g:material"]] : item[list];
}

/** Splits text into lower-case words without accents. */
export function wordsOf(text: string): string[] {
  const folded = text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();
  return folded.match(/[\p{L}\p{N}]+/gu) ?? [];
}

/** Returns the words of the attributes that the collections search. */
export function searchedWords(item: Item): string[] {
  return wordsOf([item.title, item.description, ...item.notes, item.maker.name, item.authors[1]?.name].join(" "));
}

/** Returns a test for each word of a query. The last one matches as a prefix until a space ends it. */
export function wordTests(query: string): ((word: string) => boolean)[] {
  const typed = wordsOf(query);
  return typed.map((text, position) => {
    const isPrefix = position === typed.length - 1 && !query.endsWith(" ");
    return (word) => (isPrefix ? word.startsWith(text) : word === text);
  });
}

function hasAny(item: Item, list: List, selected: string[]): boolean {
  return selected.length === 0 || valuesOf(item, list).some((value) => selected.includes(value));
}

function isInArea({ _geoloc: { lat, lng } }: Item, { northEast, southWest }: (typeof areas)[number]): boolean {
  const degreesEastOfEdge = (longitude: number): number => (longitude - southWest.lng + 360) % 360;
  return lat >= southWest.lat && lat <= northEast.lat && degreesEastOfEdge(lng) <= degreesEastOfEdge(northEast.lng);
}

const tests: Record<Refinement, (item: Item, choices: Choices) => boolean> = {
  query: (item, { query }) => wordTests(query).every((matches) => searchedWords(item).some(matches)),
  brand: (item, { brand }) => hasAny(item, "brand", brand),
  tags: (item, { tags }) => hasAny(item, "tags", tags),
  features: (item, { features }) => features.every((feature) => item.features.includes(feature)),
  material: (item, { material }) => hasAny(item, "material", material),
  categories: (item, { categories }) => categories === "" || Object.values(item.categories).includes(categories),
  stock: (item, { stock }) => !stock || item.in_stock,
  price: ({ price }, { price: { min, max } }) => (price === undefined ? min === -Infinity : price >= min && price <= max),
  temperature: (item, { temperature }) => item.temperature >= temperature,
  year: (item, { year }) => item.year >= (yearRanges[year]!.start ?? 0) && item.year <= (yearRanges[year]!.end ?? Infinity),
  map: (item, { map }) => map === undefined || isInArea(item, areas[map]!),
};

/** The items of a collection as a page with given choices sees them. */
export class Scan {
  readonly choices: Choices;
  readonly #distinct: boolean;
  readonly #failures: { item: Item; failed: string[] }[];

  /** With distinct, the variants of a product count as one. */
  constructor(items: readonly Item[], choices: Choices, distinct: boolean) {
    this.choices = choices;
    this.#distinct = distinct;
    this.#failures = items.map((item) => {
      const failed = Object.entries(tests).filter(([, passes]) => !passes(item, choices));
      return { item, failed: failed.map(([name]) => name) };
    });
  }

  /** Returns the items that satisfy all refinements, or all but the ignored one. */
  matches(ignored?: Refinement): Item[] {
    return this.#failures.filter(({ failed }) => failed.every((name) => name === ignored)).map(({ item }) => item);
  }

  /** Returns the key that an item is counted under. */
  groupOf(item: Item): string {
    return this.#distinct ? item.product : item.id;
  }

  count(items: readonly Item[]): number {
    return new Set(items.map((item) => this.groupOf(item))).size;
  }

  /** Returns the count of each value among the items. */
  counts(items: readonly Item[], values: (item: Item) => string[]): Map<string, number> {
    const all = new Set(items.flatMap(values));
    return new Map([...all].map((value) => [value, this.count(items.filter((item) => values(item).includes(value)))]));
  }

  /** Returns the counts of a list. Only an AND list is narrowed by its own selection. */
  listCounts(list: List): Map<string, number> {
    const items = this.matches(list === "features" ? undefined : list);
    return this.counts(items, (item) => valuesOf(item, list));
  }

  /** Returns the hits of all pages in order, or undefined if they are ranked by relevance. */
  ranking(): Item[] | undefined {
    const { order, query } = this.choices;
    if (order === "" && query !== "") return undefined;

    // Items without a price come last in both directions. Without signals, the default order is by id.
    const direction = order.endsWith("desc") ? -1 : 1;
    const key = ({ price }: Item): number => (price === undefined ? Number.MAX_VALUE : direction * price);
    const byPrice = (a: Item, b: Item): number => (order === "" ? 0 : key(a) - key(b));
    const sorted = this.matches().sort((a, b) => byPrice(a, b) || (a.id < b.id ? -1 : 1));

    const groups = Map.groupBy(sorted, (item) => this.groupOf(item));
    return [...groups.values()].map((variants) => variants[0]!);
  }
}
