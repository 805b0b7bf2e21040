// Compares what a page displays with a scan of the items.

import assert from "node:assert/strict";
import type { Item } from "./catalogue.ts";
import type { Display, Entry, Passage } from "./display.ts";
import { hitsPerPage, listLimit } from "./pages/setup.ts";
import { type List, type Scan, wordTests, wordsOf } from "./scan.ts";

/** Checks every count, bound and hit on the page. */
export function checkDisplay(display: Display, scan: Scan, infinite: boolean): void {
  assert.equal(display.injected, 0, "an item's text has become HTML");
  assert.equal(display.total, scan.count(scan.matches()), "the number of hits");

  for (const list of ["brand", "tags", "features", "material"] as const) {
    checkList(list, display.lists[list], scan.listCounts(list), scan.choices[list]);
  }
  checkCategories(display.lists.categories, scan);
  checkNumbers(display, scan);
  checkHits(display, scan, infinite);
}

/** Checks that a list displays the selected values and then the most frequent ones, with the given counts. */
export function checkList(list: List, entries: Entry[], counts: Map<string, number>, selected: string[]): void {
  for (const entry of entries) {
    assert.deepEqual(entry, { value: entry.value, count: counts.get(entry.value) ?? 0, selected: selected.includes(entry.value) }, list);
  }

  const omitted = [...counts].filter(([value]) => !entries.some((entry) => entry.value === value));
  const lowestCount = Math.min(...entries.filter((entry) => !entry.selected).map((entry) => entry.count));
  for (const [value, count] of omitted) {
    assert.equal(entries.length, listLimit, `${list} has room for ${value}`);
    assert.ok(count <= lowestCount, `${list} omits the frequent value ${value}`);
  }
}

/** Checks that the selected values that have matches are displayed, so that the visitor can clear them. */
export function checkSelections(display: Display, scan: Scan): void {
  for (const list of ["brand", "tags", "features", "material"] as const) {
    const counts = scan.listCounts(list);
    const expected = scan.choices[list].filter((value) => counts.has(value));
    const displayed = display.lists[list].filter((entry) => entry.selected && entry.count > 0);
    assert.deepEqual(displayed.map((entry) => entry.value).sort(), expected.sort(), `the selected values of ${list}`);
  }
}

function checkCategories(entries: Entry[], scan: Scan): void {
  const isOpen = (path: string): boolean => `${scan.choices.categories} > `.startsWith(`${path} > `);
  const parentOf = (path: string): string => path.split(" > ").slice(0, -1).join(" > ");
  const pathsOf = (item: Item): string[] => Object.values(item.categories);

  // A category is counted on its parent's page, with that page's campaign. Only the selected one is counted on its own page.
  const selected = scan.choices.categories;
  const counts = new Map<string, number>();
  const steps = selected === "" ? [] : selected.split(" > ");
  for (let depth = 0; depth <= steps.length; depth++) {
    const parent = steps.slice(0, depth).join(" > ");
    const children = scan.counts(scan.with({ categories: parent }).matches(), (item) => pathsOf(item).filter((path) => parentOf(path) === parent));
    for (const [path, count] of children) counts.set(path, count);
  }
  if (counts.has(selected) || scan.matches().length > 0) counts.set(selected, scan.count(scan.matches()));
  counts.delete("");

  const expected = [...counts].map(([value, count]) => ({ value, count, selected: isOpen(value) }));

  const byValue = (a: Entry, b: Entry): number => (a.value < b.value ? -1 : 1);
  assert.deepEqual(entries.toSorted(byValue), expected.sort(byValue));
}

function checkNumbers({ price, slider, stock }: Display, scan: Scan): void {
  const prices = scan.matches("price").flatMap((item) => item.price ?? []);
  if (prices.length > 0) {
    // The widget rounds its limits outwards. Adding 0 turns -0 into 0.
    assert.deepEqual(price, { min: Math.floor(Math.min(...prices)), max: Math.ceil(Math.max(...prices)) + 0 });
  }

  // The remaining numbers are only in the plain page.
  if (!slider) return;

  // The widget disables a slider that has fewer than two values, and gives it limits of its own.
  const temperatures = scan.matches("temperature").map((item) => item.temperature);
  if (new Set(temperatures).size > 1) {
    assert.deepEqual([slider.min, slider.max], [Math.min(...temperatures), Math.max(...temperatures)]);
  }

  assert.equal(Number(stock), scan.count(scan.matches("stock").filter((item) => item.in_stock)), "the toggle's count");
}

function checkHits({ hits, hasNextPage, total }: Display, scan: Scan, infinite: boolean): void {
  const { page, query } = scan.choices;
  const start = infinite ? 0 : page * hitsPerPage;
  const end = Math.min((page + 1) * hitsPerPage, total);
  assert.equal(hits.length, end - start, "the length of the page");
  assert.equal(hasNextPage, end < total, "whether there is a next page");

  const matches = new Map(scan.matches().map((item) => [item.id, item]));
  const items = hits.map(({ id }) => matches.get(id) ?? assert.fail(`the hit ${id} is not a match`));
  assert.equal(scan.count(items), items.length, "a hit or a product is repeated");

  const ranking = scan.ranking().slice(start, end);
  assert.deepEqual(items.map((item) => item.id), ranking.map((item, position) => (item ?? items[position]!).id));

  hits.forEach(({ passages }, position) => checkPassages(passages, items[position]!, query));
}

function checkPassages({ snippet, html, ...highlights }: Record<string, Passage>, item: Item, query: string): void {
  const tests = wordTests(query);
  const passageOf = (text: string): Passage => ({ text, marks: wordsOf(text).filter((word) => tests.some((matches) => matches(word))) });

  assert.deepEqual(highlights, {
    title: passageOf(item.title),
    maker: passageOf(item.maker.name),
    notes: passageOf(item.notes.join(", ")),
    author: passageOf(item.authors[1]!.name!),
  });
  if (html) assert.deepEqual(html, passageOf(item.title));

  const excerpt = snippet!.text.replace(/^…|…$/g, "");
  assert.equal(excerpt.split(" ").length, 5, `the length of the snippet ${excerpt}`);
  assert.ok(item.description.includes(excerpt), `the snippet ${excerpt} is not from the description`);

  const before = item.description.startsWith(excerpt) ? "" : "…";
  const after = item.description.endsWith(excerpt) ? "" : "…";
  assert.deepEqual(snippet, { text: before + excerpt + after, marks: passageOf(item.description).marks });
}
