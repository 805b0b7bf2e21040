// Carries out one task of driver_test.go with the TypeScript client, and prints the report. The argument is the task.

import { readFileSync } from "node:fs";
import { inspect } from "node:util";
import { Client, type Item, type Signal, TidalError, quote, scopedToken } from "tidaldb";

interface Task {
  do: "write" | "follow" | "sync" | "multi" | "rules" | "sign";
  endpoints: string[];
  key: string;
  collection: string;
  signals: number;
  items: number;
  misspelled: number;
  idempotency_key: string;
  after: string;
  brand: string;
  catalogue: string;
  max_missing?: number;
}

const task = JSON.parse(process.argv[2]!) as Task;

function* signals(): Generator<Signal> {
  const misspelled = task.misspelled || -1;
  for (let i = 0; i < task.signals; i++) {
    yield { item: `i${i % task.items}`, signal: i === misspelled ? "veiw" : "view", user: `u${i}` };
  }
}

async function write(client: Client): Promise<object> {
  const shop = client.collection(task.collection);
  const start = performance.now();
  const { accepted } = await shop.addSignals(signals(), { idempotencyKey: task.idempotency_key || undefined });
  const seconds = (performance.now() - start) / 1000;
  return { accepted, seconds, read: (await shop.getItem("i0"))?.signals?.view?.count };
}

async function follow(client: Client): Promise<object> {
  const users: unknown[] = [];
  for await (const { changes, position } of client.follow("default", { after: task.after, collection: task.collection, kind: ["signal"] })) {
    users.push(...changes.map((change) => change.user));
    if (users.length >= task.signals) return { users, position };
  }
  throw new Error("the change feed has ended");
}

async function sync(client: Client): Promise<object> {
  const items = JSON.parse(readFileSync(task.catalogue, "utf8")) as Item[];
  return client.collection(task.collection).replaceAll(items.values(), { maxMissing: task.max_missing });
}

async function multi(client: Client): Promise<object> {
  const { index } = await client.collection(task.collection).putItems([{ id: "mug", title: "Blue mug" }]);
  const results = await client.multi([
    { route: "search", params: { collection: task.collection, q: "blue", require: "complete" } },
    { route: "feed", params: { collection: `${task.collection} other`, limit: 1 } },
    { route: "feed", params: { collection: `${task.collection} missing` } },
  ]);
  return { index, outcomes: results.map((result) => (result.ok ? result.body.results[0]?.id : result.error.code)) };
}

async function rules(client: Client): Promise<object> {
  const shop = client.collection(task.collection);
  await shop.setRule("sale", { query: undefined, filter: "kind:mug", until: new Date("2100-01-01"), pin: [{ id: 7, position: 1 }], hide: [6] });
  await shop.deleteRule("old");

  const mugs = { collection: task.collection, filter: "kind:mug", require: "complete" } as const;
  const together = await client.multi([{ route: "search", params: mugs }, { route: "feed", params: mugs }, { route: "feed", params: { ...mugs, rules: "off" } }]);
  const alone = [
    await shop.search("", { ...mugs, rules: "off" }),
    await shop.feed({ ...mugs, rules: "off" }),
    await shop.search("", { ...mugs, preview: { rules: { sale: null } } }),
  ];
  const outcomes = [
    ...together.map((result) => (result.ok ? result.body.results[0]?.id : result.error.code)),
    ...alone.map((page) => page.results[0]?.id),
  ];

  const { search } = await shop.settings();
  await client.collection(`${task.collection} twin`).create({ search });
  return { outcomes, rules: Object.keys(await shop.rules()).sort() };
}

async function sign(): Promise<object> {
  const scope = { collections: [task.collection], user: "ann", filter: `brand:${quote(task.brand)}`, expiresInSeconds: 3600 };
  return { token: await scopedToken("shop", task.key, scope) };
}

function reportOf(error: unknown): object {
  if (!(error instanceof TidalError)) throw error;
  return {
    error: error.name,
    message: inspect(error),
    effect: error.effect,
    accepted: error.written.accepted,
    refused: error.refused.map((refusal) => refusal.position),
    idempotency_key: error.idempotencyKey,
  };
}

const client = new Client({ endpoints: task.endpoints, key: task.key, timeoutMs: 300_000 });
console.log(JSON.stringify(await { write, follow, sync, multi, rules, sign }[task.do](client).catch(reportOf)));
