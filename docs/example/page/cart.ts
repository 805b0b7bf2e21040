// A stand-in for your shop's cart. It lasts as long as the browser tab, and has no checkout.

import type { Variant } from "../catalogue/variant.ts";
import { element } from "./dom.ts";
import { money } from "./format.ts";

type Line = Pick<Variant, "title" | "colour" | "price">;

function storedLines(): Line[] {
  return JSON.parse(sessionStorage.getItem("cart") ?? "[]");
}

function store(lines: Line[]): void {
  sessionStorage.setItem("cart", JSON.stringify(lines));
  showCart();
}

function listItem(line: Line): HTMLElement {
  const price = document.createElement("b");
  price.textContent = money(line.price);

  const item = document.createElement("li");
  item.append(`${line.title}, ${line.colour}`, price);
  return item;
}

function showCart(): void {
  const lines = storedLines();
  const total = lines.reduce((sum, line) => sum + line.price, 0);
  const isEmpty = lines.length === 0;

  element("cart-count").textContent = isEmpty ? "" : String(lines.length);
  element("cart-lines").replaceChildren(...lines.map(listItem));
  element("cart-total").textContent = isEmpty ? "Your cart is empty." : `Total: ${money(total)}`;
  element("empty-cart").hidden = isEmpty;
}

export function setUpCart(): void {
  element("empty-cart").addEventListener("click", () => store([]));
  showCart();
}

export function addToCart({ title, colour, price }: Variant): void {
  store([...storedLines(), { title, colour, price }]);
}
