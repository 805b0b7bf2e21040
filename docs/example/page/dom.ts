/** Returns the element of index.html with the given id. */
export function element<T extends HTMLElement = HTMLElement>(id: string): T {
  const found = document.getElementById(id);
  if (!found) throw new Error(`the page has no element with the id "${id}"`);

  return found as T;
}

/** Closes a modal dialog on a click outside it. Such a click lands on the backdrop, whose events target the dialog itself. */
export function closeOnBackdrop(dialog: HTMLDialogElement): void {
  dialog.addEventListener("click", (event) => {
    if (event.target === dialog) dialog.close();
  });
}
