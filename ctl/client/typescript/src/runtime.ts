// Adapts requests to runtimes and frameworks that replace or restrict fetch.

export function inBrowser(): boolean {
  return typeof document !== "undefined" && !("process" in globalThis);
}

/** Returns the fetch options that keep a framework from caching responses. Next.js 14 ignores a response's Cache-Control header. */
export function uncached(): Pick<RequestInit, "cache"> {
  // Browsers obey that header, and with this option Chromium would repeat the CORS preflight for every request.
  if (inBrowser()) return {};

  try {
    new Request("http://localhost", { cache: "no-store" });
    return { cache: "no-store" };
  } catch {
    return {}; // Cloudflare Workers with an older compatibility date reject the option.
  }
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
