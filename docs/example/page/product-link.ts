// The open product is kept in the URL's fragment, because InstantSearch's router owns the query string.

const prefix = "#item=";

export function productLink(id: string): string {
  return prefix + encodeURIComponent(id);
}

function linkedItem(): string | null {
  return new URLSearchParams(location.hash.slice(1)).get("item");
}

/** Removes the product from the URL. */
export function leaveProduct(): void {
  if (linkedItem() !== null) history.pushState(null, "", location.pathname + location.search);
}

/** Calls show with the id of the item in the URL, or with null, now and whenever it may have changed. */
export function followProductLinks(show: (id: string | null) => void): void {
  // An ordinary jump to a fragment fires popstate, on which the router would repeat the search behind the product view.
  document.addEventListener("click", (event) => {
    const link = (event.target as Element).closest<HTMLAnchorElement>(`a[href^="${prefix}"]`);
    const opensElsewhere = event.ctrlKey || event.metaKey || event.shiftKey;
    if (!link || opensElsewhere) return;

    event.preventDefault();
    history.pushState(null, "", link.href);
    show(linkedItem());
  });

  window.addEventListener("popstate", () => show(linkedItem()));
  show(linkedItem());
}
