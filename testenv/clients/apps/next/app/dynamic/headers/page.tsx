import { headers } from "next/headers";
import { title } from "../../tidal";

export default async function Page(): Promise<string> {
  // Next.js 14 caches a request that precedes the page's first dynamic function.
  const text = await title();
  await headers();
  return text;
}
