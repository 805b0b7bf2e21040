// The search box and the widgets that show its results.

import type { TemplateParams, Widget } from "instantsearch.js";
import { configure, hits, pagination, searchBox, sortBy, stats } from "instantsearch.js/es/widgets";
import type { Variant } from "../catalogue/variant.ts";
import { resultCard } from "./card.ts";
import { counted } from "./format.ts";
import type { Markup } from "./templates.ts";

function noResults({ query }: { query: string }, { html }: TemplateParams): Markup {
  return html`
    <div class="nothing">
      <svg class="picture" viewBox="0 0 200 200" aria-hidden="true"><use href="#picture-lantern" /></svg>
      <h3>${query ? `We found nothing for “${query}”` : "No products match these filters"}</h3>
      <p>Try a more general word, such as “boots” or “tent”, or remove a filter.</p>
      <a class="button" href="/">See all products</a>
    </div>
  `;
}

export function resultWidgets(): Widget[] {
  return [
    configure({ hitsPerPage: 12, attributesToSnippet: ["description:11"], snippetEllipsisText: "…" }),

    searchBox({ container: "#search", placeholder: "Search boots, jackets, tents…", showLoadingIndicator: false }),

    stats({ container: "#stats", templates: { text: ({ nbHits }) => counted(nbHits, "product") } }),

    stats({ container: "#drawer-stats", templates: { text: ({ nbHits }) => `Show ${counted(nbHits, "product")}` } }),

    sortBy({
      container: "#sort",
      items: [
        { value: "shop", label: "Best match" },
        { value: "shop/order/personal", label: "Best for you" },
        { value: "shop/order/trending", label: "Trending" },
        { value: "shop/sort/rating:desc", label: "Top rated" },
        { value: "shop/sort/price:asc", label: "Lowest price" },
        { value: "shop/sort/price:desc", label: "Highest price" },
      ],
    }),

    hits<Variant>({ container: "#hits", templates: { item: resultCard, empty: noResults } }),

    pagination({ container: "#pagination", padding: 2, showFirst: false, showLast: false, scrollTo: "#catalogue" }),
  ];
}
