// Adapts requests to runtimes and frameworks that replace or restrict fetch.

export function inBrowser(): boolean {
  return typeof document !== "undefined" && !("process" in globalThis);
}

/** The fetch options that control caching, including Next.js's extension. */
type CacheOptions = Pick<RequestInit, "cache"> & { next?: { internal: true } };

/** What Next.js records about the route that it is rendering. */
interface NextRender {
  /** True during a build's prerendering and during incremental static regeneration. Next.js 16.5 does not record it. */
  isStaticGeneration?: boolean;
  /** The route's fetchCache setting. */
  fetchCache?: string;
}

/** Returns the current Next.js render, if any. No public API distinguishes regenerating a static page from serving a dynamic one. */
function nextRender(): NextRender | undefined {
  const patched = globalThis.fetch as { __nextGetStaticStore?: () => { getStore(): NextRender | undefined } | undefined } | undefined;
  return patched?.__nextGetStaticStore?.()?.getStore();
}

/** Reports whether requests can use `cache: "no-store"` in this runtime. */
export function allowsNoStore(): boolean {
  // Browsers obey a response's Cache-Control header, and with this option Chromium would repeat the CORS preflight for every request.
  if (inBrowser()) return false;

  try {
    new Request("http://localhost", { cache: "no-store" });
    return true;
  } catch {
    return false; // Cloudflare Workers with an older compatibility date reject the option.
  }
}

/**
 * Returns the fetch options that keep a framework from caching a request, unless the application has chosen caching.
 *
 * Next.js 14 ignores a response's Cache-Control header, and caches even POST requests. The result is only valid for the current render.
 */
export function cacheOptions(writes: boolean): CacheOptions {
  const { isStaticGeneration, fetchCache } = nextRender() ?? {};

  // Here no-store would make the page dynamic, or fail the build.
  if (isStaticGeneration) return {};

  // A write must reach the cluster even if the route caches its reads. force-cache overrides no-store and only-cache rejects it, but
  // Next.js never caches a request that is marked as internal.
  const routeCaches = fetchCache === "default-cache" || fetchCache === "force-cache" || fetchCache === "only-cache";
  if (routeCaches) return writes ? { next: { internal: true } } : {};

  // Next.js 15 and later do not cache by default. Omitting the option keeps its pages static even if a wrapper around fetch hides the render.
  const isNext15OrLater = Symbol.for("next-patch") in globalThis;
  if (isNext15OrLater && fetchCache === undefined) return {};

  // An explicit "auto" turns caching back on. If the render may be static, only an internal request avoids the cache without making the
  // page dynamic.
  if (fetchCache === "auto" && isStaticGeneration === undefined) return { next: { internal: true } };

  return { cache: "no-store" };
}

/**
 * Reports whether fetch threw to control rendering, rather than because a request failed.
 *
 * During a build, Next.js throws such a value from an uncached fetch to mark the page as dynamic. It must reach Next.js unchanged.
 */
export function isRenderingSignal(thrown: unknown): boolean {
  const { digest, code, $$typeof } = Object(thrown) as Record<string, unknown>;
  return typeof digest === "string" || code === "NEXT_STATIC_GEN_BAILOUT" || $$typeof === Symbol.for("react.postpone");
}
