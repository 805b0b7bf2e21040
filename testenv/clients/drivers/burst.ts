// Prints the CPU seconds of 1,000 reads. The arguments are the endpoint and the number of concurrent calls.

import { Client } from "tidaldb";

const shop = new Client({ endpoints: process.argv[2]! }).collection();
const concurrency = Number(process.argv[3]);

async function read(times: number): Promise<void> {
  for (let i = 0; i < times; i++) await shop.feed();
}

await read(200); // The first calls load and compile fetch.
const began = process.cpuUsage();
await Promise.all(Array.from({ length: concurrency }, () => read(1000 / concurrency)));

const { user, system } = process.cpuUsage(began);
console.log((user + system) / 1e6);
