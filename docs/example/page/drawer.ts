// On a narrow screen, the filters move from the sidebar into a modal drawer.

import { closeOnBackdrop, element } from "./dom.ts";

export function setUpDrawer(): void {
  const drawer = element<HTMLDialogElement>("drawer");
  const filters = element("filters");

  element("open-drawer").addEventListener("click", () => {
    element("drawer-content").append(filters);
    drawer.showModal();
  });

  drawer.addEventListener("close", () => element("sidebar").append(filters));
  closeOnBackdrop(drawer);
}
