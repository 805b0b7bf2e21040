// The requests of the page, which go straight to Tidal with the token of the visitor.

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
  matches?: number;
  /** For each word that no film has, the words that were found instead. */
  corrections?: Record<string, string[]>;
  facets?: Record<string, Record<string, number>>;
}

async function newSession(): Promise<Session> {
  return (await fetch("/session")).json();
}

export let session: Session = await newSession();

async function call(path: string, init: RequestInit): Promise<Response> {
  const send = (): Promise<Response> => fetch(session.tidal + path, { ...init, headers: { Authorization: `Bearer ${session.token}` } });
  let response = await send();
  if (response.status === 401) {
    session = await newSession(); // The token has expired.
    response = await send();
  }
  if (!response.ok) throw new Error((await response.json()).detail);
  return response;
}

/** Reads a page. Empty parameters are left out. */
export async function read(path: "/feed" | "/search", parameters: Record<string, string>, signal: AbortSignal): Promise<Page> {
  const query = new URLSearchParams(Object.entries({ ...parameters, user: session.user }).filter(([, value]) => value !== ""));
  return (await call(`${path}?${query}`, { signal })).json();
}

/** Sends a signal for each film. A repetition does no harm, because the signal of a token counts once a day. */
export async function report(signal: "shown" | "view", films: string[]): Promise<void> {
  await call("/signals", { method: "POST", body: JSON.stringify(films.map((item) => ({ item, signal }))), keepalive: true });
}

export async function hide(item: string): Promise<void> {
  await call("/hardnegs", { method: "POST", body: JSON.stringify({ item, op: "hide" }) });
}

/** Returns a filter for any of the genres. The quotes keep a value text, whatever characters it has. */
export function genreFilter(genres: Set<string>): string {
  return genres.size === 0 ? "" : "genre:" + [...genres].map((genre) => JSON.stringify(genre)).join("|");
}
