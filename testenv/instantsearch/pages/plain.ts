// A search page made of the widgets of instantsearch.js.

import instantsearch from "instantsearch.js";
import type { Hit, TemplateWithBindEvent, Widget } from "instantsearch.js";
import { connectGeoSearch } from "instantsearch.js/es/connectors";
import * as widgets from "instantsearch.js/es/widgets";
import { future, insights, reportProgress, searchClient, setup } from "./connect.ts";
import { type Product, areas, categoryLevels, hitsPerPage, listLimit, orders, recommendationLimit, yearRanges } from "./setup.ts";

function section(id: string): HTMLElement {
  const element = document.createElement("section");
  element.id = id;
  return document.body.appendChild(element);
}

const item: TemplateWithBindEvent<Hit<Product>> = (hit, { html, components, sendEvent }) => html`
  <article data-id=${hit.objectID}>
    <p class="title">${components.Highlight({ hit, attribute: "title" })}</p>
    <p class="html" dangerouslySetInnerHTML=${{ __html: titleHTML(hit) }}></p>
    <p class="maker">${components.Highlight({ hit, attribute: ["maker", "name"] })}</p>
    <p class="notes">${components.Highlight({ hit, attribute: "notes" })}</p>
    <p class="author">${components.Highlight({ hit, attribute: ["authors", "1", "name"] })}</p>
    <p class="snippet">${components.Snippet({ hit, attribute: "description" })}</p>
    <button onClick=${() => sendEvent("conversion", hit, "Bought")}>Buy</button>
  </article>
`;

function titleHTML(hit: Hit<Product>): string {
  const title = hit._highlightResult?.title;
  return title && "value" in title && typeof title.value === "string" ? title.value : "";
}

/** The stock map widget needs Google Maps, so a menu of areas drives its connector instead. */
function map(): Widget {
  const select = section("map").appendChild(document.createElement("select"));
  select.append(new Option("world", ""), ...areas.map((_, position) => new Option(String(position))));

  const widget = connectGeoSearch(({ refine, clearMapRefinement }) => {
    select.onchange = (): void => (select.value === "" ? clearMapRefinement() : refine(areas[Number(select.value)]!));
  });
  return widget({});
}

function results(): Widget[] {
  const options = { container: section("hits"), escapeHTML: setup.escapeHTML, templates: { item } };
  if (setup.infinite) return [widgets.infiniteHits<Product>(options)];
  return [widgets.hits<Product>(options), widgets.pagination({ container: section("pagination") })];
}

function recommendations(objectID: string): Widget[] {
  const card: TemplateWithBindEvent<Hit<Product>> = (hit, { html, components }) => html`
    <article data-id=${hit.objectID}>${components.Highlight({ hit, attribute: "title" })}</article>
  `;
  const options = { limit: recommendationLimit, templates: { item: card } };
  return [
    widgets.relatedProducts<Product>({ ...options, container: section("related"), objectIDs: [objectID] }),
    widgets.trendingItems<Product>({ ...options, container: section("trending") }),
    widgets.trendingItems<Product>({ ...options, container: section("feed"), queryParameters: { enablePersonalization: true } }),
  ];
}

const search = instantsearch({ indexName: setup.collection, searchClient, insights, future });
search.addWidgets([
  widgets.configure({ hitsPerPage, attributesToSnippet: ["description:5"], ...setup.configure }),
  widgets.searchBox({ container: section("query") }),
  widgets.stats({ container: section("stats"), templates: { text: ({ nbHits }) => String(nbHits) } }),
  widgets.sortBy({ container: section("order"), items: orders.map((order) => ({ label: order, value: setup.collection + order })) }),
  widgets.clearRefinements({ container: section("clear") }),
  widgets.refinementList({ container: section("brand"), attribute: "brand", limit: listLimit, searchable: true }),
  widgets.refinementList({ container: section("tags"), attribute: "tags", limit: listLimit, searchable: true }),
  widgets.refinementList({ container: section("features"), attribute: "features", limit: listLimit, operator: "and" }),
  widgets.menu({ container: section("material"), attribute: "g:material", limit: listLimit }),
  widgets.hierarchicalMenu({ container: section("categories"), attributes: categoryLevels, limit: listLimit }),
  widgets.toggleRefinement({ container: section("stock"), attribute: "in_stock", templates: { labelText: (state) => String(state.onFacetValue.count ?? 0) } }),
  widgets.rangeInput({ container: section("price"), attribute: "price" }),
  widgets.rangeSlider({ container: section("temperature"), attribute: "temperature", pips: false }),
  widgets.numericMenu({ container: section("year"), attribute: "year", items: yearRanges }),
  map(),
  ...results(),
  ...(setup.relatedTo === undefined ? [] : recommendations(setup.relatedTo)),
]);
reportProgress(search);
search.start();
