// The card that shows a product in the results and in the rows of recommendations.

import type { TemplateParams } from "instantsearch.js";
import { picture, tint } from "./pictures.ts";
import { productLink } from "./product-link.ts";
import { type Html, type Markup, type ProductHit, price, rating } from "./templates.ts";

function badge(html: Html, hit: ProductHit): Markup | null {
  if (!hit.in_stock) return html`<span class="badge">Sold out</span>`;
  if (hit.list_price !== undefined) return html`<span class="badge sale">Sale</span>`;

  return null;
}

/** Tells shoppers that the shop, and not the ranking, has put a product in its place. */
function featured(html: Html, hit: ProductHit): Markup | null {
  return hit._pinned ? html`<span class="badge featured">Featured</span>` : null;
}

function card(html: Html, hit: ProductHit, text: Markup): Markup {
  return html`
    <a class="card" href=${productLink(hit.objectID)} data-id=${hit.objectID}>
      <div class="frame">${picture(html, hit)} ${badge(html, hit)} ${featured(html, hit)}</div>
      ${text}
      <div class="facts">${price(html, hit)} ${rating(html, hit)}</div>
      <div class="swatches" role="img" aria-label=${hit.colours.join(", ")}>
        ${hit.colours.map((colour) => html`<span class="swatch" style=${tint(colour)}></span>`)}
      </div>
    </a>
  `;
}

/** The item template for search results, with the matching words highlighted. */
export function resultCard(hit: ProductHit, { html, components }: TemplateParams): Markup {
  const text = html`
    <p class="brand">${components.Highlight({ hit, attribute: "brand" })}</p>
    <h3>${components.Highlight({ hit, attribute: "title" })}</h3>
    <p class="snippet">${components.Snippet({ hit, attribute: "description" })}</p>
  `;
  return card(html, hit, text);
}

function rowCard(hit: ProductHit, { html }: TemplateParams): Markup {
  const text = html`
    <p class="brand">${hit.brand}</p>
    <h3>${hit.title}</h3>
  `;
  return card(html, hit, text);
}

/** The templates for a row of recommendations, whose heading is in index.html. */
export const rowTemplates = { item: rowCard, header: () => "", empty: () => "" };
