// Compares JSON values by digest, regardless of their key order, escape sequences and number spelling.

import { InvalidError } from "./errors.js";
import { stringOrNumber, utf8 } from "./values.js";

const maxDepth = 32;

// Members reject unpaired surrogates, so no valid string starts with this one.
const numberMark = "\\ud800";

// JSON.stringify escapes a surrogate only if it is unpaired. The backslashes before the escape must not escape it in turn.
const unpairedSurrogate = /(?:^|[^\\])(?:\\\\)*\\ud[89a-f]/;

/** Spells a JSON number as its significant digits and an exponent, without rounding: 1.50 becomes 15e-1. */
function canonicalNumber(number: string): string {
  if (!Number.isFinite(Number(number))) throw new InvalidError(`the number ${number.slice(0, 40)} is outside the range of a 64-bit float`);

  const sign = number.startsWith("-") ? "-" : "";
  const [mantissa = "", power = "0"] = number.slice(sign.length).toLowerCase().split("e");
  const [whole = "", fraction = ""] = mantissa.split(".");
  const digits = (whole + fraction).replace(/^0+/, "");
  if (digits === "") return `${sign}0`;

  const significant = digits.replace(/0+$/, "");
  const exponent = Number(power) + digits.length - significant.length - fraction.length;
  return `${sign}${significant}e${exponent}`;
}

/** Parses JSON for digestOf. Numbers become marked strings, because rounding them to floats would hide some changes. */
export function parseExactly(text: string): unknown {
  const marked = text.replace(stringOrNumber, (token) => (token.startsWith('"') ? token : `"${numberMark}${canonicalNumber(token)}"`));
  return JSON.parse(marked);
}

/** Throws an InvalidError if the result of toJSON contains a string that a member would reject. */
export function checkSurrogates(json: string): void {
  if (unpairedSurrogate.test(json)) throw new InvalidError("contains an unpaired surrogate");
}

/** Returns the digest of attributes from parseExactly. It fails with an InvalidError if a member would reject them for their nesting. */
export async function digestOf(parsed: unknown): Promise<string> {
  const digest = await crypto.subtle.digest("SHA-256", utf8(withSortedKeys(parsed, 1)));
  return String.fromCharCode(...new Uint8Array(digest));
}

function withSortedKeys(value: unknown, level: number): string {
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (level > maxDepth) throw new InvalidError(`is nested more than ${maxDepth} levels deep`);
  if (Array.isArray(value)) return `[${value.map((element) => withSortedKeys(element, level + 1)).join(",")}]`;

  const members = Object.entries(value).map(([name, part]) => `${JSON.stringify(name)}:${withSortedKeys(part, level + 1)}`);
  return `{${members.sort().join(",")}}`;
}
