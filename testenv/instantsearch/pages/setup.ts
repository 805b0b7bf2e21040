// What both pages and the test agree on.

import type { AdapterOptions } from "tidaldb/instantsearch";

/** The test's choices for a page, which it passes as JSON in the URL. */
export interface Setup {
  endpoint: string;
  user: string;
  collection: string;
  adapter: Pick<AdapterOptions, "search" | "signals" | "ranges">;
  /** Whether the page has infinite hits instead of pagination. */
  infinite: boolean;
  escapeHTML: boolean;
  /** Further parameters for the configure widget. */
  configure: Record<string, unknown>;
  /** If set, the page also has recommendation widgets, and this is the item that the related products are for. */
  relatedTo?: string;
}

/** The attributes of an item. */
export type Product = {
  product: string;
  title: string;
  description: string;
  notes: string[];
  maker: { name: string };
  authors: { name?: string }[];
  brand?: string;
  tags: string[];
  features: string[];
  "g:material": string;
  categories: { lvl0: string; lvl1: string; lvl2: string };
  price?: number;
  temperature: number;
  year: number;
  in_stock: boolean;
  _geoloc: { lat: number; lng: number };
};

export const hitsPerPage = 7;

/** Lists are shorter than their facets, so that some selected values are not among the most frequent ones. */
export const listLimit = 6;

export const recommendationLimit = 4;

export const categoryLevels = ["categories.lvl0", "categories.lvl1", "categories.lvl2"];

/** The suffixes of the index names in the sortBy widget. */
export const orders = ["", "/sort/price:asc", "/sort/price:desc"];

export const yearRanges: { label: string; start?: number; end?: number }[] = [
  { label: "all" },
  { label: "until 2003", end: 2003 },
  { label: "2005", start: 2005, end: 2005 },
  { label: "2002 to 2007", start: 2002, end: 2007 },
  { label: "from 2006", start: 2006 },
];

/** The areas that the map can show. The second one crosses the date line. */
export const areas = [
  { northEast: { lat: 50, lng: 120 }, southWest: { lat: -40.5, lng: -100 } },
  { northEast: { lat: 60, lng: -60 }, southWest: { lat: -60, lng: 70 } },
];
