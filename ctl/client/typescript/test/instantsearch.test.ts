// The InstantSearch adapter's translation, against scripted responses. testenv/instantsearch tests it with the real widgets.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Adapter, type AdapterOptions, type SearchResult, createAdapter } from "tidaldb/instantsearch";

type Fields = Record<string, unknown>;
type Options = Omit<AdapterOptions, "endpoints" | "token">;

interface Scripted extends Adapter {
  /** The parameters of the reads in each request to /multi. */
  requests: Fields[][];
  /** The body of the first request to /signals. */
  signals: Promise<unknown>;
}

const escapingTags = { highlightPreTag: "__ais-highlight__", highlightPostTag: "__/ais-highlight__" };

/** Returns an adapter whose reads get the given response bodies in turn, and empty ones after those. */
function scripted(options: Options = {}, ...answers: Fields[]): Scripted {
  const requests: Fields[][] = [];
  const signals = Promise.withResolvers<unknown>();

  function fetch(url: string, init: RequestInit): Promise<Response> {
    const body: unknown = JSON.parse(init.body as string);
    if (url.includes("/signals")) {
      signals.resolve(body);
      return Promise.resolve(Response.json({ ack: "quorum", accepted: 1, index: 7 }));
    }

    const reads = (body as { requests: { params: Fields }[] }).requests.map((read) => read.params);
    requests.push(reads);
    const responses = reads.map(() => {
      const answer = { results: [], matches: 0, degraded: false, ...answers.shift() };
      return { status: "status" in answer ? answer.status : 200, body: answer };
    });

    // JSON.stringify cannot write an integer beyond 2^53.
    return Promise.resolve(new Response(JSON.stringify({ responses }).replace('"BIG"', "9007199254740993")));
  }
  return { ...createAdapter({ endpoints: "http://a", token: "eyJa.b.c", fetch, ...options }), requests, signals: signals.promise };
}

/** Returns the reads that one search becomes. */
async function readsOf(params: Fields, options: Options = {}, indexName = "shop"): Promise<Fields[]> {
  const { searchClient, requests } = scripted(options);
  await searchClient.search([{ indexName, params }]);
  assert.equal(requests.length, 1);
  return requests[0]!;
}

async function resultOf(params: Fields, answers: Fields[], options: Options = {}): Promise<SearchResult> {
  const { results } = await scripted(options, ...answers).searchClient.search([{ indexName: "shop", params }]);
  return results[0]!;
}

/** Checks that actual has the expected fields, where undefined means that the field is absent. */
function assertFields(actual: object | undefined, expected: Fields): void {
  const compared = Object.keys(expected).map((name) => [name, (actual as Fields)[name]]);
  assert.deepEqual(Object.fromEntries(compared), expected);
}

/** Returns a _highlightResult or _snippetResult with only the value of each leaf. */
function valuesOf(marked: unknown): unknown {
  return JSON.parse(JSON.stringify(marked), (_, node: Fields) => (node.matchLevel ? node.value : node));
}

function rows(...ids: string[]): Fields[] {
  return ids.map((id) => ({ id, attrs: {} }));
}

test("refinements become one filter", async () => {
  const cases: [Fields, string | undefined][] = [
    [{ facetFilters: [[], ["a:1", "a:2"], "b:x", "b:y"] }, '"a":"1"|"2","b":"x","b":"y"'],
    [{ facetFilters: ['a:x: "y"\\', "a:", "objectID:p1"] }, String.raw`"a":"x: \"y\"\\","a":"",id:"p1"`],
    [{ facetFilters: ["a:\\-5", "b:-5", "b:--5", "b:-\\-6"] }, '"a":"-5",-"b":"5"|"-5"|"-6"'],
    [{ facetFilters: [["a:1", "b:2", "a:3", "c:-4"]] }, '("a":"1"|"3" OR "b":"2" OR -"c":"4")'],
    [{ facetFilters: "g:brand:a:b", facets: ["g", "g:brand"] }, '"g:brand":"a:b"'],
    [{ numericFilters: ["p>=-1.5", "p<1e+21", ["a=b=3", "a=b!=4"], "p:1 TO 2"] }, '"p":>=-1.5,"p":<1e+21,"a=b":3..3|<4|>4,"p":1..2'],
    [{ filters: `(a:x OR 'b c':"y\\"z") AND NOT d:-1 AND (e > 5 AND f:1 TO 2)` }, String.raw`("a":"x" OR "b c":"y\"z"),"e":>5,"f":1..2,-"d":"-1"`],
    [{ filters: " ", facetFilters: [], tagFilters: "" }, undefined],
    [{ insideBoundingBox: [[1, 4, 3, 2]] }, '"_geoloc"{lat:1..3,lng:2..4}'],
    [{ insideBoundingBox: "10,-170,-10,170" }, '"_geoloc"{lat:-10..10,lng:>=170|<=-170}'],
  ];
  for (const [params, filter] of cases) {
    assert.equal((await readsOf(params))[0]!.filter, filter);
  }
});

