// A personalized feed and search, with facets and infinite scrolling.

import { type Film, type Page, directorFilter, genreFilter, hide, read, report, session } from "./tidal.ts";

const pageSize = 12;
const newPlace = 3; // the position of the new film on each feed page
const mostCorrections = 3; // per word
const titleWords = 8; // in a search result
const mostDirectors = 10; // suggestions
const mostSignals = 100; // per request

const element = (id: string): HTMLElement => document.getElementById(id)!;
const search = element("search") as HTMLInputElement;
const personal = element("personal") as HTMLInputElement;
const onePerDirector = element("distinct") as HTMLInputElement;
const director = element("director") as HTMLInputElement;
const end = element("end");
const genres = new Set<string>();
let chosenDirector = "";

function make(tag: string, text: string, onClick?: (button: HTMLButtonElement) => unknown): HTMLElement {
  const made = document.createElement(tag);
  made.textContent = text; // Attributes are text, never markup.
  if (onClick) made.onclick = () => Promise.resolve(onClick(made as HTMLButtonElement)).catch(showError);
  return made;
}

function showError(error: Error): void {
  if (error.name === "AbortError") return;
  end.replaceChildren(`${error.message} `, make("button", "Try again", () => list.more()));
}

// A film counts as shown once half of its card is visible, not when it loads. Tidal then leaves it out of later feeds.
const impressions = new IntersectionObserver(
  (entries) => {
    const visible = entries.filter((entry) => entry.intersectionRatio >= 0.5).map((entry) => entry.target as HTMLElement);
    for (const card of visible) impressions.unobserve(card);
    for (let i = 0; i < visible.length; i += mostSignals) {
      report("shown", visible.slice(i, i + mostSignals).map((card) => card.dataset.id!)).catch(showError);
    }
  },
  { threshold: 0.5 },
);

/** Returns a film's title. In a search, it is shortened to the matching words, which are highlighted. */
function markedTitle(film: Film): HTMLElement {
  const snippet = film.snippets?.title;
  const title = snippet?.text ?? String(film.attrs.title ?? film.id);
  const marked = make("strong", snippet?.cut_before ? "… " : "");
  let shown = 0;
  for (const { start, end } of snippet?.highlights ?? []) {
    marked.append(title.slice(shown, start), make("mark", title.slice(start, end)));
    shown = end;
  }
  marked.append(title.slice(shown), snippet?.cut_after ? " …" : "");
  return marked;
}

function card(film: Film): HTMLElement {
  const { genre, released, rating } = film.attrs;
  const item = make("li", "");
  const actions = make("div", "");
  actions.append(
    make("button", "Watch", async (button) => {
      await report("view", [film.id]);
      button.textContent = "Watched";
      button.disabled = true;
    }),
    make("button", "Not for me", async () => {
      await hide(film.id);
      item.remove();
    }),
  );
  item.dataset.id = film.id;
  item.classList.toggle("partial", film.partial === true);
  item.append(markedTitle(film), make("small", [genre, released, rating && `★ ${rating}`].filter(Boolean).join(" · ")), actions);
  return item;
}

function showGenres(page: Page): void {
  const counts = new Map<string, number>([...genres].map((genre) => [genre, 0])); // Keep selected genres visible even with no matches.
  for (const [genre, count] of Object.entries(page.facets?.genre ?? {})) counts.set(genre, count);

  const buttons = [...counts].sort(([a], [b]) => a.localeCompare(b)).map(([genre, count]) => {
    const button = make("button", `${genre} ${count}`, () => {
      if (!genres.delete(genre)) genres.add(genre);
      restart();
    });
    button.ariaPressed = String(genres.has(genre));
    return button;
  });
  element("genres").replaceChildren(...buttons);
}

/** The feed or the results of one query, filtered by the selected genres and director. */
class List {
  readonly #text = search.value.trim();
  readonly #order = personal.checked ? "personal" : ""; // only affects search; the feed is always personalized
  readonly #filter = [genreFilter(genres), directorFilter(chosenDirector)].filter(Boolean).join(",");
  readonly #distinct = onePerDirector.checked ? "director" : "";
  readonly #requests = new AbortController();
  readonly #listed = new Set<string>();
  // A cursor is empty before the first page, and undefined after the last one.
  #next: string | undefined = "";
  #nextNew: string | undefined = "";
  #loading = false;

  /** Cancels pending requests, so that a slow response to an earlier keystroke never replaces newer results. */
  stop(): void {
    this.#requests.abort();
  }

