import { headers } from "next/headers";
import { title } from "../../tidal";

export default async function Page(): Promise<string> {
  // The request precedes the page's first dynamic function, so Next.js does not yet know that the page is dynamic.
  const text = await title();
  await headers();
  return text;
}
