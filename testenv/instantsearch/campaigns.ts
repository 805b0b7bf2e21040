// Generates merchandising rules: one for every search, and one for each category, material and brand.

import { type Rule, quote } from "tidaldb";
import type { Item } from "./catalogue.ts";
import { categoryLevels, hitsPerPage } from "./pages/setup.ts";
import type { Random } from "./random.ts";
import type { Choices } from "./scan.ts";

/** A rule in the terms of the test oracle. */
export interface Campaign {
  /** The filter that the rule names. Without one, it applies to every search. */
  filter?: string;
  appliesTo(choices: Choices): boolean;
  pinned: Item;
  position: number;
  hidden: Item[];
}

/** Returns campaigns for the items. Those that can apply together have different positions, and no two share a product. */
export function campaignsOf(items: readonly Item[], random: Random): Campaign[] {
  const campaigns: Campaign[] = [];
  const usedProducts = new Set<string>();

  function add(position: number, candidates: readonly Item[], condition: Pick<Campaign, "filter" | "appliesTo">): void {
    const free = candidates.filter((item) => !usedProducts.has(item.product));
    if (free.length === 0) return;

    const pinned = random.pick(free);
    const others = free.filter((item) => item.product !== pinned.product);
    const hidden = others.length === 0 ? [] : [random.pick(others)];
    for (const item of [pinned, ...hidden]) usedProducts.add(item.product);
    campaigns.push({ ...condition, pinned, position, hidden });
  }

  add(2, items, { appliesTo: () => true });
  add(hitsPerPage + 1, items, { appliesTo: () => true });

  for (const [level, name] of (["lvl0", "lvl1"] as const).entries()) {
    for (const [path, members] of Map.groupBy(items, (item) => item.categories[name])) {
      add(1, members, { filter: `${categoryLevels[level]}:${quote(path)}`, appliesTo: ({ categories }) => categories === path });
    }
  }
  for (const [value, members] of Map.groupBy(items, (item) => item["g:material"])) {
    add(4, members, { filter: `"g:material":${quote(value)}`, appliesTo: ({ material }) => material[0] === value });
  }
  for (const [value, members] of Map.groupBy(items, (item) => item.brand)) {
    if (value === undefined) continue;
    add(5, members, { filter: `brand:${quote(value)}`, appliesTo: ({ brand }) => brand.length === 1 && brand[0] === value });
  }
  return campaigns;
}

/** Returns the campaigns as a collection's search.rules. */
export function rulesOf(campaigns: readonly Campaign[]): Record<string, Rule> {
  const entries = campaigns.map(({ filter, pinned, position, hidden }, number): [string, Rule] => {
    const condition: Rule = filter === undefined ? { query: "", match: "contains" } : { filter };
    return [`campaign-${number}`, { ...condition, pin: [{ id: pinned.id, position }], hide: hidden.map((item) => item.id) }];
  });
  return Object.fromEntries(entries);
}
