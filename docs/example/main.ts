import { start } from "./dev.ts";

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit()); // The example cleans up on exit.

console.log("Starting Tidal with its sample films. The first run builds Tidal, which takes a few minutes.");
const example = await start(Number(process.env.PORT ?? 5173));
console.log(`Open ${example.url}. Ctrl-C stops everything, and deletes the data.`);
