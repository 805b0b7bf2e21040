// Runs `tidald dev` with API keys. A real site would use its own cluster instead.

import { execFileSync, spawn } from "node:child_process";
import { randomBytes, randomInt } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { Access } from "./backend.ts";

export interface Cluster extends Access {
  /** The path of tidalctl. */
  tidalctl: string;
  /** The file that contains the backend's API key, for tidalctl. */
  tokenFile: string;
  stop(): Promise<void>;
}

/** Returns the directory with tidald and tidalctl. Unless TIDAL_BIN names one, they are built into dir from this repository. */
function findPrograms(dir: string): string {
  if (process.env.TIDAL_BIN) return process.env.TIDAL_BIN;

  const repository = join(import.meta.dirname, "../..");
  execFileSync("go", ["build", "-o", dir, "./cmd/tidald", "./cmd/tidalctl"], { cwd: repository, stdio: "inherit" });
  return dir;
}

/** Starts an empty cluster of one member, which accepts requests from pages at origin. The key files are written to dir. */
export async function startCluster(dir: string, origin: string): Promise<Cluster> {
  const programs = findPrograms(dir);

  const backendKey = randomBytes(32).toString("hex");
  const pageKey = randomBytes(32).toString("hex");
  const keyFile = join(dir, "api.keys");
  const tokenFile = join(dir, "backend.key");
  writeFileSync(keyFile, `backend read,write,operate ${backendKey}\npage search,signal ${pageKey}\n`, { mode: 0o600 });
  writeFileSync(tokenFile, backendKey, { mode: 0o600 });

  const base = randomInt(10_000, 30_000); // so that it can run beside another `tidald dev`
  const ports = ["--http-base", String(base), "--grpc-base", String(base + 1)];
  const settings = ["--set", `auth.key_file=${keyFile}`, "--set", `http.cors_origins=[${origin}]`];
  const args = ["dev", "--empty", "--nodes", "1", "-o", "json", ...ports, ...settings];
  const dev = spawn(join(programs, "tidald"), args, { stdio: ["ignore", "pipe", "pipe"] });
  process.once("exit", () => dev.kill());

  const log = text(dev.stderr);
  const exited = once(dev, "exit");
  const failed = exited.then(async () => Promise.reject(new Error(`tidald dev exited: ${await log}`)));
  const [ready] = await Promise.race([once(createInterface(dev.stdout), "line"), failed]);

  async function stop(): Promise<void> {
    dev.kill();
    await exited;
  }

  return { url: JSON.parse(ready).members[0].http, backendKey, pageKey, tidalctl: join(programs, "tidalctl"), tokenFile, stop };
}
