import { element } from "./dom.ts";

/** Tells the shopper that a request has failed, and logs the reason for the developer. */
export function showFailure(error: unknown): void {
  console.error(error);
  element("failure").hidden = false;
}

export function hideFailure(): void {
  element("failure").hidden = true;
}
