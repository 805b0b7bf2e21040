// Uses a page's widgets at random, and checks the page after every click and keystroke.

import assert from "node:assert/strict";
import { vocabulary } from "./catalogue.ts";
import { checkDisplay, checkList, checkSelections } from "./checks.ts";
import type { Display } from "./display.ts";
import { areas, orders, yearRanges } from "./pages/setup.ts";
import type { Random } from "./random.ts";
import { type Choices, type List, Scan, type Stock, cleared, initialChoices, searchedWords, wordsOf } from "./scan.ts";
import type { Tab } from "./tab.ts";

/** The collection and the kind of page that a shopper uses. */
export interface Shop extends Stock {
  infinite: boolean;
}

/** Performs an action. It does nothing if the page does not offer the action at the moment. */
type Action = (display: Display) => Promise<void>;

export class Shopper {
  readonly #tab: Tab;
  readonly #shop: Shop;
  readonly #random: Random;
  #choices = initialChoices;
  #checks = 0;

  constructor(tab: Tab, shop: Shop, random: Random) {
    this.#tab = tab;
    this.#shop = shop;
    this.#random = random;
  }

  /** Performs random actions until the page has been checked the given number of times. */
  async browse(checks: number): Promise<void> {
    const actions: Action[] = [
      (display) => this.#toggle("brand", display),
      (display) => this.#toggle("brand", display),
      (display) => this.#toggle("tags", display),
      (display) => this.#toggle("tags", display),
      (display) => this.#toggle("features", display),
      (display) => this.#toggle("material", display),
      (display) => this.#openCategory(display),
      (display) => this.#openCategory(display),
      (display) => this.#limitPrice(display),
      (display) => this.#slide(display),
      (display) => this.#turnPage(display),
      (display) => this.#turnPage(display),
      () => this.#searchList("brand"),
      () => this.#searchList("tags"),
      () => this.#toggleStock(),
      () => this.#chooseYears(),
      () => this.#moveMap(),
      () => this.#sort(),
      () => this.#type(),
    ];

    await this.#check();
    while (this.#checks < checks) {
      const display = await this.#tab.display();
      const isDeadEnd = display.total < 4 && this.#random.fraction() < 0.5;
      await (isDeadEnd ? this.#clear() : this.#random.pick(actions)(display));
    }
  }

  #scan(): Scan {
    return new Scan(this.#shop, this.#choices);
  }

  async #check(): Promise<void> {
    const display = await this.#tab.display();
    const scan = this.#scan();
    checkDisplay(display, scan, this.#shop.infinite);
    checkSelections(display, scan);
    this.#checks++;
  }

  /** Performs an action that changes the choices as given, and checks the resulting page. Any change returns to the first page. */
  async #change(change: Partial<Choices>, action: () => Promise<unknown>): Promise<void> {
    this.#choices = { ...this.#choices, page: 0, ...change };
    try {
      await this.#tab.search(action);
      await this.#check();
    } catch (cause) {
      throw new Error(`after the change ${JSON.stringify(change)}, the page is wrong for ${JSON.stringify(this.#choices)}`, { cause });
    }
  }

