// The backend serves the page, signs its tokens, and moves the history of a visitor to their account.

import { createHmac, randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import type { Session } from "./tidal.js";

/** How the backend reaches Tidal. Neither key is ever sent to a browser. */
export interface Access {
  url: string;
  backendKey: string; // has the roles read and write
  pageKey: string; // has the name page, and the roles search and signal
}

interface History {
  interactions: { item: string; ts: string | null; means: "interest" | "seen" | "dislike" }[];
  hidden: { item: string }[];
  next?: string;
}

const files: Record<string, [path: string, type: string]> = {
  "/": ["../index.html", "text/html; charset=utf-8"],
  "/page.js": ["page.js", "text/javascript"],
  "/tidal.js": ["tidal.js", "text/javascript"],
};

/** Sends a request with the key of the backend, and returns the body of the response. */
export async function call<T>(tidal: Access, method: string, path: string, body?: unknown): Promise<T> {
  const response = await fetch(tidal.url + path, { method, headers: { Authorization: `Bearer ${tidal.backendKey}` }, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
  return (response.status === 204 ? undefined : await response.json()) as T;
}

/** Returns a token with which the page can read as this user, and send only these signals. */
function tokenFor(tidal: Access, user: string): string {
  const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString("base64url");
  const claims = { sub: user, exp: Math.floor(Date.now() / 1000) + 3600, collections: ["default"], signals: ["shown", "view"] };
  const signed = `${encode({ alg: "HS256", kid: "page" })}.${encode(claims)}`;
  return `${signed}.${createHmac("sha256", tidal.pageKey).update(signed).digest("base64url")}`;
}

/** Gives an account the history of a visitor. The signals have the least weight, because they have counted for popularity already. */
async function moveHistory(tidal: Access, visitor: string, account: string): Promise<void> {
  const path = `/users/${encodeURIComponent(visitor)}`;
  for (let next: string | undefined = ""; next !== undefined; ) {
    const history: History = await call(tidal, "GET", `${path}?consistency=linearizable&limit=1000${next && `&next=${next}`}`);
    const signals = history.interactions.map(({ item, ts, means }) => {
      return { item, user: account, signal: means === "interest" ? "view" : "shown", weight: 0.001, ts: ts ?? undefined };
    });
    const hidden = history.hidden.map(({ item }) => ({ item, user: account, op: "hide" }));
    if (signals.length > 0) await call(tidal, "POST", "/signals", signals);
    if (hidden.length > 0) await call(tidal, "POST", "/hardnegs", hidden);
    next = history.next;
  }
  await call(tidal, "DELETE", path); // Otherwise one person would count as two similar users.
}

/** Returns the handler of all requests of the page that do not go to Tidal. */
export function backend(tidal: Access): RequestListener {
  // This stands for the sessions of your site. It asks for no password.
  const sessions = new Map<string, Pick<Session, "user" | "name">>();

  function begin(response: ServerResponse, name: string | null): Pick<Session, "user" | "name"> {
    const id = randomUUID();
    const session = { user: name === null ? `visitor-${randomUUID()}` : `account-${name}`, name };
    sessions.set(id, session);
    response.setHeader("Set-Cookie", `session=${id}; HttpOnly; SameSite=Strict`);
    return session;
  }

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const id = /\bsession=([\w-]+)/.exec(request.headers.cookie ?? "")?.[1] ?? "";
    const known = sessions.get(id);
    const file = files[request.url ?? ""];

    switch (`${request.method} ${request.url}`) {
      case "GET /session": {
        const who = known ?? begin(response, null);
        const session: Session = { ...who, tidal: tidal.url, token: tokenFor(tidal, who.user) };
        response.writeHead(200, { "Content-Type": "application/json", "Cache-Control": "no-store" }).end(JSON.stringify(session));
        return;
      }
      case "POST /login": {
        const name = new URLSearchParams(await text(request)).get("name")?.trim().slice(0, 40) || "guest";
        const account = begin(response, name);
        if (known?.name === null) await moveHistory(tidal, known.user, account.user);
        break;
      }
      case "POST /logout":
        break;
      default:
        if (file) response.writeHead(200, { "Content-Type": file[1] }).end(await readFile(new URL(file[0], import.meta.url)));
        else response.writeHead(404).end();
        return;
    }
    sessions.delete(id);
    response.writeHead(303, { Location: "/" }).end();
  }

  return (request, response) => {
    serve(request, response).catch((error: Error) => {
      console.error(error.message);
      response.writeHead(502).end("Tidal is not available.");
    });
  };
}
