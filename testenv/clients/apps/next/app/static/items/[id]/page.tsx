import { shop, title } from "../../../tidal";

export async function generateStaticParams(): Promise<{ id: string }[]> {
  const found = await shop.search("mug", { consistency: "linearizable" });
  return found.results.map(({ id }) => ({ id }));
}

export default title;