  /** Clicks without Playwright's checks for visibility and stability, which take several frames. */
  #click(selector: string, position = 0): Promise<void> {
    return this.#tab.page.evaluate(([all, nth]) => document.querySelectorAll<HTMLElement>(all)[nth]!.click(), [selector, position] as const);
  }

  async #has(widget: string): Promise<boolean> {
    return (await this.#tab.page.locator(`#${widget}`).count()) > 0;
  }

  async #toggle(list: List, { lists }: Display): Promise<void> {
    if (lists[list].length === 0) return;

    const position = this.#random.integer(0, lists[list].length - 1);
    const { value, selected } = lists[list][position]!;
    const others = list === "material" ? [] : this.#choices[list].filter((other) => other !== value);
    await this.#change({ [list]: selected ? others : [...others, value] }, () => this.#click(`#${list} li :is(a, input)`, position));
  }

  /** Types a letter into a list's search box, checks the values that it finds, and toggles one of them. */
  async #searchList(list: "brand" | "tags"): Promise<void> {
    const { page } = this.#tab;
    const counts = this.#scan().searchedCounts(list);
    const initials = [...counts.keys()].flatMap(wordsOf).map((word) => word[0]!);
    if (initials.length === 0) return;

    const letter = this.#random.pick(initials);
    await this.#tab.inOneRequest(async () => {
      await page.locator(`#${list} input[type=search]`).press(letter);
      await page.locator(`#${list} mark`).first().waitFor({ state: "attached" });
    });

    const display = await this.#tab.display();
    const found = [...counts].filter(([value]) => wordsOf(value).some((word) => word.startsWith(letter)));
    assert.equal(display.injected, 0, "a facet value has become HTML");
    checkList(list, display.lists[list], new Map(found), this.#choices[list]);

    await this.#toggle(list, display);
  }

  async #openCategory({ lists: { categories } }: Display): Promise<void> {
    if (categories.length === 0) return;

    // A click on an open category closes it.
    const position = this.#random.integer(0, categories.length - 1);
    const { value, selected } = categories[position]!;
    const parent = value.split(" > ").slice(0, -1).join(" > ");
    await this.#change({ categories: selected ? parent : value }, () => this.#click("#categories a", position));
  }

  async #toggleStock(): Promise<void> {
    await this.#change({ stock: !this.#choices.stock }, () => this.#click("#stock input"));
  }

  async #limitPrice({ price: bounds }: Display): Promise<void> {
    // The widget ignores a limit that is not strictly within the bounds.
    const third = Math.floor((bounds.max - bounds.min) / 3);
    if (!(third >= 1)) return;

    const price = { min: bounds.min + this.#random.integer(1, third), max: bounds.max - this.#random.integer(1, third) };
    if (price.min === this.#choices.price.min && price.max === this.#choices.price.max) return;

    const inputs = this.#tab.page.locator("#price input");
    await inputs.first().fill(String(price.min));
    await inputs.last().fill(String(price.max));
    await this.#change({ price }, () => this.#click("#price button"));
  }

  /** Moves the slider and returns it. If it stayed, the widget would refine itself whenever another change moved its limits past the handle. */
  async #slide({ slider }: Display): Promise<void> {
    if (!slider || slider.min + 2 >= slider.max) return;

    const handle = this.#tab.page.locator("#temperature [role=slider]").first();
    await this.#change({ temperature: slider.min + 1 }, () => handle.press("ArrowRight"));
    await this.#change({ temperature: slider.min + 2 }, () => handle.press("ArrowRight"));
    await this.#change({ temperature: -Infinity }, () => handle.press("Home"));
  }

  async #chooseYears(): Promise<void> {
    const year = this.#random.integer(0, yearRanges.length - 1);
    if (year === this.#choices.year || !(await this.#has("year"))) return;

    await this.#change({ year }, () => this.#click("#year input", year));
  }

  async #moveMap(): Promise<void> {
    const map = this.#random.pick([undefined, ...areas.keys()]);
    if (map === this.#choices.map || !(await this.#has("map"))) return;

    await this.#change({ map }, () => this.#tab.page.selectOption("#map select", String(map ?? "")));
  }

  async #sort(): Promise<void> {
    const order = this.#random.pick(orders.filter((other) => other !== this.#choices.order));
    await this.#change({ order }, () => this.#tab.page.selectOption("#order select", { index: orders.indexOf(order) }));
  }

  async #turnPage({ hasNextPage }: Display): Promise<void> {
    if (!hasNextPage) return;

    await this.#change({ page: this.#choices.page + 1 }, () => this.#click(".ais-Pagination-item--nextPage a, .ais-InfiniteHits-loadMore"));
  }

  /** Pastes a word and types the beginning of another, or else empties the search box. Two words make Tidal return partial matches too. */
  async #type(): Promise<void> {
    const box = this.#tab.page.locator("#query input");
    if (this.#choices.query !== "") return this.#change({ query: "" }, () => box.fill(""));

    // If no item had both words, Tidal would drop one of them.
    const words = searchedWords(this.#random.pick(this.#shop.items)).filter((word) => vocabulary.includes(word));
    const [first, second = ""] = new Set(words);
    await this.#change({ query: `${first} ` }, () => box.fill(`${first} `));

    for (const letter of second.slice(0, 3)) {
      await this.#change({ query: this.#choices.query + letter }, () => box.press(letter));
    }
  }

  async #clear(): Promise<void> {
    const isRefined = await this.#tab.page.locator("#clear button").isEnabled();
    if (isRefined) await this.#change(cleared, () => this.#click("#clear button"));
  }
}
