// Uses the generated client against the member at TIDAL_URL. tsc also fails if a line after @ts-expect-error compiles.
import assert from "node:assert/strict";
import createClient from "openapi-fetch";
import type { components, operations, paths } from "./tidal.js";

type Schemas = components["schemas"];

const tidal = createClient<paths>({ baseUrl: process.env.TIDAL_URL });
const collection: string = "check";
const id: string = "a/b c";

const declared = await tidal.PUT("/collections/{name}", { params: { path: { name: collection } }, body: {} });
assert.equal(declared.response.status, 201);

const item = await tidal.POST("/items", { body: { collection, id, title: "Heat", year: 1995 } });
assert.equal(item.data?.accepted, 1);

// A repetition with the same key counts once, and ts takes both of its forms.
const signals: Schemas["Signal"][] = [
  { collection, item: id, signal: "view", ts: new Date().toISOString() },
  { collection, item: id, signal: "view", ts: Date.now() },
  { collection, item: id, signal: "sneeze" },
];
let index: number = 0;
for (let attempt = 0; attempt < 2; attempt++) {
  const { data, response } = await tidal.POST("/signals", { params: { header: { "Idempotency-Key": "check-1" } }, body: signals });
  assert.deepEqual(data?.refused?.map((r: Schemas["Refusal"]) => [r.record, r.code]), [[2, "unknown_signal"]]);
  index = Number(response.headers.get("Tidal-Index"));
}
const read = await tidal.GET("/items/{id}", { params: { path: { id }, query: { collection, min_index: index } } });
assert.equal(read.data?.signals?.["view"]?.count, 2);

const found = await tidal.POST("/search", { body: { collection, q: "haet", filter: "year<2000", fields: ["title"], min_index: index } });
assert.deepEqual(found.data?.results?.map((r: Schemas["SearchItem"]) => [r.id, r.attrs]), [[id, { title: "Heat" }]]);

const deleted = await tidal.DELETE("/items/{id}", { params: { path: { id }, query: { collection } } });
assert.equal(deleted.response.status, 204);
const gone = await tidal.GET("/items/{id}", { params: { path: { id }, query: { collection } } });
assert.equal(gone.error?.code, "not_found");

// @ts-expect-error Only signals and hard negatives take ack=local.
export const localItem: operations["postItems"]["parameters"]["query"] = { ack: "local" };
// @ts-expect-error Only a feed has the order score.
export const scoredSearch: operations["getSearch"]["parameters"]["query"] = { order: "score" };
export const personalSearch: operations["getSearch"]["parameters"]["query"] = { order: "personal" };
// @ts-expect-error A time is a text or a number.
export const undated: Schemas["Signal"] = { item: id, signal: "view", ts: true };
// @ts-expect-error The operations are hide and unhide.
export const muted: Schemas["HardNeg"] = { user: "ada", item: id, op: "mute" };

console.log("checked");
