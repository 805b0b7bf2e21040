// The search client, which sends all the reads of a call in one request.

import type { Read, ReadResult } from "../multi.js";
import type { FacetValuesRequest, FacetValuesResult, RecommendRequest, RecommendResult, SearchClient, SearchRequest, SearchResult } from "./contract.js";
import { planFacetSearch } from "./facetsearch.js";
import type { Settings } from "./options.js";
import type { Plan } from "./plan.js";
import { planRecommendations } from "./recommendations.js";
import { planSearches } from "./search.js";
import { withSelectedCounts } from "./selectedcounts.js";

/** Runs reads, and returns their results in the same order. */
export type Reader = (reads: Read[]) => Promise<ReadResult<unknown>[]>;

/** Returns a search client that runs its reads with `read`. */
export function createSearchClient(settings: Settings, read: Reader): SearchClient {
  let firstSearch: Promise<unknown> | undefined;

  async function search<T>(requests: readonly SearchRequest[]): Promise<{ results: SearchResult<T>[] }> {
    const plans = planSearches(requests, settings);
    const running = run(plans, read);
    firstSearch ??= running;
    return { results: withSelectedCounts(plans, await running) as SearchResult<T>[] };
  }

  // The widgets pass an array, although the libraries' types declare the other form.
  function searchForFacetValues(requests: readonly SearchRequest[]): Promise<FacetValuesResult[]>;
  function searchForFacetValues(request: FacetValuesRequest): Promise<FacetValuesResult>;
  async function searchForFacetValues(given: readonly SearchRequest[] | FacetValuesRequest): Promise<FacetValuesResult[] | FacetValuesResult> {
    if ("facetName" in given) {
      const params = { ...given.searchForFacetValuesRequest, facetName: given.facetName };
      const [result] = await searchForFacetValues([{ indexName: given.indexName, params }]);
      return result!;
    }

    const plans = given.map((request) => planFacetSearch(request, settings));
    return run(plans, read);
  }

  async function getRecommendations<T>(requests: readonly RecommendRequest[]): Promise<{ results: RecommendResult<T>[] }> {
    const plans = requests.map((request) => planRecommendations(request, settings));
    const results = await run(plans, read);

    // InstantSearch renders every widget when recommendations arrive, and infiniteHits throws unless it has had a search result by then.
    if (firstSearch) {
      await Promise.allSettled([firstSearch]);
      await new Promise((resolve) => setTimeout(resolve));
    }
    return { results: results as RecommendResult<T>[] };
  }

  return { search, searchForFacetValues, getRecommendations };
}

/** Runs the plans together. It throws the first read's error, because InstantSearch has no way to display part of a response. */
async function run<Answer, Result>(plans: readonly Plan<Answer, Result>[], read: Reader): Promise<Result[]> {
  const began = performance.now();
  const outcomes = await read(plans.flatMap((plan) => plan.reads));
  const elapsedMs = Math.round(performance.now() - began);

  return plans.map((plan) => {
    const answers = outcomes.splice(0, plan.reads.length).map((outcome) => {
      if (outcome.ok) return outcome.body as Answer;
      if (outcome.error.code === "not_found" && plan.ifNotFound) return plan.ifNotFound;
      throw outcome.error;
    });
    return plan.resultOf(answers, elapsedMs);
  });
}
