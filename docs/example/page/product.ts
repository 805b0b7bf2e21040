// The product view: a dialog with one item and its related products.

import instantsearch, { type Widget } from "instantsearch.js";
import { configure, hits, relatedProducts } from "instantsearch.js/es/widgets";
import { type Adapter, ProblemError } from "tidaldb/instantsearch";
import type { Variant } from "../catalogue/variant.ts";
import { rowTemplates } from "./card.ts";
import { details, missingProduct } from "./details.ts";
import { closeOnBackdrop, element } from "./dom.ts";
import { showFailure } from "./failure.ts";
import { followProductLinks, leaveProduct } from "./product-link.ts";

/** Returns the widgets that depend on which item is shown. */
function itemWidgets(id: string): Widget[] {
  return [
    configure({ filters: `objectID:${JSON.stringify(id)}` }),

    relatedProducts<Variant>({
      container: "#related",
      objectIDs: [id],
      limit: 5,
      queryParameters: { filters: "in_stock:true" },
      templates: rowTemplates,
    }),
  ];
}

function onError(error: Error): void {
  // An unknown item has no related products, and the view already says that it is missing.
  const isUnknownItem = error instanceof ProblemError && error.status === 404;
  if (!isUnknownItem) showFailure(error);
}

/** Opens the product view whenever the URL names an item. Calls onClose when the shopper leaves it. */
export function startProductView(adapter: Adapter, onClose: () => void): void {
  const dialog = element<HTMLDialogElement>("product");
  let shownWidgets: Widget[] = [];
  let awaitedItem: string | null = null;

  const view = instantsearch({ indexName: "shop", ...adapter });
  view.addWidgets([hits<Variant>({ container: "#details", templates: { item: details, empty: missingProduct } })]);
  view.on("error", onError);

  // The dialog opens once the item has arrived, so that it never shows the previous one.
  function openWhenLoaded(): void {
    const results = view.mainIndex.getResults();
    const isLoaded = results?.nbHits === 0 || results?.hits[0]?.objectID === awaitedItem;
    if (awaitedItem === null || !isLoaded) return;

    awaitedItem = null;
    dialog.showModal();
    dialog.scrollTo(0, 0);
  }
  view.on("render", openWhenLoaded);

  followProductLinks((id) => {
    awaitedItem = id;
    if (id === null) {
      dialog.close();
      return;
    }

    view.removeWidgets(shownWidgets);
    shownWidgets = itemWidgets(id);
    view.addWidgets(shownWidgets);
    if (!view.started) view.start();
  });

  closeOnBackdrop(dialog);
  dialog.addEventListener("close", () => {
    leaveProduct();
    onClose();
  });
}
