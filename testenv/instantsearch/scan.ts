// The test oracle: it computes what a page should display by scanning the items, without InstantSearch or Tidal.

import type { Campaign } from "./campaigns.ts";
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

/** A collection, and how a page counts its items. */
export interface Stock {
  items: readonly Item[];
  campaigns: readonly Campaign[];
  /** Whether the variants of a product count as one. */
  distinct: boolean;
}

/** The items of a collection as a page with given choices sees them. */
export class Scan {
  readonly choices: Choices;
  readonly #stock: Stock;
  readonly #campaigns: Campaign[];

  constructor(stock: Stock, choices: Choices) {
    this.choices = choices;
    this.#stock = stock;
    this.#campaigns = stock.campaigns.filter((campaign) => campaign.appliesTo(choices));
  }

  /** Returns the scan for other choices, to which other campaigns may apply. */
  with(change: Partial<Choices>): Scan {
    return new Scan(this.#stock, { ...this.choices, ...change });
  }

  /** Returns the items that satisfy all refinements, or all but the ignored one. A pinned item need not match the query. */
  matches(ignored?: keyof typeof cleared): Item[] {
    if (ignored) return this.with({ [ignored]: cleared[ignored] }).matches();

    const hidden = this.#campaigns.flatMap((campaign) => campaign.hidden);
    const pinned = this.pins().map((campaign) => campaign.pinned);
    const isMatch = (item: Item): boolean => this.#passesFilters(item) && tests.query(item, this.choices);
    return this.#stock.items.filter((item) => pinned.includes(item) || (!hidden.includes(item) && isMatch(item)));
  }

  /** Returns the campaigns whose pins take effect, ordered by position. Sorting turns pins off. */
  pins(): Campaign[] {
    if (this.choices.order !== "") return [];
    return this.#campaigns.filter(({ pinned }) => this.#passesFilters(pinned)).sort((a, b) => a.position - b.position);
  }

  #passesFilters(item: Item): boolean {
    return Object.entries(tests).every(([name, passes]) => name === "query" || passes(item, this.choices));
  }

  /** Returns the key that an item is counted under. */
  groupOf(item: Item): string {
    return this.#stock.distinct ? item.product : item.id;
  }

  count(items: readonly Item[]): number {
    return new Set(items.map((item) => this.groupOf(item))).size;
  }

  /** Returns the count of each value among the items. */
  counts(items: readonly Item[], values: (item: Item) => string[]): Map<string, number> {
    const all = new Set(items.flatMap(values));
    return new Map([...all].map((value) => [value, this.count(items.filter((item) => values(item).includes(value)))]));
  }

  /** Returns the counts of a list as a search for its values finds them. Only an AND list is narrowed by its own selection. */
  searchedCounts(list: List): Map<string, number> {
    const items = this.matches(list === "features" ? undefined : list);
    return this.counts(items, (item) => valuesOf(item, list));
  }

  /** Returns the counts of a list. Those of the selected values describe the hits, whichever campaigns the selection brings. */
  listCounts(list: List): Map<string, number> {
    const counts = this.searchedCounts(list);
    const ofHits = this.counts(this.matches(), (item) => valuesOf(item, list));
    for (const value of this.choices[list]) {
      counts.delete(value);
      if (ofHits.has(value)) counts.set(value, ofHits.get(value)!);
    }
    return counts;
  }

  /** Returns the hits of all pages in order. An entry is undefined if it is ranked by relevance. */
  ranking(): (Item | undefined)[] {
    const { order, query } = this.choices;

    // Items without a price come last in both directions. Without signals, the default order is by id.
    const direction = order.endsWith("desc") ? -1 : 1;
    const key = ({ price }: Item): number => (price === undefined ? Number.MAX_VALUE : direction * price);
    const byPrice = (a: Item, b: Item): number => (order === "" ? 0 : key(a) - key(b));
    const sorted = this.matches().sort((a, b) => byPrice(a, b) || (a.id < b.id ? -1 : 1));

    const groups = Map.groupBy(sorted, (item) => this.groupOf(item));
    for (const { pinned } of this.pins()) groups.delete(this.groupOf(pinned));

    const isByRelevance = order === "" && query !== "";
    const ranking = [...groups.values()].map((variants) => (isByRelevance ? undefined : variants[0]));
    for (const { pinned, position } of this.pins()) ranking.splice(position - 1, 0, pinned);
    return ranking;
  }
}
