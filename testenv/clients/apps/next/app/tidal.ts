import { Client } from "tidaldb";

export const shop = new Client({ endpoints: process.env.TIDAL_URL!, timeoutMs: 300_000 }).collection<{ title: string }>();

/** Returns the mug's title. Every call sends the same request, so a cache could answer it. */
export async function title(): Promise<string> {
  const found = await shop.search("mug", { consistency: "linearizable", min_index: 0 });
  return found.results.map((item) => item.attrs.title).join();
}

/** Sends a write without an idempotency key, which a cache cannot tell from the previous one. */
export async function deleteCup(): Promise<Response> {
  await shop.deleteMatching("title:Cup");
  return new Response();
}
