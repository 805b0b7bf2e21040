// Chooses the order of a search.

import type { Index, Ordering } from "./indexes.js";
import type { SearchDefaults } from "./options.js";
import type { WidgetParameters } from "./parameters.js";

/** Chooses the order. The index name comes first, then aroundLatLng, enablePersonalization and the `search` option. */
export function orderingOf(index: Index, parameters: WidgetParameters, defaults: SearchDefaults): Ordering {
  if (index.ordering) return index.ordering;
  if (parameters.aroundLatLng) return { order: "near", sort: defaults.sort };
  if (parameters.enablePersonalization) return { order: "personal" };

  const optsOut = parameters.enablePersonalization === false && defaults.order === "personal";
  return optsOut ? {} : { order: defaults.order, sort: defaults.sort };
}

/**
 * Returns the order for a search that only counts.
 *
 * A pinned item counts even if it does not match the query, unless the order turns pins off. In all other cases, the order does not
 * affect the counts, and is left out.
 */
export function countingOrderOf(index: Index, parameters: WidgetParameters, defaults: SearchDefaults): Ordering {
  const ordering = orderingOf(index, parameters, defaults);
  const hasQuery = Boolean(parameters.query) || Boolean(defaults.vector);
  return hasQuery && ordering.order !== "personal" ? ordering : {};
}
