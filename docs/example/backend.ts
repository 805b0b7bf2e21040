// The backend serves the page, signs its tokens, and merges a visitor's history into their account when they log in.

import { randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { Client, type Collection, scopedToken } from "tidaldb";
import type { Session } from "./page/session.ts";

/** How the backend reaches Tidal. Neither key is ever sent to a browser. */
export interface Access {
  url: string;
  /** The secret of a key with the read and write roles. */
  backendKey: string;
  /** The secret of the key named "page", which has the search and signal roles. */
  pageKey: string;
}

type Shopper = Pick<Session, "user" | "name">;

const maxNameLength = 40;

/** The attributes that a browser may read. Any that the catalogue gains later, such as a cost price, stay private. */
const publicAttributes = [
  "brand",
  "categories",
  "colour",
  "colours",
  "description",
  "in_stock",
  "picture",
  "price",
  "product",
  "rating",
  "reviews",
  "stock",
  "title",
];

/** The bundled page, by request path. */
const files = new Map([
  ["/", { name: "index.html", type: "text/html; charset=utf-8" }],
  ["/main.css", { name: "main.css", type: "text/css" }],
  ["/main.css.map", { name: "main.css.map", type: "application/json" }],
  ["/main.js", { name: "main.js", type: "text/javascript" }],
  ["/main.js.map", { name: "main.js.map", type: "application/json" }],
]);

async function serveFile(path: string, response: ServerResponse): Promise<void> {
  const file = files.get(path);
  if (!file) {
    response.writeHead(404).end();
    return;
  }

  const content = await readFile(new URL(`out/${file.name}`, import.meta.url));
  response.writeHead(200, { "Content-Type": file.type }).end(content);
}

/** Returns a token with which the page can read the shop as this user, and send only these signals. */
function tokenFor(tidal: Access, user: string): Promise<string> {
  return scopedToken("page", tidal.pageKey, {
    collections: ["shop"],
    user,
    attributes: publicAttributes,
    signals: ["shown", "view", "cart"],
    expiresInSeconds: 3600,
  });
}

/** Moves a visitor's history to an account. The signals get the minimum weight, because they already counted towards popularity. */
async function moveHistory(shop: Collection, visitor: string, account: string): Promise<void> {
  for await (const history of shop.userPages(visitor, { consistency: "linearizable", limit: 1000 })) {
    const signals = history.interactions.map(({ item, ts, means }) => {
      return { item, user: account, signal: means === "interest" ? "view" : "shown", weight: 0.001, ts };
    });
    await shop.addSignals(signals);

    for (const { item } of history.hidden) await shop.hide(account, item);
  }

  await shop.deleteUser(visitor); // Otherwise one person would count as two similar users.
}

/** Returns the handler for the requests that the page does not send directly to Tidal. */
export function backend(tidal: Access): RequestListener {
  const shop = new Client({ endpoints: tidal.url, key: tidal.backendKey }).collection("shop");

  // A stand-in for your site's session handling. It does not ask for a password.
  const sessions = new Map<string, Shopper>();

  function beginSession(response: ServerResponse, name: string | null): Shopper {
    const id = randomUUID();
    const shopper = { user: name === null ? `visitor-${randomUUID()}` : `account-${name}`, name };

    sessions.set(id, shopper);
    response.setHeader("Set-Cookie", `session=${id}; HttpOnly; SameSite=Strict`);
    return shopper;
  }

  async function sendSession(response: ServerResponse, shopper: Shopper): Promise<void> {
    const session: Session = { ...shopper, tidal: tidal.url, token: await tokenFor(tidal, shopper.user) };

    response.writeHead(200, { "Content-Type": "application/json", "Cache-Control": "no-store" });
    response.end(JSON.stringify(session));
  }

  async function logIn(request: IncomingMessage, response: ServerResponse, previous: Shopper | undefined): Promise<void> {
    const form = new URLSearchParams(await text(request));
    const name = form.get("name")?.trim().slice(0, maxNameLength) || "guest";
    const account = beginSession(response, name);

    const wasAnonymous = previous?.name === null;
    if (wasAnonymous) await moveHistory(shop, previous.user, account.user);
  }

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [path = "/"] = (request.url ?? "/").split("?");
    const id = /\bsession=([\w-]+)/.exec(request.headers.cookie ?? "")?.[1] ?? "";
    const shopper = sessions.get(id);

    function endSession(): void {
      sessions.delete(id);
      response.writeHead(303, { Location: "/" }).end();
    }

    switch (`${request.method} ${path}`) {
      case "GET /session":
        return sendSession(response, shopper ?? beginSession(response, null));
      case "POST /login":
        await logIn(request, response, shopper);
        return endSession();
      case "POST /logout":
        return endSession();
      default:
        return serveFile(path, response);
    }
  }

  return (request, response) => {
    serve(request, response).catch((error: Error) => {
      console.error(error.message);
      response.writeHead(502).end("Tidal is not available.");
    });
  };
}
