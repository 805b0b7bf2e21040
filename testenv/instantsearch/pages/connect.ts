// Connects a page to Tidal, and lets the test see when the widgets have rendered a response.

import type { InstantSearch } from "instantsearch.js";
import { createAdapter } from "tidaldb/instantsearch";
import type { Setup } from "./setup.ts";

export const setup = JSON.parse(new URLSearchParams(location.search).get("setup")!) as Setup;

async function token(): Promise<string> {
  const response = await fetch(`/token?user=${setup.user}`);
  return response.text();
}

export const { searchClient, insights } = createAdapter({ endpoints: setup.endpoint, token, ...setup.adapter });

export const future = { preserveSharedStateOnUnmount: true, persistHierarchicalRootCount: true };

/** Counts the rendered responses in the body's data-responses, and puts the last error in its data-error. */
export function reportProgress(search: InstantSearch): void {
  let responses = 0;
  let rendered: unknown;

  search.on("render", () => {
    const results = search.mainIndex.getResults();
    if (search.status !== "idle" || results === null || results === rendered) return;

    rendered = results;
    const count = String(++responses);

    // React commits its updates after this event, but before the next frame.
    requestAnimationFrame(() => {
      document.body.dataset.responses = count;
    });
  });
  search.on("error", ({ error }: { error: Error }) => {
    document.body.dataset.error = error.message;
  });
}
