// The parts that product cards and the product view share. InstantSearch's html templates insert values as text, never as markup.

import type { Hit, TemplateParams } from "instantsearch.js";
import type { Variant } from "../catalogue/variant.ts";
import { money } from "./format.ts";

export type Html = TemplateParams["html"];
export type Markup = ReturnType<Html>;
export type ProductHit = Hit<Variant & { _pinned?: true }>;

export function price(html: Html, variant: Variant): Markup {
  if (variant.list_price === undefined) return html`<span class="price">${money(variant.price)}</span>`;

  return html`<span class="price reduced">${money(variant.price)} <s>${money(variant.list_price)}</s></span>`;
}

export function rating(html: Html, variant: Variant): Markup {
  return html`<span class="rating"><b>★</b> ${variant.rating.toFixed(1)} <span>(${variant.reviews})</span></span>`;
}
