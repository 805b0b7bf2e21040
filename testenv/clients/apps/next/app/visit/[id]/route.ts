import { shop } from "../../tidal";

export async function GET(_: Request, { params }: { params: { id: string } }): Promise<Response> {
  await shop.addSignals([{ item: params.id, signal: "view" }]);
  return Response.json(await shop.getItem(params.id));
}
