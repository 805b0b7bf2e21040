import { title } from "../../../tidal";

export async function GET(): Promise<Response> {
  return new Response(await title());
}
