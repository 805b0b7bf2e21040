import { Client } from "tidaldb";

export const shop = new Client({ endpoints: process.env.TIDAL_URL!, timeoutMs: 300_000 }).collection<{ title: string }>();
