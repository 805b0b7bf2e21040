// The home page's rows of recommendations. They have an InstantSearch instance of their own, so that searching does not affect them.

import instantsearch, { type Widget } from "instantsearch.js";
import { trendingItems } from "instantsearch.js/es/widgets";
import type { Adapter } from "tidaldb/instantsearch";
import type { Variant } from "../catalogue/variant.ts";
import { rowTemplates } from "./card.ts";
import { element } from "./dom.ts";
import { showFailure } from "./failure.ts";
import { trackImpressions } from "./impressions.ts";

export interface Rows {
  /** Fetches the personalized row again. */
  refresh(): void;
}

function row(container: HTMLElement, enablePersonalization: boolean): Widget {
  return trendingItems<Variant>({
    container,
    limit: 6,
    queryParameters: { enablePersonalization, filters: "in_stock:true" },
    templates: rowTemplates,
  });
}

export function startRows(adapter: Adapter): Rows {
  const forYou = element("for-you");
  trackImpressions(forYou, adapter.insights);

  // With enablePersonalization, the widget shows the shopper's personalized feed.
  let personalRow = row(forYou, true);

  const rows = instantsearch({ indexName: "shop", ...adapter });
  rows.addWidgets([row(element("trending"), false), personalRow]);
  rows.on("error", showFailure);
  rows.start();

  // InstantSearch caches a recommendation widget's items for as long as the widget exists, so only a new widget fetches new ones.
  function refresh(): void {
    forYou.style.minHeight = `${forYou.offsetHeight}px`; // Keep the page from jumping in the meantime.
    rows.removeWidgets([personalRow]);

    personalRow = row(forYou, true);
    rows.addWidgets([personalRow]);
  }

  return { refresh };
}
