// The requests of the page, which go straight to Tidal with the token of the visitor.

import { PageClient, quote } from "tidaldb/page";

/** What the backend tells the page. */
export interface Session {
  tidal: string;
  token: string;
  user: string;
  name: string | null;
}

export interface Film {
  id: string;
  attrs: { title?: string; genre?: string; released?: string; rating?: number };
  /** In a search: the film lacks a word of the text. */
  partial?: boolean;
  /** In a search: where the title has words of the text. */
  highlights?: { title?: { start: number; end: number }[] };
}

/** A page of a feed or a search. */
export interface Page {
  results: Film[];
  next?: string;
  order?: string;
  matches?: number | null;
  /** For each word that no film has, the words that were found instead. */
  corrections?: Record<string, string[]>;
  facets?: Record<string, Record<string, number>>;
}

async function newSession(): Promise<Session> {
  return (await fetch("/session")).json();
}

export let session: Session = await newSession();
let isFresh = true;

/** The client calls this for its first request, and again whenever the token has expired. */
async function token(): Promise<string> {
  if (!isFresh) session = await newSession();
  isFresh = false;
  return session.token;
}

const films = new PageClient<Film["attrs"]>({ endpoints: session.tidal, token });

/** Reads a page. The parameters are texts, as the controls of the page have them, and empty ones are left out. */
export function read(path: "/feed" | "/search", parameters: Record<string, string>, signal: AbortSignal): Promise<Page> {
  const { q, limit, selectable, ...others } = Object.fromEntries(Object.entries(parameters).filter(([, value]) => value !== ""));
  const common = { limit: Number(limit), ...others, user: session.user };
  if (path === "/feed") return films.feed(common, { signal });
  return films.search(q, { ...common, selectable: selectable === "true" }, { signal });
}

/** Sends a signal for each film. A repetition does no harm, because the signal of a token counts once a day. */
export async function report(signal: "shown" | "view", items: string[]): Promise<void> {
  await films.addSignals(items.map((item) => ({ item, signal })));
}

export async function hide(item: string): Promise<void> {
  await films.hide(item);
}

/** Returns a filter for any of the genres. The quotes keep a value text, whatever characters it has. */
export function genreFilter(genres: Set<string>): string {
  return genres.size === 0 ? "" : "genre:" + [...genres].map(quote).join("|");
}
