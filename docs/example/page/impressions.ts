import type { Insights } from "tidaldb/instantsearch";

const minVisibleShare = 0.5;

/** Reports each card in container as an impression once half of it is on screen. Tidal then leaves that item out of later feeds. */
export function trackImpressions(container: HTMLElement, insights: Insights): void {
  function report(entries: IntersectionObserverEntry[]): void {
    const visible = entries.filter((entry) => entry.intersectionRatio >= minVisibleShare);
    const objectIDs = visible.map((entry) => (entry.target as HTMLElement).dataset.id);

    insights.onEvent({ eventType: "view", payload: { index: "shop", objectIDs } });
  }

  const visibility = new IntersectionObserver(report, { threshold: minVisibleShare });

  const changes = new MutationObserver(() => {
    visibility.disconnect();
    for (const card of container.querySelectorAll(".card")) visibility.observe(card);
  });
  changes.observe(container, { childList: true, subtree: true });
}
