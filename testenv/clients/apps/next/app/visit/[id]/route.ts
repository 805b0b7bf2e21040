import { shop } from "../../tidal";

export async function GET(_: Request, { params }: { params: Promise<{ id: string }> }): Promise<Response> {
  const { id } = await params;
  await shop.addSignals([{ item: id, signal: "view" }]);
  return Response.json(await shop.getItem(id));
}