test("the search option's filter applies in addition to the refinements", async () => {
  for (const [filter, expected] of [["x:1 OR y:2", "(x:1 OR y:2)"], ['(x:1 OR y:2), z:"a OR b"', '(x:1 OR y:2), z:"a OR b"']]) {
    assert.equal((await readsOf({ facetFilters: ["a:1"] }, { search: { filter } }))[0]!.filter, `"a":"1",${expected}`);
  }
});

test("the index name, the widgets and the search option decide the order, in that priority", async () => {
  const search = { order: "personal" } as const;
  const around = { aroundLatLng: "1.5, -2", aroundRadius: 300 };
  const cases: [string, Fields, Fields][] = [
    ["shop", {}, { collection: "shop", order: "personal" }],
    ["shop", { enablePersonalization: false }, { order: undefined }],
    ["shop", around, { order: "near", near: "1.5,-2", within: "300m" }],
    ["shop", { ...around, insideBoundingBox: "3,4,1,2" }, { order: "near", within: undefined }],
    ["shop/order/new", {}, { collection: "shop", order: "new" }],
    ["shop/sort/w/h:asc,id:desc", around, { order: undefined, sort: "w/h:asc,id:desc", within: "300m" }],
    ["shop", { enablePersonalization: false, query: "one two three four five " }, { sort: undefined }],
    ["shop", { enablePersonalization: false, query: "one two three four five six" }, { sort: undefined, order: undefined, match: "best" }],
  ];
  for (const [indexName, params, expected] of cases) {
    assertFields((await readsOf(params, { search }, indexName))[0], expected);
  }
});

test("the widgets' own parameters translate, and those for analytics are dropped", async () => {
  const params = { query: "mug", page: 2, hitsPerPage: 5, facets: "brand", maxValuesPerFacet: 10, typoTolerance: false, removeWordsIfNoResults: "none" };
  const content = { attributesToRetrieve: ["objectID", "price"], attributesToHighlight: ["label"], attributesToSnippet: ["text", "notes:3"] };
  const analytics = { analytics: false, clickAnalytics: true, userToken: "anonymous-1", ruleContexts: [], queryLanguages: undefined };

  assert.deepEqual(await readsOf({ ...params, ...content, ...analytics, ...escapingTags }, { search: { distinct: "product", boost: ["a:1^2"] } }), [{
    collection: "shop", q: "mug", offset: 10, limit: 5, typos: false, match: "all", distinct: "product", boost: ["a:1^2"],
    facets: ["brand"], bounds: ["brand"], facet_limit: 10, facet_count: "groups",
    fields: ["price", "label"], highlight: ["label"], snippet: ["text:10", "notes:3"],
  }]);
});

