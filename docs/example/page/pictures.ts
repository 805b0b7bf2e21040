// Drawings stand in for product photographs. Each is an SVG symbol, which takes its colour from the element that uses it.

import { colours } from "../catalogue/colours.ts";
import type { Variant } from "../catalogue/variant.ts";
import { element } from "./dom.ts";
import clothing from "./pictures/clothing.svg";
import footwear from "./pictures/footwear.svg";
import gear from "./pictures/gear.svg";
import landscape from "./pictures/landscape.svg";
import type { Html, Markup } from "./templates.ts";

export function installPictures(): void {
  element("symbols").innerHTML = clothing + footwear + gear + landscape;
}

/** Returns the style that sets an element's colour by name. Unknown names are grey, so an item's text never ends up in CSS. */
export function tint(colour: string): string {
  return `--tint: ${colours.get(colour) ?? "grey"}`;
}

export function picture(html: Html, variant: Variant): Markup {
  return html`
    <svg class="picture" style=${tint(variant.colour)} viewBox="0 0 200 200" aria-hidden="true">
      <use href="#picture-${variant.picture}" />
    </svg>
  `;
}
