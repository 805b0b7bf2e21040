// Generates four weeks of shopping, so that the shop has bestsellers, trends and recommendations from its first visitor on.

import { kinds, pastimes } from "./kinds.ts";
import type { Product } from "./products.ts";
import { Random } from "./random.ts";

/** A row of the events file. */
export interface ShopEvent {
  user: string;
  item: string;
  event: "view" | "cart";
  time: string;
}

const shoppers = 4000;
const trendingProducts = 8;

const minute = 60_000;
const hour = 60 * minute;
const day = 24 * hour;

/** Returns a view of a product, and sometimes its addition to the cart. */
function lookAt(random: Random, user: string, product: Product, at: number): ShopEvent[] {
  const item = random.pick(product.variants, 3).id;
  const view: ShopEvent = { user, item, event: "view", time: new Date(at).toISOString() };

  return random.chance(0.12) ? [view, { ...view, event: "cart" }] : [view];
}

/** Returns one visit, in which a shopper compares a few products of each of two kinds that suit their pastime. */
function visit(random: Random, user: string, products: Product[], now: number): ShopEvent[] {
  const pastime = random.pick(pastimes);
  const suitable = kinds.filter((kind) => kind.pastimes.includes(pastime));
  const events: ShopEvent[] = [];
  let at = now - random.between(hour, 28 * day);

  for (const kind of random.sample(suitable, 2)) {
    const shelf = products.filter((product) => product.kind === kind);

    for (let left = random.between(3, 5); left > 0; left--) {
      at += minute;
      events.push(...lookAt(random, user, random.pick(shelf, 2), at));
    }
  }
  return events;
}

/** Returns a burst of interest in a product during the last few hours, which makes it trend. */
function burst(random: Random, product: Product, now: number): ShopEvent[] {
  const views = Array.from({ length: random.between(40, 60) }, (_, i) => {
    return lookAt(random, `fan-${product.kind.picture}-${i}`, product, now - random.between(minute, 6 * hour));
  });
  return views.flat();
}

/** Returns the events up to now, oldest first. Apart from their times, they are the same on every call. */
export function makeEvents(products: Product[], now: number): ShopEvent[] {
  const random = new Random(77_003);
  const visits = Array.from({ length: shoppers }, (_, i) => visit(random, `shopper-${i + 1}`, products, now));

  const bursts = random.sample(kinds, trendingProducts).map((kind) => {
    const shelf = products.filter((product) => product.kind === kind);
    return burst(random, random.pick(shelf), now);
  });

  return [...visits, ...bursts].flat().sort((a, b) => a.time.localeCompare(b.time));
}
