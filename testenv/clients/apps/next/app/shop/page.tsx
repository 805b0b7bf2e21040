import type { ReactNode } from "react";
import { shop } from "../tidal";

// Nothing but the search keeps Next.js from rendering this page once, at build time.
export default async function Page(): Promise<ReactNode> {
  const found = await shop.search("mug", { consistency: "linearizable" });
  return <p>{found.results.map((item) => item.attrs.title).join()}</p>;
}
