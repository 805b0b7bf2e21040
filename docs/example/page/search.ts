// The catalogue's search, whose state is kept in the URL.

import instantsearch, { type IndexUiState, type UiState } from "instantsearch.js";
import { history } from "instantsearch.js/es/lib/routers";
import type { Adapter } from "tidaldb/instantsearch";
import { element } from "./dom.ts";
import { hideFailure, showFailure } from "./failure.ts";
import { filterWidgets } from "./filters.ts";
import { chosenRange } from "./price-range.ts";
import { resultWidgets } from "./results.ts";

/** Returns the part of the widgets' state that the shopper has chosen, which is what the URL holds. */
function stateToRoute(state: UiState): IndexUiState {
  const { configure, ...choices } = state["shop"] ?? {};
  return { ...choices, range: chosenRange(choices) };
}

function routeToState(route: IndexUiState): UiState {
  const { configure, ...choices } = route; // A link must not be able to set search parameters.
  return { shop: choices };
}

function headingFor({ query, hierarchicalMenu }: IndexUiState): string {
  if (query?.trim()) return `Results for “${query.trim()}”`;

  return hierarchicalMenu?.["categories.lvl0"]?.at(-1) ?? "All products";
}

/** The banner and the recommendations give way to the results as soon as the shopper searches, filters, sorts or turns a page. */
function showHomeIfUntouched(route: IndexUiState): void {
  const home = element("home");
  const isUntouched = Object.values(route).every((value) => value === undefined);
  const isLeavingHome = !home.hidden && !isUntouched;

  home.hidden = !isUntouched;
  if (isLeavingHome) window.scrollTo(0, 0);
}

export function startSearch(adapter: Adapter): void {
  const search = instantsearch<UiState, IndexUiState>({
    indexName: "shop",
    searchClient: adapter.searchClient,
    insights: adapter.insights,
    routing: { router: history({ cleanUrlOnDispose: false }), stateMapping: { stateToRoute, routeToState } },
  });
  search.addWidgets([...resultWidgets(), ...filterWidgets()]);

  search.on("render", () => {
    if (search.status !== "idle") return;

    const route = stateToRoute(search.getUiState());
    element("heading").textContent = headingFor(route);
    showHomeIfUntouched(route);
    hideFailure();
  });
  search.on("error", showFailure);

  search.start();
  showHomeIfUntouched(stateToRoute(search.getUiState()));
}
