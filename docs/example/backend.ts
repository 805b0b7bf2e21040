// The backend serves the page, signs its tokens, and merges a visitor's history into their account when they log in.

import { randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { Client, type Collection, scopedToken } from "tidaldb";
import type { Session } from "./tidal.ts";

/** How the backend reaches Tidal. Neither key is ever sent to a browser. */
export interface Access {
  url: string;
  backendKey: string; // has the read and write roles
  pageKey: string; // is named "page", and has the search and signal roles
}

const files: Record<string, [path: string, type: string]> = {
  "/": ["index.html", "text/html; charset=utf-8"],
  "/page.js": ["out/page.js", "text/javascript"],
  "/tidal.js": ["out/tidal.js", "text/javascript"],
};

// A stand-in for your bundler: the browser loads the client's modules one by one.
const clientModule = /^\/tidaldb\/(\w+\.js)$/;
const clientEntry = import.meta.resolve("tidaldb/page");

/** Returns a static file's contents and content type, or undefined if there is no such file. */
async function fileAt(url: string): Promise<[content: string, type: string] | undefined> {
  const module = clientModule.exec(url)?.[1];
  const [path, type] = module ? [new URL(module, clientEntry), "text/javascript"] : (files[url] ?? []);
  if (!path || !type) return undefined;

  const content = await readFile(new URL(path, import.meta.url), "utf8");
  return [content.replace('from "tidaldb/page"', 'from "/tidaldb/page.js"'), type];
}

/** Sends a raw HTTP request with the backend's API key and returns the response body. Used for setup and testing. */
export async function call<T>(tidal: Access, method: string, path: string, body?: unknown): Promise<T> {
  const response = await fetch(tidal.url + path, { method, headers: { Authorization: `Bearer ${tidal.backendKey}` }, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
  return (response.status === 204 ? undefined : await response.json()) as T;
}

/** Returns a token with which the page can read as this user, and send only these signals. */
function tokenFor(tidal: Access, user: string): Promise<string> {
  return scopedToken("page", tidal.pageKey, { collections: ["default"], user, signals: ["shown", "view"], expiresInSeconds: 3600 });
}

/** Moves a visitor's history to an account. The signals get the minimum weight, because they already counted towards popularity. */
async function moveHistory(films: Collection, visitor: string, account: string): Promise<void> {
  for await (const history of films.userPages(visitor, { consistency: "linearizable", limit: 1000 })) {
    const signals = history.interactions.map(({ item, ts, means }) => {
      return { item, user: account, signal: means === "interest" ? "view" : "shown", weight: 0.001, ts };
    });
    await films.addSignals(signals);
    for (const { item } of history.hidden) await films.hide(account, item);
  }
  await films.deleteUser(visitor); // Otherwise one person would count as two similar users.
}

/** Returns the handler for the requests that the page does not send directly to Tidal. */
export function backend(tidal: Access): RequestListener {
  const films = new Client({ endpoints: tidal.url, key: tidal.backendKey }).collection();

  // A stand-in for your site's session handling. It does not ask for a password.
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
    const file = await fileAt(request.url ?? "");

    switch (`${request.method} ${request.url}`) {
      case "GET /session": {
        const who = known ?? begin(response, null);
        const session: Session = { ...who, tidal: tidal.url, token: await tokenFor(tidal, who.user) };
        response.writeHead(200, { "Content-Type": "application/json", "Cache-Control": "no-store" }).end(JSON.stringify(session));
        return;
      }
      case "POST /login": {
        const name = new URLSearchParams(await text(request)).get("name")?.trim().slice(0, 40) || "guest";
        const account = begin(response, name);
        if (known?.name === null) await moveHistory(films, known.user, account.user);
        break;
      }
      case "POST /logout":
        break;
      default:
        if (file) response.writeHead(200, { "Content-Type": file[1] }).end(file[0]);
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