test("a parameter without a translation is an error that names it, and nothing is sent", async () => {
  const cases: [Fields, RegExp][] = [
    [{ optionalFilters: ["a:1"] }, /^optionalFilters: .*search\.boost/],
    [{ aroundLatLngViaIP: true }, /^aroundLatLngViaIP: /],
    [{ constructor: 1 }, /^constructor: /],
    [{ facetQuery: "a" }, /^facetQuery: /],
    [{ typoTolerance: "min" }, /^typoTolerance: expected true or false, got "min"/],
    [{ hitsPerPage: 1001 }, /^hitsPerPage: .* 1000, got 1001/],
    [{ page: 501 }, /^page: 501 would skip 10020 hits, limit 10000/],
    [{ distinct: true }, /^distinct: .*search\.distinct/],
    [{ distinct: 3 }, /^distinct: .*got 3/],
    [{ facets: ["*"] }, /^facets: /],
    [{ attributesToSnippet: ["*:5"] }, /^attributesToSnippet: /],
    [{ attributesToSnippet: ["*:5"] }, /^attributesToSnippet: /],
    [{ attributesToRetrieve: ["*", "-cost"] }, /^attributesToRetrieve: .*-cost/],
    [{ facetFilters: ["brand"] }, /^facetFilters: .*"brand"/],
    [{ facetFilters: "a:1,b:2" }, /^facetFilters: .*ambiguous/],
    [{ facetFilters: [[["a:1"]]] }, /^facetFilters: /],
    [{ facetFilters: Array.from({ length: 17 }, (_, number) => `a:${number}`) }, /^facetFilters.* 17 conditions together, limit 16/],
    [{ numericFilters: ["price>cheap"] }, /^numericFilters: /],
    [{ filters: "a:1 AND b:2 OR c:3" }, /^filters: mixing/],
    [{ filters: "(a:1 AND b:2) OR c:3" }, /^filters: AND is not supported inside OR/],
    [{ filters: "NOT (a:1 OR b:2)" }, /^filters: NOT/],
    [{ filters: "a:1<score=2>" }, /^filters: expected AND or OR, got "<"/],
    [{ filters: 'a:"open' }, /^filters: expected a value/],
    [{ filters: "sale" }, /^filters: expected a colon or a comparison, got the end/],
    [{ aroundLatLng: "52.5," }, /^aroundLatLng: /],
    [{ insideBoundingBox: [[1, 2, 3, 4], [5, 6, 7, 8]] }, /^insideBoundingBox: has 2 boxes, limit 1/],
  ];
  const { searchClient, requests } = scripted();
  for (const [params, message] of cases) {
    await assert.rejects(searchClient.search([{ indexName: "shop", params }]), { name: "InvalidError", message });
  }
  for (const indexName of ["", "shop/order/best", "shop/sort/", "shop/price"]) {
    await assert.rejects(searchClient.search([{ indexName }]), { name: "InvalidError", message: /^indexName: / });
  }
  assert.deepEqual(requests, []);
});

test("invalid options are named", () => {
  const cases: [object, RegExp][] = [
    [{ key: "secret" }, /^key: /],
    [{ token: "secret" }, /^token: /],
    [{ search: { diversity: "a:1" } }, /^search\.diversity: /],
    [{ feed: { limit: 1 } }, /^limit: /],
    [{ ranges: "price" }, /^ranges: /],
    [{ signals: { view: "view" } }, /^view: .*impression/],
    [{ signals: { click: false } }, /^signals\.click: /],
    [{ signals: { impression: "view" } }, /^signals\.impression: "view"/],
  ];
  for (const [options, message] of cases) assert.throws(() => scripted(options), { name: "InvalidError", message });
});

test("a read that Tidal rejects fails the search with its error", async () => {
  const { searchClient } = scripted({}, {}, { status: 403, code: "forbidden", detail: "facets: cost is hidden" });
  await assert.rejects(searchClient.search([{ indexName: "shop" }, { indexName: "shop" }]), { name: "ProblemError", code: "forbidden" });
});

