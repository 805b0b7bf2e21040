// The price slider has fixed ends. If they followed the results, the widget would move the shopper's limits to fit, and search again.

import type { IndexUiState } from "instantsearch.js";

export const priceRange = { min: 0, max: 600 };

/** Reports whether a price limit is at an end of the slider. The widget filters by those too, although the shopper has not chosen them. */
export function isSliderEnd(limit: number): boolean {
  return limit === priceRange.min || limit === priceRange.max;
}

/** Returns the price range in a UI state, or undefined if the slider is at both of its ends. */
export function chosenRange({ range }: IndexUiState): IndexUiState["range"] {
  const isWholeRange = range?.["price"] === `${priceRange.min}:${priceRange.max}`;
  return isWholeRange ? undefined : range;
}
