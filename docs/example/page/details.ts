// The templates of the product view.

import type { TemplateParams } from "instantsearch.js";
import { variantId } from "../catalogue/variant.ts";
import { addToCart } from "./cart.ts";
import { picture, tint } from "./pictures.ts";
import { productLink } from "./product-link.ts";
import { type Html, type Markup, type ProductHit, price, rating } from "./templates.ts";

const lowStock = 5;

function availability({ stock }: ProductHit): string {
  if (stock === 0) return "This colour is sold out.";
  if (stock <= lowStock) return `Only ${stock} left in this colour.`;

  return "In stock, and ready to ship today.";
}

function colourLink(html: Html, hit: ProductHit, colour: string): Markup {
  const link = productLink(variantId(hit.product, colour));

  return html`<a class="swatch" href=${link} style=${tint(colour)} aria-label=${colour} aria-current=${colour === hit.colour}></a>`;
}

export function details(hit: ProductHit, { html, sendEvent }: TemplateParams): Markup {
  function buy(): void {
    addToCart(hit);
    sendEvent?.("conversion", hit, "Added to cart");
  }

  return html`
    <article class="details">
      <div class="frame">${picture(html, hit)}</div>
      <div>
        <p class="brand">${hit.brand}</p>
        <h2>${hit.title}</h2>
        <div class="facts">${price(html, hit)} ${rating(html, hit)}</div>
        <p class="description">${hit.description}</p>
        <p>Colour: <b>${hit.colour}</b></p>
        <div class="swatches">${hit.colours.map((colour) => colourLink(html, hit, colour))}</div>
        <form method="dialog" onSubmit=${buy}>
          <button class="button" disabled=${!hit.in_stock}>Add to cart</button>
        </form>
        <p class="stock">${availability(hit)}</p>
      </div>
    </article>
  `;
}

export function missingProduct(_: unknown, { html }: TemplateParams): Markup {
  return html`<div class="nothing"><h3>This product is no longer available</h3></div>`;
}
