import { title } from "../../tidal";

export const revalidate = 1;

export async function GET(): Promise<Response> {
  return new Response(await title());
}
