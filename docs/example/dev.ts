// Starts `tidald dev` with API keys, and then the backend. A real site would use its own cluster instead.

import { execFileSync, spawn } from "node:child_process";
import { randomBytes, randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { type Access, backend, call } from "./backend.ts";

export interface Example {
  url: string;
  tidal: Access;
  programs: string; // the directory with tidald and tidalctl
  tokenFile: string; // contains the backend's API key, for tidalctl
  stop(): Promise<void>;
}

/** Starts the example on port, or on any free port if it is 0. Uses the binaries in TIDAL_BIN, or builds them from this repository. */
export async function start(port: number): Promise<Example> {
  const server = createServer().listen(port, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

  const dir = mkdtempSync(join(tmpdir(), "tidal-example-"));
  process.once("exit", () => rmSync(dir, { recursive: true, force: true }));
  const programs = process.env.TIDAL_BIN ?? dir;
  if (programs === dir) {
    const repository = join(import.meta.dirname, "../..");
    execFileSync("go", ["build", "-o", dir, "./cmd/tidald", "./cmd/tidalctl"], { cwd: repository, stdio: "inherit" });
  }

  const [backendKey, pageKey] = [randomBytes(32).toString("hex"), randomBytes(32).toString("hex")];
  const [keyFile, tokenFile] = [join(dir, "api.keys"), join(dir, "backend.key")];
  writeFileSync(tokenFile, backendKey, { mode: 0o600 });
  writeFileSync(keyFile, `backend read,write,operate ${backendKey}\npage search,signal ${pageKey}\n`, { mode: 0o600 });

  const base = randomInt(10_000, 30_000); // so that it can run beside another `tidald dev`
  const ports = ["--http-base", String(base), "--grpc-base", String(base + 1)];
  const settings = ["--set", `auth.key_file=${keyFile}`, "--set", `http.cors_origins=[${url}]`];
  const dev = spawn(join(programs, "tidald"), ["dev", "--nodes", "1", "-o", "json", ...ports, ...settings], { stdio: ["ignore", "pipe", "pipe"] });
  const said = text(dev.stderr);
  const ended = once(dev, "exit");
  process.once("exit", () => dev.kill());
  const failed = ended.then(async () => Promise.reject(new Error(`tidald dev exited: ${await said}`)));
  const [ready] = await Promise.race([once(createInterface(dev.stdout), "line"), failed]);

  const tidal = { url: JSON.parse(ready).members[0].http, backendKey, pageKey };
  await call(tidal, "PATCH", "/collections/default", { signals: { shown: { means: "seen" } } });
  server.on("request", backend(tidal));

  async function stop(): Promise<void> {
    server.close();
    server.closeAllConnections();
    dev.kill();
    await ended;
  }
  return { url, tidal, programs, tokenFile, stop };
}
