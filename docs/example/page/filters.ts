// The widgets that narrow the results.

import type { Widget } from "instantsearch.js";
import {
  clearRefinements,
  currentRefinements,
  hierarchicalMenu,
  rangeSlider,
  refinementList,
  toggleRefinement,
} from "instantsearch.js/es/widgets";
import type { CurrentRefinementsConnectorParamsRefinement as Refinement } from "instantsearch.js/es/connectors/current-refinements/connectCurrentRefinements";
import { colours } from "../catalogue/colours.ts";
import { money } from "./format.ts";
import { tint } from "./pictures.ts";
import { isSliderEnd, priceRange } from "./price-range.ts";

const categoryLevels = ["categories.lvl0", "categories.lvl1"];

/** Returns a refinement's label in a shopper's words, such as "In stock" instead of "true". */
function describe(refinement: Refinement): string {
  switch (refinement.attribute) {
    case "in_stock":
      return "In stock";
    case "price":
      return `${refinement.operator === ">=" ? "From" : "Up to"} ${money(Number(refinement.value))}`;
    default:
      return refinement.label.replaceAll(" > ", " › ");
  }
}

/** Returns the refinements that the shopper has chosen, with their labels. */
function chipsFor(refinements: Refinement[]): Refinement[] {
  const chosen = refinements.filter(({ attribute, value }) => attribute !== "price" || !isSliderEnd(Number(value)));

  return chosen.map((refinement) => ({ ...refinement, label: describe(refinement) }));
}

export function filterWidgets(): Widget[] {
  return [
    hierarchicalMenu({ container: "#categories", attributes: categoryLevels }),

    refinementList({
      container: "#brands",
      attribute: "brand",
      limit: 6,
      showMore: true,
      searchable: true,
      searchablePlaceholder: "Find a brand",
      templates: {
        showMoreText: ({ isShowingMore }) => (isShowingMore ? "Fewer brands" : "All brands"),
        searchableNoResults: () => "No such brand",
      },
    }),

    refinementList({
      container: "#colours",
      attribute: "colour",
      limit: colours.size,
      sortBy: ["name:asc"],
      templates: {
        item: ({ value, count, isRefined }, { html }) => html`
          <label>
            <input type="checkbox" class="swatch" style=${tint(value)} checked=${isRefined} />
            ${value} <span class="ais-RefinementList-count">${count}</span>
          </label>
        `,
      },
    }),

    rangeSlider({ container: "#price", attribute: "price", ...priceRange, pips: false, step: 1, tooltips: { format: money } }),

    toggleRefinement({ container: "#in-stock", attribute: "in_stock", templates: { labelText: () => "In stock only" } }),

    currentRefinements({
      container: "#refinements",
      transformItems: (items) => items.map((item) => ({ ...item, refinements: chipsFor(item.refinements) })),
    }),

    clearRefinements({ container: "#clear", templates: { resetLabel: () => "Clear filters" } }),
  ];
}
