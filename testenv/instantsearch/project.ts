// Builds the pages as a user would: in a project outside the checkout that has installed the packed package.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { build } from "esbuild";

const here = import.meta.dirname;

/** Runs a program. If it fails, the error contains its output. */
function run(cwd: string, program: string, ...args: string[]): void {
  execFileSync(program, args, { cwd, stdio: "pipe", encoding: "utf8" });
}

/** Packs and installs the package in dir, checks the pages' types against it, and returns their bundles by file name. */
export async function buildPages(dir: string): Promise<Map<string, string>> {
  // Both subdirectories find the compiler and InstantSearch here, so nothing is downloaded.
  symlinkSync(join(here, "node_modules"), join(dir, "node_modules"));

  const sources = join(dir, "package");
  const isSource = (path: string): boolean => !["dist", "node_modules"].includes(basename(path));
  cpSync(join(here, "../../ctl/client/typescript"), sources, { recursive: true, filter: isSource });
  run(sources, "npm", "pack", "--loglevel=error", "--ignore-scripts=false", "--pack-destination", dir);

  const project = join(dir, "shop");
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), JSON.stringify({ private: true, type: "module" }));
  run(project, "npm", "install", "--loglevel=error", "--offline", "--no-audit", join(dir, "tidaldb-0.0.0.tgz"));

  cpSync(join(here, "pages"), join(project, "pages"), { recursive: true });
  cpSync(join(here, "tsconfig.json"), join(project, "tsconfig.json"));
  run(project, join(here, "node_modules/.bin/tsc"));

  const entryPoints = ["pages/plain.ts", "pages/react.tsx"];
  const options = { absWorkingDir: project, entryPoints, bundle: true, minify: true, outdir: "out" };
  const { outputFiles, metafile } = await build({ ...options, write: false, metafile: true });
  assert.ok("node_modules/tidaldb/dist/instantsearch.js" in metafile.inputs, "the pages do not use the installed package");
  return new Map(outputFiles.map((file) => [basename(file.path), file.text]));
}