test("hits and pages cover only what the facets count", async () => {
  const page = { page: 1, hitsPerPage: 3 };
  const cases: [Fields, string[], Fields][] = [
    [{ matches: 4 }, ["a"], { nbHits: 4, nbPages: 2, exhaustiveNbHits: true }],
    [{ matches: 0 }, [], { nbHits: 0, nbPages: 0 }],
    [{ matches: 50, groups: 5 }, ["a", "b"], { nbHits: 5, nbPages: 2 }],
    [{ matches: 1_000_000 }, ["a", "b", "c"], { nbHits: 1_000_000, nbPages: 3334 }],
    [{ matches: null, next: "x" }, ["a", "b", "c"], { nbHits: 7, nbPages: 3, exhaustiveNbHits: false }],
    [{ matches: 6, degraded: true }, ["a", "b", "c"], { exhaustiveNbHits: false, exhaustiveFacetsCount: false }],
  ];
  for (const [answer, ids, expected] of cases) {
    const result = await resultOf(page, [{ results: rows(...ids), ...answer }]);
    assert.deepEqual(result.hits.map((hit) => hit.objectID), ids);
    assertFields(result, expected);
  }
});

test("selected values keep their counts beyond maxValuesPerFacet", async () => {
  const params = { facets: ["tags", "traits"], maxValuesPerFacet: 1, facetFilters: [["tags:b", "tags:d"], "traits:z"] };
  const reads = await readsOf(params);
  assert.deepEqual(reads.map(({ facets, facet_limit, limit }) => [facets, facet_limit, limit]), [[["traits"], 1, 20], [["tags"], 10_000, 0]]);

  const answers = [{ matches: 9, facets: { traits: { y: 9 } }, truncated: ["facets.traits"] }, { facets: { tags: { a: 8, b: 7, c: 3, d: 2 } } }];
  assert.deepEqual((await resultOf(params, answers)).facets, { tags: { a: 8, b: 7, d: 2 }, traits: { y: 9, z: 9 } });
});

test("ranges get bounds without counts, and more than 16 facets get another read", async () => {
  const options = { ranges: ["price"] };
  assertFields((await readsOf({ facets: ["price"] }, options))[0], { bounds: ["price"], facets: undefined });

  const bounds = { price: { min: -1, max: 2 } };
  assertFields(await resultOf({ facets: ["price"] }, [{ bounds }], options), { facets: { price: {} }, facets_stats: bounds });

  const facets = Array.from({ length: 17 }, (_, number) => `f${number}`);
  assert.deepEqual((await readsOf({ facets })).map((read) => read.facets), [facets.slice(0, 16), ["f16"]]);
});

test("highlights follow arrays and nested attributes", async () => {
  const attrs = {
    list: [1, null, "red", ["blue", "red"]],
    authors: [{ born: 1 }, { name: [] }, { name: ["a", "red"] }, "s", { name: "red" }],
    "a.b": "😀 red",
    a: { b: "red", value: true },
  };
  const at = (element: number, start = 0): Fields => ({ element, start, end: start + 3 });
  const highlights = { list: [at(2), at(4)], "authors.name": [at(2), at(4)], "a.b": [at(0, 3)] };
  const { hits } = await resultOf({ query: "red" }, [{ matches: 1, results: [{ id: "x", attrs, highlights }] }]);

  const red = "<mark>red</mark>";
  assert.deepEqual(valuesOf(hits[0]!._highlightResult), {
    list: ["1", "", red, ["blue", red]],
    authors: [{ born: "1" }, { name: [] }, { name: ["a", red] }, "s", { name: red }],
    "a.b": `😀 ${red}`,
    a: { b: "red", value: "true" },
  });
});

test("item text is escaped exactly once, and cannot pass for a highlight", async () => {
  const text = "<b>red</b> & <mark>__ais-highlight__";
  const places = [{ element: 0, start: 3, end: 6 }];
  const snippets = { "a.b": { text, highlights: places, cut_before: true, cut_after: false } };
  const answer = { matches: 1, results: [{ id: "x", attrs: { title: text }, highlights: { title: places }, snippets }] };

  const cases: [Fields, string][] = [
    [escapingTags, "<b>__ais-highlight__red__/ais-highlight__</b> & <\u2060mark>__ais\u2060-highlight__"],
    [{ highlightPreTag: "<em>", highlightPostTag: "</em>" }, "&lt;b&gt;<em>red</em>&lt;/b&gt; &amp; &lt;\u2060mark&gt;__ais\u2060-highlight__"],
  ];
  for (const [tags, expected] of cases) {
    const [hit] = (await resultOf(tags, [answer])).hits;
    assert.equal(hit!.title, text);
    assert.deepEqual(valuesOf([hit!._highlightResult, hit!._snippetResult]), [{ title: expected }, { a: { b: `…${expected}` } }]);
  }
});

