// Connects the widgets to Tidal. Their requests go straight to the cluster, with the visitor's scoped token.

import { type Adapter, type InsightsEvent, createAdapter } from "tidaldb/instantsearch";
import { type Session, tokenSource } from "./session.ts";

export function connect(session: Session): Adapter {
  const { searchClient, insights } = createAdapter({
    endpoints: session.tidal,
    token: tokenSource(session),
    search: {
      distinct: "product", // Each colour is an item, but shoppers see and count products.
      boost: ["in_stock:false^0.2"],
      highlight: ["title", "brand"],
    },
    ranges: ["price"],
    markPinned: true,
    signals: { click: "view", conversion: "cart", impression: "shown" },
  });

  // The hits widget reports every result that it renders as viewed. Those flash past as the shopper types, so they are not impressions.
  function onEvent(event: InsightsEvent & { eventModifier?: string }): void {
    const isAutomaticView = event.eventType === "view" && event.eventModifier === "internal";
    if (!isAutomaticView) insights.onEvent(event);
  }

  return { searchClient, insights: { ...insights, onEvent } };
}
