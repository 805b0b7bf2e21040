// The page's requests, which go straight to Tidal with the visitor's scoped token.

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
  /** Search only: the film does not match every word in the query. */
  partial?: boolean;
  /** Search only: the part of the title that matches best. */
  snippets?: { title?: Snippet };
}

export interface Snippet {
  text: string;
  highlights: { start: number; end: number }[];
  cut_before: boolean;
  cut_after: boolean;
}

/** A page of a feed or a search. */
export interface Page {
  results: Film[];
  next?: string;
  order?: string;
  matches?: number | null;
  /** With distinct: the number of groups among the matches. */
  groups?: number;
  /** Typo corrections: maps each query word that matched nothing to the words used instead. */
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

/** Fetches a page of results. The parameters are strings taken from the form controls; empty ones are omitted. */
export function read(path: "/feed" | "/search", parameters: Record<string, string>, signal: AbortSignal): Promise<Page> {
  const { q, limit, selectable, ...others } = Object.fromEntries(Object.entries(parameters).filter(([, value]) => value !== ""));
  const common = { limit: Number(limit), ...others, user: session.user };
  if (path === "/feed") return films.feed(common, { signal });
  return films.search(q, { ...common, selectable: selectable === "true" }, { signal });
}

/** Sends a signal for each film. Duplicates are harmless, because a signal sent with a scoped token counts only once a day. */
export async function report(signal: "shown" | "view", items: string[]): Promise<void> {
  await films.addSignals(items.map((item) => ({ item, signal })));
}

export async function hide(item: string): Promise<void> {
  await films.hide(item);
}

/** Returns a filter that matches any of the genres. Quoting keeps special characters from being parsed as operators. */
export function genreFilter(genres: Set<string>): string {
  return genres.size === 0 ? "" : "genre:" + [...genres].map(quote).join("|");
}

/** Returns a filter that matches the films of a director, or all films if name is empty. */
export function directorFilter(name: string): string {
  return name === "" ? "" : "director:" + quote(name);
}
