import { start } from "./dev.ts";

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit()); // The example cleans up on exit.

console.log("Starting Tidal and importing the shop's catalogue.");
if (!process.env.TIDAL_BIN) console.log("The first run builds Tidal, which takes a few minutes.");

const { url, cluster } = await start(Number(process.env.PORT ?? 5173));

console.log(`
Open ${url}. Ctrl-C stops everything, and deletes the data.

To use tidalctl with the shop's cluster, run this in another terminal:

  export TIDALCTL_ENDPOINTS=${cluster.url}
  export TIDALCTL_TOKEN_FILE=${cluster.tokenFile}
  ${cluster.tidalctl} collections show shop
`);
