// Writes the shop's data for `tidalctl import`. Run as a program, it writes to the current directory.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { makeEvents } from "./activity.ts";
import { makeProducts } from "./products.ts";

function writeLines(path: string, rows: object[]): void {
  writeFileSync(path, rows.map((row) => JSON.stringify(row) + "\n").join(""));
}

/** Writes the catalogue and the shoppers' activity to a directory, and returns the paths of the two files. */
export function writeCatalogue(directory: string): { products: string; events: string } {
  const products = makeProducts();
  const variants = products.flatMap((product) => product.variants);
  const paths = { products: join(directory, "products.ndjson"), events: join(directory, "events.ndjson") };

  writeLines(paths.products, variants);
  writeLines(paths.events, makeEvents(products, Date.now()));
  return paths;
}

if (import.meta.main) {
  const { products, events } = writeCatalogue(".");
  console.log(`wrote ${products} and ${events}`);
}
