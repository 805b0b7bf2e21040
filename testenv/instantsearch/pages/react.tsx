// A search page made of the widgets of react-instantsearch, which has no slider, numeric menu or map.

import type { Hit } from "instantsearch.js";
import type { SendEventForHits } from "instantsearch.js/es/lib/utils";
import { type ReactElement, useLayoutEffect } from "react";
import { createRoot } from "react-dom/client";
import * as widgets from "react-instantsearch";
import { future, insights, reportProgress, searchClient, setup } from "./connect.ts";
import { type Product, categoryLevels, hitsPerPage, listLimit, orders, recommendationLimit } from "./setup.ts";

const sortItems = orders.map((order) => ({ label: order, value: setup.collection + order }));

function Item({ hit, sendEvent }: { hit: Hit<Product>; sendEvent: SendEventForHits }): ReactElement {
  return (
    <article data-id={hit.objectID}>
      <p className="title"><widgets.Highlight hit={hit} attribute="title" /></p>
      <p className="maker"><widgets.Highlight hit={hit} attribute={["maker", "name"]} /></p>
      <p className="notes"><widgets.Highlight hit={hit} attribute="notes" /></p>
      <p className="author"><widgets.Highlight hit={hit} attribute={["authors", "1", "name"]} /></p>
      <p className="snippet"><widgets.Snippet hit={hit} attribute="description" /></p>
      <button onClick={() => sendEvent("conversion", hit, "Bought")}>Buy</button>
    </article>
  );
}

function Card({ item }: { item: Hit<Product> }): ReactElement {
  return <article data-id={item.objectID}><widgets.Highlight hit={item} attribute="title" /></article>;
}

function Results(): ReactElement {
  if (setup.infinite) return <widgets.InfiniteHits id="hits" hitComponent={Item} escapeHTML={setup.escapeHTML} showPrevious={false} />;
  return (
    <>
      <section id="hits"><widgets.Hits hitComponent={Item} escapeHTML={setup.escapeHTML} /></section>
      <widgets.Pagination id="pagination" />
    </>
  );
}

function Recommendations({ objectID }: { objectID: string }): ReactElement {
  return (
    <>
      <section id="related"><widgets.RelatedProducts itemComponent={Card} limit={recommendationLimit} objectIDs={[objectID]} /></section>
      <section id="trending"><widgets.TrendingItems itemComponent={Card} limit={recommendationLimit} /></section>
      <section id="feed"><widgets.TrendingItems itemComponent={Card} limit={recommendationLimit} queryParameters={{ enablePersonalization: true }} /></section>
    </>
  );
}

function Progress(): null {
  const search = widgets.useInstantSearchContext();
  useLayoutEffect(() => reportProgress(search), [search]);
  return null;
}

function Page(): ReactElement {
  return (
    <widgets.InstantSearch indexName={setup.collection} searchClient={searchClient} insights={insights} future={future}>
      <Progress />
      <widgets.Configure hitsPerPage={hitsPerPage} attributesToSnippet={["description:5"]} {...setup.configure} />
      <widgets.SearchBox id="query" />
      <widgets.Stats id="stats" translations={{ rootElementText: ({ nbHits }) => String(nbHits) }} />
      <widgets.SortBy id="order" items={sortItems} />
      <widgets.ClearRefinements id="clear" />
      <widgets.RefinementList id="brand" attribute="brand" limit={listLimit} searchable />
      <widgets.RefinementList id="tags" attribute="tags" limit={listLimit} searchable />
      <widgets.RefinementList id="features" attribute="features" limit={listLimit} operator="and" />
      <widgets.Menu id="material" attribute="g:material" limit={listLimit} />
      <widgets.HierarchicalMenu id="categories" attributes={categoryLevels} limit={listLimit} />
      <widgets.ToggleRefinement id="stock" attribute="in_stock" />
      <widgets.RangeInput id="price" attribute="price" />
      <Results />
      {setup.relatedTo !== undefined && <Recommendations objectID={setup.relatedTo} />}
    </widgets.InstantSearch>
  );
}

createRoot(document.body.appendChild(document.createElement("main"))).render(<Page />);
