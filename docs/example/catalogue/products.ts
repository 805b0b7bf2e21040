// Generates the catalogue of an invented outdoor shop.

import { colours } from "./colours.ts";
import { type Kind, kinds } from "./kinds.ts";
import { Random } from "./random.ts";
import { type Item, variantId } from "./variant.ts";

export interface Product {
  kind: Kind;
  brand: string;
  variants: Item[];
}

const productsPerKind = 16;

const brands: Record<Kind["department"], string[]> = {
  Clothing: ["Fellwick", "Norrowen", "Tarn & Tor", "Brackenby", "Ostervane", "Wyldmere", "Kelderoy"],
  Footwear: ["Scarthorn", "Fellwick", "Ulverstep", "Ostervane", "Grithollow"],
  Packs: ["Cairnloft", "Tarn & Tor", "Norrowen", "Haulden"],
  Camping: ["Emberwold", "Cairnloft", "Wyldmere", "Haulden", "Pinequay"],
};

const modelNames = `Alder Aspen Basalt Beacon Birch Bracken Cirrus Corrie Crag Curlew Delta Drift Dunlin Ember Fjord Flint Gale Glen
  Gorse Granite Harrier Heather Juniper Kestrel Larch Lichen Meadow Merlin Moraine Nimbus Plover Quartz Raven Ridge Rowan Saddle Scree
  Sorrel Spruce Squall Summit Thistle Torrent Traverse Tundra Willow`.split(/\s+/);

const editions = ["", "", "", "Lite", "Pro", "II"];

/** Returns a price that a shop would print: a multiple of five, unless the product is cheap. */
function shelfPrice(amount: number): number {
  const step = amount < 50 ? 1 : 5;
  return Math.round(amount / step) * step;
}

function makeProduct(random: Random, kind: Kind, model: string): Product {
  const title = [model, random.pick(editions), kind.name].filter(Boolean).join(" ");
  const product = title.toLowerCase().replaceAll(" ", "-");
  const listPrice = shelfPrice(random.between(...kind.prices));
  const isOnSale = random.chance(0.15);

  const shared = {
    product,
    title,
    brand: random.pick(brands[kind.department], 1.3),
    description: [random.pick(kind.summaries), ...random.sample(kind.details, 2)].join(" "),
    categories: { lvl0: kind.department, lvl1: `${kind.department} > ${kind.category}` },
    colours: random.sample([...colours.keys()], random.between(2, 4)),
    picture: kind.picture,
    ...(isOnSale ? { price: shelfPrice(listPrice * 0.75), list_price: listPrice } : { price: listPrice }),
    rating: random.between(36, 50) / 10,
    reviews: random.between(4, 320),
  };

  const variants = shared.colours.map((colour): Item => {
    const stock = random.chance(0.14) ? 0 : random.between(1, 40);
    return { id: variantId(product, colour), ...shared, colour, stock, in_stock: stock > 0 };
  });

  return { kind, brand: shared.brand, variants };
}

/** Returns the same products on every call. */
export function makeProducts(): Product[] {
  const random = new Random(20_111);

  return kinds.flatMap((kind) => {
    const models = random.sample(modelNames, productsPerKind);
    return models.map((model) => makeProduct(random, kind, model));
  });
}
