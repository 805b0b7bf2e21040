// Reads what a page displays. Both libraries use the same class names.

import type { List } from "./scan.ts";

/** An entry of a refinement list or a menu. */
export interface Entry {
  /** In a hierarchical menu, the entry's whole path. */
  value: string;
  count: number;
  selected: boolean;
}

/** A highlighted attribute or a snippet. */
export interface Passage {
  text: string;
  marks: string[];
}

export interface Display {
  total: number;
  /** Each hit's id, and its passages by class name. */
  hits: { id: string; passages: Record<string, Passage> }[];
  lists: Record<List | "categories", Entry[]>;
  /** The toggle's label, which is its count in the plain page. */
  stock: string;
  price: { min: number; max: number };
  slider: { min: number; max: number } | undefined;
  hasNextPage: boolean;
  /** The number of elements that can only have come from an item's text. */
  injected: number;
}

/** Returns what the current page displays. It runs in the browser, so it cannot use anything outside its body. */
export function readDisplay(): Display {
  const all = (selector: string, root: ParentNode = document): HTMLElement[] => [...root.querySelectorAll<HTMLElement>(selector)];
  const numberIn = (element: Element | undefined, attribute: string): number => Number(element?.getAttribute(attribute));

  // The adapter breaks up text that looks like a highlight's tag with an invisible word joiner.
  const textOf = (element: Element | undefined): string => element?.textContent.replaceAll("\u2060", "") ?? "";

  function pathOf(item: Element): string {
    const label = textOf(all('[class$="-labelText"], [class$="Menu-label"]', item)[0]);
    const parent = item.parentElement!.closest("li");
    return parent ? `${pathOf(parent)} > ${label}` : label;
  }

  function entriesOf(id: string): Entry[] {
    return all(`#${id} li`).map((item) => ({
      value: pathOf(item),
      count: Number(textOf(all('[class$="-count"]', item)[0])),
      selected: item.className.includes("--selected"),
    }));
  }

  function passagesOf(article: Element): Record<string, Passage> {
    const passages = all("p", article).map((p): [string, Passage] => [p.className, { text: textOf(p), marks: all("mark", p).map(textOf) }]);
    return Object.fromEntries(passages);
  }

  const [minInput, maxInput] = all("#price input");
  const [lower, upper] = all("#temperature [role=slider]");
  return {
    total: Number(textOf(all("#stats")[0])),
    hits: all("#hits article").map((article) => ({ id: article.dataset.id!, passages: passagesOf(article) })),
    lists: {
      brand: entriesOf("brand"),
      tags: entriesOf("tags"),
      features: entriesOf("features"),
      material: entriesOf("material"),
      categories: entriesOf("categories"),
    },
    stock: textOf(all("#stock")[0]),
    price: { min: numberIn(minInput, "placeholder"), max: numberIn(maxInput, "placeholder") },
    slider: lower && { min: numberIn(lower, "aria-valuemin"), max: numberIn(upper, "aria-valuemax") },
    hasNextPage: all(".ais-Pagination-item--nextPage a, .ais-InfiniteHits-loadMore:enabled").length > 0,
    injected: all("body img, body script, body b, body i").length,
  };
}
