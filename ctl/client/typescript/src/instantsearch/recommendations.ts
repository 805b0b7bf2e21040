// Translates the recommendation widgets' requests to feeds.

import { InvalidError } from "../errors.js";
import type { FeedRead } from "../multi.js";
import type { FeedAnswer, FeedParams } from "../types.js";
import { toId, toText } from "../values.js";
import { type Clause, equality, toFilter } from "./conditions.js";
import type { RecommendRequest, RecommendResult } from "./contract.js";
import { boxFilter, checkBoxAttributes, originOf } from "./geo.js";
import { fieldsOf, hitOf, styleOf } from "./hits.js";
import { parseIndexName } from "./indexes.js";
import type { Settings } from "./options.js";
import { type ParameterName, type WidgetParameters, check, checkedParameters, integer, oneOf, refuseAll, unsupported } from "./parameters.js";
import type { Plan } from "./plan.js";
import { clausesOf } from "./refinements.js";
import { distinctOf, rulesOf } from "./selection.js";

/** The fields that the recommendation widgets send. */
interface WidgetRequest extends RecommendRequest {
  objectID?: string;
  facetName?: string;
  facetValue?: string;
  maxRecommendations?: number;
  threshold?: number;
  queryParameters?: object;
}

type Recommended = Pick<FeedAnswer, "results" | "order" | "degraded" | "ignored" | "rules">;

const defaultMaxRecommendations = 30;

const queryParameterNames: readonly ParameterName[] = [
  "aroundLatLng", "aroundRadius", "attributesToRetrieve", "distinct", "enablePersonalization", "enableRules", "facetFilters", "filters",
  "highlightPostTag", "highlightPreTag", "insideBoundingBox", "numericFilters",
];

/** Plans the feed for a recommendation widget. Throws an InvalidError for a model or a parameter that has no translation. */
export function planRecommendations(request: WidgetRequest, settings: Settings): Plan<Recommended, RecommendResult> {
  const { indexName, model, objectID, facetName, facetValue, maxRecommendations, threshold, queryParameters, ...others } = request;
  check("model", model, oneOf("related-products", "trending-items"));
  refuseAll(others);
  if (threshold) throw unsupported("threshold", "Tidal's scores are not percentages, so leave it at 0");

  const limit = maxRecommendations ?? defaultMaxRecommendations;
  check("maxRecommendations", limit, integer(1, 1000));

  const parameters = checkedParameters(queryParameters, queryParameterNames);
  const clauses = [...facetClauses(facetName, facetValue), ...clausesOf(parameters, [])];
  const box = boxFilter(parameters.insideBoundingBox, settings.search.place);

  const { boost, consistency, distinct, exclude, fields, filter, max_lag, min_index, place, require, rules, user } = settings.search;
  const defaults = { boost, consistency, distinct, exclude, fields, filter, max_lag, min_index, require, rules, user, ...settings.feed };
  const params: FeedRead["params"] = {
    ...rankingOf(model, objectID, parameters),
    ...defaults,
    ...originOf(parameters, settings.search),
    // The sortBy widget changes the index name of every widget on the page, but its order is only meant for the hits.
    collection: parseIndexName(indexName).collection,
    filter: toFilter(clauses, [box, defaults.filter]),
    distinct: distinctOf(parameters, defaults.distinct),
    fields: fieldsOf(parameters, defaults.fields),
    rules: rulesOf(parameters, defaults.rules),
    explain: settings.markPinned || undefined,
    limit,
  };

  function resultOf(answers: Recommended[], elapsedMs: number): RecommendResult {
    const { results, order, degraded, ignored = [], rules = [] } = answers[0]!;
    if (box) checkBoxAttributes(ignored, place);

    const style = styleOf(parameters);
    const hits = results.map((result) => hitOf(result, style, place));
    return { hits, index: indexName, processingTimeMS: elapsedMs, tidal: { order, degraded, rules } };
  }

  // A product page can outlive its product, which must not take the page's other recommendations with it.
  const ifNotFound = { results: [], order: "like", degraded: false };
  return { reads: [{ route: "feed", params }], resultOf, ifNotFound };
}

function rankingOf(model: string, objectID: string | undefined, { enablePersonalization }: WidgetParameters): Pick<FeedParams, "like" | "order" | "seen"> {
  // Related and trending items do not depend on the user, so they stay in place after a click. The personalized feed drops seen items.
  if (model === "trending-items") return enablePersonalization ? {} : { order: "trending", seen: "include" };

  if (enablePersonalization) throw new InvalidError("enablePersonalization: related products cannot be personalized; use it with trending items");
  return { like: [toId(objectID, "objectID")], seen: "include" };
}

function facetClauses(facetName: string | undefined, facetValue: string | undefined): Clause[] {
  if (facetName === undefined && facetValue === undefined) return [];
  return [[equality(toText(facetName, "facetName"), toText(facetValue, "facetValue"))]];
}
