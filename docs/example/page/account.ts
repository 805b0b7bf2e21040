import { element } from "./dom.ts";
import type { Session } from "./session.ts";

/** Shows the login form to a visitor, and the logout form to a customer who is logged in. */
export function showAccount({ name }: Session): void {
  const isLoggedIn = name !== null;

  element("account-name").textContent = name ?? "Log in";
  element("login").hidden = isLoggedIn;
  element("logout").hidden = !isLoggedIn;
}