test("an item cannot supply the adapter's fields, and every hit can be serialized", async () => {
  const attrs = { objectID: "other", _snippetResult: { title: { value: "<img>" } }, code: ["BIG"], at: { y: "1.5", x: 2 } };
  const { hits } = await resultOf({}, [{ matches: 1, results: [{ id: "x", attrs, distance: 0 }] }], { search: { place: "at.y,at.x" } });
  assertFields(hits[0], { objectID: "x", _snippetResult: undefined, code: ["9007199254740993"], _distance: 0, _geoloc: { lat: 1.5, lng: 2 } });
});

test("a bounding box uses the place option, and is an error if no item has those coordinates", async () => {
  const box = { insideBoundingBox: "3,4,1,2" };
  assert.equal((await readsOf(box, { search: { place: "y, x" } }))[0]!.filter, '"y":1..3,"x":2..4');
  await assert.rejects(resultOf(box, [{ ignored: ["filter._geoloc.lat"] }]), { message: /^insideBoundingBox: .*search\.place/ });
});

test("a facet search marks the typed prefixes, and escapes the values", async () => {
  const answer = { facets: { "g:brand": { "<Écru> ecru": 2, Eco: 5 } } };
  const { searchClient, requests } = scripted({ search: { distinct: "product" } }, answer, answer);
  const params = { facetName: "g:brand", facetQuery: "ec", maxFacetHits: 3, query: "mug", page: 4, facetFilters: ["g:brand:x"] };
  const [result] = await searchClient.searchForFacetValues([{ indexName: "shop/order/new", params }]);

  assert.deepEqual(requests, [[{
    collection: "shop", q: "mug", filter: '"g:brand":"x"', distinct: "product", match: "best", order: "new", limit: 0,
    facets: ["g:brand"], facet_query: '"g:brand":ec', facet_limit: 3, facet_count: "groups",
  }]]);
  assert.deepEqual(result!.facetHits, [
    { value: "Eco", count: 5, highlighted: "<mark>Ec</mark>o" },
    { value: "<Écru> ecru", count: 2, highlighted: "&lt;<mark>Éc</mark>ru&gt; <mark>ec</mark>ru" },
  ]);

  const single = await searchClient.searchForFacetValues({ indexName: "shop", facetName: "g:brand", searchForFacetValuesRequest: { facetQuery: "ec" } });
  assert.deepEqual(single.facetHits, result!.facetHits);
});

test("recommendations become feeds, whatever the order of the hits", async () => {
  const options: Options = { search: { filter: "live:true", distinct: "product", order: "new", typos: false }, feed: { diversity: "brand:2" } };
  const { searchClient, requests } = scripted(options, { results: rows("b"), order: "like" });
  const common = { indexName: "shop/sort/price:asc", threshold: 0, fallbackParameters: undefined };
  const { results } = await searchClient.getRecommendations([
    { model: "related-products", objectID: "a", maxRecommendations: 4, queryParameters: escapingTags },
    { model: "trending-items", facetName: "brand", facetValue: "-x" },
    { model: "trending-items", queryParameters: { enablePersonalization: true, numericFilters: ["price<5"] } },
  ].map((request) => ({ ...common, ...request })));

  const shared = { collection: "shop", distinct: "product", diversity: "brand:2" };
  assert.deepEqual(requests, [[
    { ...shared, like: ["a"], seen: "include", limit: 4, filter: "live:true" },
    { ...shared, order: "trending", seen: "include", limit: 30, filter: '"brand":"-x",live:true' },
    { ...shared, limit: 30, filter: '"price":<5,live:true' },
  ]]);
  assert.deepEqual(results.map((result) => result.hits.map((hit) => hit.objectID)), [["b"], [], []]);
});

