// Runs the servers of a shop: `tidald dev` with API keys, a proxy that records its requests, and a backend for the pages and tokens.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes, randomInt } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type IncomingMessage, type RequestListener, createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { Client, scopedToken } from "tidaldb";

export interface Site {
  /** The URL of the pages. */
  origin: string;
  /** The URL at which the pages reach Tidal. */
  endpoint: string;
  /** The method and path of each request to the endpoint. Unlike the browser's own list, it includes CORS preflights. */
  requests: string[];
  /** A client with the backend's API key. */
  tidal: Client;
}

/** Starts the servers, which run until `cleanup` is disposed of. The tokens allow the given collections. */
export async function startSite(dir: string, bundles: Map<string, string>, collections: string[], cleanup: AsyncDisposableStack): Promise<Site> {
  const backendKey = randomBytes(32).toString("hex");
  const pageKey = randomBytes(32).toString("hex");
  const keyFile = join(dir, "api.keys");
  writeFileSync(keyFile, `backend read,write,operate ${backendKey}\npage search,signal ${pageKey}\n`, { mode: 0o600 });

  async function contentOf(incoming: IncomingMessage): Promise<[type: string, body: string]> {
    const url = new URL(incoming.url!, "http://localhost");
    const name = url.pathname.slice(1);
    if (name === "token") return ["text/plain", await scopedToken("page", pageKey, { collections, user: url.searchParams.get("user")!, expiresInSeconds: 600 })];
    if (bundles.has(name)) return ["text/javascript", bundles.get(name)!];
    return ["text/html", `<!doctype html><link rel="icon" href="data:,"><script defer src="/${name}.js"></script><body></body>`];
  }
  const origin = await listen(cleanup, (incoming, response) => {
    void contentOf(incoming).then(([type, body]) => response.setHeader("Content-Type", `${type}; charset=utf-8`).end(body));
  });

  const member = await startTidal(cleanup, [`auth.key_file=${keyFile}`, `http.cors_origins=[${origin}]`]);

  const requests: string[] = [];
  const endpoint = await listen(cleanup, (incoming, response) => {
    const url = new URL(incoming.url!, member);
    requests.push(`${incoming.method} ${url.pathname}`);

    const forwarded = request(url, { method: incoming.method, headers: incoming.headers }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers));
    });
    incoming.pipe(forwarded).on("error", (error) => response.destroy(error));
  });
  return { origin, endpoint, requests, tidal: new Client({ endpoints: member, key: backendKey }) };
}

async function listen(cleanup: AsyncDisposableStack, listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  cleanup.defer(() => server.close().closeAllConnections());

  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts a cluster with one member, and returns that member's URL. */
async function startTidal(cleanup: AsyncDisposableStack, settings: string[]): Promise<string> {
  const programs = process.env.TIDAL_BIN ?? assert.fail("set TIDAL_BIN to the directory that contains tidald");
  const base = randomInt(10_000, 30_000); // so that it can run beside another `tidald dev`
  const ports = ["--http-base", String(base), "--grpc-base", String(base + 1)];
  const options = ["--nodes", "1", "--empty", "-o", "json", ...ports, ...settings.flatMap((setting) => ["--set", setting])];

  const dev = spawn(join(programs, "tidald"), ["dev", ...options], { stdio: ["ignore", "pipe", "pipe"] });
  const log = text(dev.stderr);
  const ended = once(dev, "exit");
  cleanup.defer(async () => {
    dev.kill();
    await ended;
  });

  const failed = ended.then(async () => Promise.reject(new Error(`tidald dev exited: ${await log}`)));
  const [ready] = (await Promise.race([once(createInterface(dev.stdout), "line"), failed])) as [string];
  return (JSON.parse(ready) as { members: [{ http: string }] }).members[0].http;
}
