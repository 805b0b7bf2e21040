// Starts everything that the shop needs: a cluster, its data and the backend.

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { backend } from "./backend.ts";
import { type Cluster, startCluster } from "./cluster.ts";
import { loadShop } from "./load.ts";

export interface Example {
  url: string;
  cluster: Cluster;
  stop(): Promise<void>;
}

/** Starts the example on port, or on any free port if it is 0. */
export async function start(port: number): Promise<Example> {
  // The server listens first, because the cluster's CORS settings need the page's origin.
  const server = createServer().listen(port, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

  const dir = mkdtempSync(join(tmpdir(), "tidal-example-"));
  process.once("exit", () => rmSync(dir, { recursive: true, force: true }));

  let cluster: Cluster | undefined;

  async function stop(): Promise<void> {
    server.close();
    server.closeAllConnections();
    await cluster?.stop();
  }

  try {
    cluster = await startCluster(dir, url);
    await loadShop(cluster, dir);
  } catch (error) {
    await stop();
    throw error;
  }

  server.on("request", backend(cluster));
  return { url, cluster, stop };
}
