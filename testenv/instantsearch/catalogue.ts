// Generates a catalogue whose values look like filter syntax or markup.

import type { Product } from "./pages/setup.ts";
import type { Random } from "./random.ts";

export type Item = Product & { id: string };

/** The words that queries use. None is a stop word, or a typo or another form of a word in the catalogue, so a scan can find their matches. */
export const vocabulary = ["copper", "velvet", "granite", "kettle", "lamp", "pillow", "drum", "zinc", "quilt", "jug"];

const decorations = [
  "",
  "<img src=x onerror=alert(1)>",
  "<mark>new</mark>",
  "__ais-highlight__",
  "R&amp;B & 'so' \"so\"",
  "😀 é",
];

const brands = [
  "-Zero-", 'The "Best"', "Acme: Pro", "Smith, Sons", "a|b", "back\\slash\\", "O'Dell", "1..5", "*", "<img src=x onerror=alert(1)>", "Trick OR Treat",
  "(new)", " padded ", "Émile", "acme", ">5",
];
const tags = ["sale", "-20%", "size:XL", "50", "true", '12"', "{x}", "a^2", "null", "--", "x\ny", "sale:-1", "last pair"];
const features = ["-40 °C", "usb:c", '"smart"', "eco, fair", "wi-fi", "a=b", "3.5", "loud"];
const materials = ["-none-", "wood:oak", '"steel"', "glass, clear", "wool"];
const departments = ["Home: Living", '"Outdoor"', "-Outlet"];
const aisles = ["Big, heavy", "-Small"];
const shelves = ["top:1", "low|2"];

/** Returns about 300 items: one to five variants each of 100 products. */
export function catalogueOf(random: Random): Item[] {
  const items: Item[] = [];
  for (let number = 100; number < 200; number++) {
    const variants = random.integer(1, 5);
    for (let variant = 0; variant < variants; variant++) items.push(itemOf(random, `p${number}`, variant));
  }
  return items;
}

function itemOf(random: Random, product: string, variant: number): Item {
  const word = (): string => random.pick(vocabulary);
  const some = (values: string[], most: number): string[] => [...new Set(Array.from({ length: random.integer(0, most) }, () => random.pickSkewed(values)))];

  const lvl0 = random.pick(departments);
  const lvl1 = `${lvl0} > ${random.pick(aisles)}`;
  return {
    id: `${product}:${variant}`,
    product,
    title: `${random.pick(decorations)} ${word()}`.trim(),
    description: `we ship every week ${word()} <script>alert(2)</script> & wrap well`,
    notes: ["<b>note</b>", word()],
    maker: { name: `${word()} & sons` },
    authors: [{}, { name: `<i>${word()}` }],
    brand: random.fraction() < 0.9 ? random.pickSkewed(brands) : undefined,
    tags: some(tags, 5),
    features: some(features, 6),
    "g:material": random.pickSkewed(materials),
    categories: { lvl0, lvl1, lvl2: `${lvl1} > ${random.pick(shelves)}` },
    price: random.fraction() < 0.9 ? random.integer(-40, 400) / 4 : undefined,
    temperature: random.integer(-8, 8),
    year: random.integer(2000, 2009),
    in_stock: random.fraction() < 0.7,
    _geoloc: { lat: random.integer(-70, 70), lng: random.integer(-179, 179) },
  };
}