test("recommendations that Tidal cannot give are errors", async () => {
  const cases: [Fields, RegExp][] = [
    [{ model: "bought-together" }, /^model: .*"bought-together"/],
    [{ threshold: 50 }, /^threshold: /],
    [{ fallbackParameters: {} }, /^fallbackParameters: /],
    [{ facetName: "brand" }, /^facetValue: /],
    [{ queryParameters: { query: "mug" } }, /^query: /],
    [{ model: "related-products" }, /^objectID: /],
    [{ model: "related-products", objectID: "a", queryParameters: { enablePersonalization: true } }, /^enablePersonalization: /],
  ];
  for (const [fields, message] of cases) {
    const request = { indexName: "shop", model: "trending-items", ...fields };
    await assert.rejects(scripted().searchClient.getRecommendations([request]), { name: "InvalidError", message });
  }
});

test("events become signals in one write, and a view is only an impression", async () => {
  const cases: [Options["signals"], string[]][] = [
    [undefined, ["b view", "c view"]],
    [{ click: "tap" }, ["b tap", "c tap"]],
    [{ click: null, conversion: "buy", impression: "shown" }, ["a shown", "c buy"]],
  ];
  for (const [types, expected] of cases) {
    const { insights, signals } = scripted({ signals: types, onError: assert.ifError });
    insights.onEvent({ eventType: "view", payload: { index: "shop", objectIDs: ["a"] } });
    insights.onEvent({ eventType: "click", payload: { index: "shop/order/new", objectIDs: ["b"] } });
    insights.onEvent({ eventType: "click", payload: { index: "shop", filters: ["brand:Acme"] } });
    insights.onEvent({ eventType: "conversion", payload: { index: "shop", objectIDs: ["c"] } });

    const sent = (await signals) as { collection: string; item: string; signal: string }[];
    assert.deepEqual(sent.map(({ collection, item, signal }) => `${collection} ${item} ${signal}`), expected.map((text) => `shop ${text}`));
  }
});

test("an impression is sent only once", async () => {
  const written = [Promise.withResolvers<string>(), Promise.withResolvers<string>()];
  const pending = [...written];
  const fetch = (_: string, init: RequestInit): Promise<Response> => {
    pending.shift()!.resolve(init.body as string);
    return Promise.resolve(Response.json({ ack: "quorum", accepted: 1, index: 7 }));
  };
  const { insights } = scripted({ fetch, signals: { impression: "shown" } });

  insights.onEvent({ eventType: "view", payload: { index: "shop", objectIDs: ["a"] } });
  await written[0]!.promise;
  insights.onEvent({ eventType: "view", payload: { index: "shop", objectIDs: ["a", "b"] } });
  assert.deepEqual(JSON.parse(await written[1]!.promise), [{ item: "b", signal: "shown", collection: "shop" }]);
});

test("an event that cannot be sent goes to onError", async () => {
  const problem = { code: "forbidden", detail: "d", effect: "none" };
  const fetch = (): Promise<Response> => Promise.resolve(Response.json(problem, { status: 403, headers: { "Content-Type": "application/problem+json" } }));

  for (const [eventType, message] of [["click", /forbidden/], ["hover", /eventType: /]] as const) {
    const reported = Promise.withResolvers<unknown>();
    scripted({ fetch, onError: reported.resolve }).insights.onEvent({ eventType, payload: { index: "shop", objectIDs: ["a"] } });
    assert.match(String(await reported.promise), message);
  }
});

test("a facet search marks joined words, and characters inside a Chinese word", async () => {
  const cases = [["levis", "Levi's", "<mark>Levi&#39;s</mark>"], ["为", "华为", "华<mark>为</mark>"], ["c", "Coca-Cola", "<mark>C</mark>oca-<mark>C</mark>ola"]];
  for (const [facetQuery, value, highlighted] of cases) {
    const { searchClient } = scripted({}, { facets: { brand: { [value!]: 1 } } });
    const [result] = await searchClient.searchForFacetValues([{ indexName: "shop", params: { facetName: "brand", facetQuery } }]);
    assert.equal(result!.facetHits[0]!.highlighted, highlighted);
  }
});