  /** Appends the next page. */
  async more(): Promise<void> {
    if (this.#loading || this.#next === undefined) return;
    this.#loading = true;
    try {
      const first = this.#next === "";
      const [page, newest, counted] = await Promise.all([this.#readPage(this.#next), this.#readNewest(), first ? this.#readFacets() : undefined]);
      this.#requests.signal.throwIfAborted();
      if (counted) this.#begin(page, counted);
      this.#append(page, newest);
    } finally {
      this.#loading = false;
    }
  }

  #read(path: "/feed" | "/search", parameters: Record<string, string>): Promise<Page> {
    return read(path, { ...parameters, filter: this.#filter }, this.#requests.signal);
  }

  #readPage(next: string): Promise<Page> {
    return this.#text
      ? this.#read("/search", { q: this.#text, order: this.#order, limit: String(pageSize), snippet: `title:${titleWords}`, distinct: this.#distinct, next })
      : this.#read("/feed", { limit: String(pageSize - 1), distinct: this.#distinct, next });
  }

  // New films have no signals, so no feed would ever show them (the cold-start problem). Reserving one slot per page fixes that.
  async #readNewest(): Promise<Page | undefined> {
    if (this.#text || this.#nextNew === undefined) return undefined;
    return this.#read("/feed", { order: "new", limit: "1", next: this.#nextNew });
  }

  // With selectable, each count is the number of results that selecting that genre as well would add.
  #readFacets(): Promise<Page> {
    return this.#read("/search", { q: this.#text, limit: "0", facets: "genre", selectable: "true" });
  }

  /** Returns the directors of the listed films whose names match what the visitor has typed. */
  async directors(typed: string): Promise<string[]> {
    const facet = { facet_query: `director:${typed}`, facet_limit: String(mostDirectors), selectable: "true" };
    const page = await this.#read("/search", { q: this.#text, limit: "0", ...facet });
    return Object.keys(page.facets?.director ?? {});
  }

  #begin(page: Page, counted: Page): void {
    const feed = page.order === "personal" ? "For you" : "Popular";
    element("heading").textContent = this.#text ? `${page.groups ?? page.matches} for “${this.#text}”` : feed;
    const corrected = Object.entries(page.corrections ?? {}).map(([typed, found]) => `“${found.slice(0, mostCorrections).join("”, “")}” for “${typed}”`);
    element("corrections").textContent = corrected.length > 0 ? `Showing ${corrected.join("; ")}` : "";
    impressions.disconnect();
    element("films").replaceChildren();
    showGenres(counted);
  }

  #append(page: Page, newest: Page | undefined): void {
    const fresh = newest?.results[0];
    const films = [...page.results];
    if (fresh) films.splice(newPlace, 0, fresh);

    for (const film of films) {
      if (this.#listed.has(film.id)) continue; // Pagination never repeats a film, but it can appear in both lists.
      this.#listed.add(film.id);
      const item = card(film);
      item.classList.toggle("new", film === fresh);
      element("films").append(item);
      if (!this.#text) impressions.observe(item); // Search results flash past as the user types, so they are not impressions.
    }

    this.#next = page.next;
    this.#nextNew = newest?.next;
    end.textContent = this.#next === undefined ? "That is all." : "";
    // Observing the end marker again loads another page if it is still near the viewport.
    scrolling.unobserve(end);
    scrolling.observe(end);
  }
}

const scrolling = new IntersectionObserver(
  (entries) => {
    if (entries.some((entry) => entry.isIntersecting)) list.more().catch(showError);
  },
  { rootMargin: "300px" },
);

let list = new List();

function restart(): void {
  list.stop();
  list = new List();
  list.more().catch(showError);
}

/** Suggests directors as the visitor types, and filters by one as soon as the box holds their name. */
async function suggestDirectors(): Promise<void> {
  const typed = director.value;
  const names = await list.directors(typed);
  if (typed !== director.value) return; // A later keystroke has its own request.
  element("directors").replaceChildren(...names.map((name) => new Option(name)));

  const chosen = names.includes(typed) ? typed : "";
  if (chosen === chosenDirector) return;
  chosenDirector = chosen;
  restart();
}

element("login").hidden = session.name !== null;
element("logout").hidden = session.name === null;
element("name").textContent = session.name;
search.oninput = restart;
personal.onchange = restart;
onePerDirector.onchange = restart;
director.oninput = () => suggestDirectors().catch(showError);
restart();
