// Creates the shop's collection and fills it, with the commands that the guide shows.

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { Client } from "tidaldb";
import { writeCatalogue } from "./catalogue/write.ts";
import type { Cluster } from "./cluster.ts";

const signalTypes = ["view=1", "cart=5", "shown=seen"];

const search = {
  fields: { title: 5, brand: 3, "categories.lvl1": 2, colour: 2, description: 1 },
  synonym_groups: [
    ["backpack", "rucksack"],
    ["trousers", "pants"],
    ["mittens", "gloves"],
  ],
};

async function tidalctl(cluster: Cluster, ...args: string[]): Promise<void> {
  const env = { ...process.env, TIDALCTL_TOKEN_FILE: cluster.tokenFile };
  await promisify(execFile)(cluster.tidalctl, [...args, "--endpoint", cluster.url], { env });
}

/** Imports the products and the shoppers' activity, and returns once they are searchable. The files are written to dir. */
export async function loadShop(cluster: Cluster, dir: string): Promise<void> {
  const { products, events } = writeCatalogue(dir);
  const signalFlags = signalTypes.flatMap((type) => ["--signal", type]);

  await tidalctl(cluster, "collections", "create", "shop", ...signalFlags, "--settings", JSON.stringify({ search }));
  await tidalctl(cluster, "import", "items", products, "--collection", "shop", "--yes");
  await tidalctl(cluster, "import", "signals", events, "--collection", "shop", "--yes");

  // Large imports are indexed in the background.
  const shop = new Client({ endpoints: cluster.url, key: cluster.backendKey }).collection("shop");
  await shop.search("boots", { require: "complete", consistency: "linearizable" });
}