test("a product that no longer exists has no related products, and leaves the other recommendations alone", async () => {
  const { searchClient } = scripted({}, { status: 404, code: "not_found", effect: "none" }, { results: rows("a"), order: "trending" });
  const requests = [{ indexName: "shop", model: "related-products", objectID: "gone" }, { indexName: "shop", model: "trending-items" }];
  const { results } = await searchClient.getRecommendations(requests);
  assert.deepEqual(results.map(({ hits }) => hits.length), [0, 1]);
});

test("recommendations do not arrive before the first search", async () => {
  const slowSearch = Promise.withResolvers<void>();
  async function fetch(_: string, init: RequestInit): Promise<Response> {
    if ((init.body as string).includes('"search"')) await slowSearch.promise;
    else setTimeout(slowSearch.resolve, 20);
    return Response.json({ responses: [{ status: 200, body: { results: [], matches: 0, ignored: ["highlight", "filter.prise"] } }] });
  }
  const { searchClient } = scripted({ fetch });

  const arrivals: unknown[] = [];
  await Promise.all([
    searchClient.getRecommendations([{ indexName: "shop", model: "trending-items" }]).then(() => arrivals.push("recommendations")),
    searchClient.search([{ indexName: "shop", params: {} }]).then(({ results }) => arrivals.push(results[0]!.tidal.ignored)),
  ]);
  assert.deepEqual(arrivals, [["filter.prise"], "recommendations"]);
});

test("enableRules overrides the option in searches, facet searches and recommendations", async () => {
  const { searchClient, requests } = scripted();
  const params = { enableRules: false };
  await searchClient.search([{ indexName: "shop", params }]);
  await searchClient.searchForFacetValues([{ indexName: "shop", params: { ...params, facetName: "brand" } }]);
  const trending = { indexName: "shop", model: "trending-items", queryParameters: params };
  await searchClient.getRecommendations([trending]);
  assert.deepEqual(requests.flat().map((read) => read.rules), ["off", "off", "off"]);

  const options = { search: { rules: "off" } } as const;
  assertFields((await readsOf({}, options))[0], { rules: "off" });
  assertFields((await readsOf({ enableRules: true }, options))[0], { rules: "on" });
});

test("a result names its rules, and markPinned marks its pinned hits", async () => {
  const results = [{ id: "a", attrs: {}, explanation: { pinned: true } }, { id: "b", attrs: { _pinned: true } }];
  const result = await resultOf({}, [{ results, rules: ["sale"], ignored: ["explain"] }], { markPinned: true });

  assert.deepEqual(result.appliedRules, [{ objectID: "sale" }]);
  assertFields(result.tidal, { rules: ["sale"], ignored: [] });
  assert.deepEqual(result.hits.map((hit) => hit._pinned), [true, undefined]);
  assertFields((await readsOf({}, { markPinned: true }))[0], { explain: true });
});

test("a page cannot preview rules", () => {
  const search = { preview: {} } as Options["search"];
  assert.throws(() => scripted({ search }), /search\.preview: cannot be set/);
});

test("a selected value has the count of the search for hits if other rules apply there", async () => {
  const forCounts = { facets: "kind", hitsPerPage: 0, analytics: false, clickAnalytics: false };
  const answers = [{ facets: { kind: { mug: 4 } }, rules: ["mugs"] }, { facets: { kind: { mug: 5, cup: 2 } } }];
  const { results } = await scripted({}, ...answers).searchClient.search([
    { indexName: "shop", params: { facets: ["kind"], facetFilters: [["kind:mug"]] } },
    { indexName: "shop", params: forCounts },
  ]);
  assert.deepEqual(results[1]!.facets, { kind: { mug: 4, cup: 2 } });
});

test("a search for counts has the order that turns pins off, if it has a query", async () => {
  assertFields((await readsOf({ query: "mug", hitsPerPage: 0 }, {}, "shop/sort/price:asc"))[0], { sort: "price:asc" });
  assertFields((await readsOf({ hitsPerPage: 0 }, {}, "shop/sort/price:asc"))[0], { sort: undefined });
});
