// Converts application values to JSON, and to strings for use in paths, parameters and filters.

import { InvalidError } from "./errors.js";

const maxIdBytes = 256;

// Members accept only 32 levels, so this limit is just a guard against circular references.
const maxDepth = 64;

/** Encodes a string as UTF-8. The encoder is not created on import, because Jest's jsdom environment has none. */
export function utf8(text: string): ReturnType<TextEncoder["encode"]> {
  return new TextEncoder().encode(text);
}

/** Returns the name of a value's built-in type. Unlike instanceof, it works across realms, such as Jest's sandbox and iframes. */
export function typeName(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function isDate(value: unknown): value is Date {
  return value instanceof Date || typeName(value) === "Date";
}

/** Returns a string's length in UTF-8 bytes, the unit used by the server's limits. */
export function byteLength(text: string): number {
  return /^[ -~]*$/.test(text) ? text.length : utf8(text).length;
}

export function isIterable(value: unknown): value is Iterable<unknown> {
  return typeof value === "object" && value !== null && Symbol.iterator in value;
}

/**
 * Encodes a value as JSON. Errors give the path of the invalid part, starting with field.
 *
 * JSON.stringify would refuse a bigint, write NaN and an invalid Date as null, and lose the elements of a Set, a Map or a typed array.
 * A top-level member named attrs holds an item's attributes, whose numbers are written as attributeNumber describes.
 */
export function toJSON(value: unknown, field: string): string {
  return encode(value, field, 0, false);
}

/** Like toJSON, for an object that holds an item's attributes. */
export function attrsToJSON(attrs: unknown, field: string): string {
  return encode(attrs, field, 0, true);
}

function encode(value: unknown, field: string, depth: number, inAttrs: boolean): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (value === null || value === undefined) return "null";
  if (typeof value === "number" && inAttrs) return attributeNumber(value, field);
  if (typeof value !== "object") return toText(value, field);

  if (depth > maxDepth) throw new InvalidError(`${field.slice(0, 80)}: is nested more than ${maxDepth} levels deep, or contains itself`);
  if (isFlat(value)) return JSON.stringify(value);
  if (isDate(value)) return JSON.stringify(toText(value, field));
  if (hasToJSON(value)) return encode(value.toJSON(), field, depth + 1, inAttrs);
  if (value instanceof Map || typeName(value) === "Map") return encodeObject(value as Map<unknown, unknown>, field, depth, inAttrs);
  if (typeName(value) === "Promise") throw new InvalidError(`${field}: is a Promise; await it`);
  if (!isIterable(value)) return encodeObject(Object.entries(value), field, depth, inAttrs);

  const elements = Array.from(value, (element, i) => encode(element, `${field}[${i}]`, depth + 1, inAttrs));
  return `[${elements.join(",")}]`;
}

/**
 * Writes a number in an attribute so that fromJSON returns the same number.
 *
 * Members store a number's spelling. From 2^53 on, an exponent therefore marks a number, and plain digits mark a bigint.
 */
function attributeNumber(value: number, field: string): string {
  if (isOrdinary(value) || !Number.isFinite(value)) return toText(value, field);
  return value === 0 ? "-0" : value.toExponential();
}

/** Reports whether a value is a number that JSON.stringify writes as attributeNumber does. */
function isOrdinary(value: unknown): boolean {
  return typeof value === "number" && Math.abs(value) <= Number.MAX_SAFE_INTEGER && !Object.is(value, -0);
}

/** Reports whether JSON.stringify writes an object correctly. It is several times as fast, and most records are flat. */
function isFlat(value: object): boolean {
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const name in value) {
    const part = (value as Record<string, unknown>)[name];
    if (typeof part !== "string" && typeof part !== "boolean" && !isOrdinary(part)) return false;
  }
  return true;
}

export function hasToJSON(value: object): value is { toJSON(): unknown } {
  return "toJSON" in value && typeof value.toJSON === "function";
}

function encodeObject(entries: Iterable<[unknown, unknown]>, field: string, depth: number, inAttrs: boolean): string {
  const members: string[] = [];
  for (const [key, value] of entries) {
    if (value === undefined) continue;
    const name = toText(key, field);
    const isAttrs = depth === 0 && name === "attrs";
    members.push(`${JSON.stringify(name)}:${encode(value, `${field}.${name}`, depth + 1, inAttrs || isAttrs)}`);
  }
  return `{${members.join(",")}}`;
}

// A string is matched as a whole, so that the digits in it are left alone.
export const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Parses JSON. In attributes, an integer of 2^53 or more that is written without an exponent becomes a bigint. */
export function fromJSON(text: string): unknown {
  const plain: unknown = JSON.parse(text);
  if (!/[:,[]\s*-?\d{16}/.test(text)) return plain;

  const marker = `integer-${Math.random()}:`;
  const marked = text.replace(stringOrNumber, (token) => (isLargeInteger(token) ? `"${marker}${token}"` : token));

  const revive = (value: unknown, inAttrs: boolean): unknown => {
    if (typeof value === "string" && value.startsWith(marker)) {
      // Scores and vectors are floats, even when they are large enough to be written without a fraction.
      const digits = value.slice(marker.length);
      const isFloat = !inAttrs && String(Number(digits)) === digits;
      return isFloat ? Number(digits) : BigInt(digits);
    }

    if (typeof value === "object" && value !== null) {
      const parts = value as Record<string, unknown>;
      for (const name of Object.keys(parts)) parts[name] = revive(parts[name], inAttrs || name === "attrs");
    }
    return value;
  };
  return revive(JSON.parse(marked), false);
}

/** Reports whether a JSON token consists of the digits of an integer outside the safe range. */
function isLargeInteger(token: string): boolean {
  return /^-?\d{16,}$/.test(token) && !Number.isSafeInteger(Number(token));
}

/** Formats a scalar for use as a request parameter. */
export function toText(value: unknown, field: string): string {
  if (typeof value === "string") return value;
  if (typeof value === "bigint" || typeof value === "boolean") return String(value);
  if (typeof value === "number") {
    if (!Number.isFinite(value)) throw new InvalidError(`${field}: ${value} is not a finite number; use null for a missing value`);
    return String(value);
  }
  if (isDate(value)) {
    if (Number.isNaN(value.getTime())) throw new InvalidError(`${field}: is an invalid Date`);
    return value.toISOString();
  }
  throw new InvalidError(`${field}: expected a string, a number or a Date, got ${value === null ? "null" : typeof value}`);
}

/** Reports whether a value is a MongoDB ObjectId. */
function isObjectId(value: unknown): value is { toHexString(): string } {
  return typeof value === "object" && value !== null && "toHexString" in value && typeof value.toHexString === "function";
}

/** Returns an id as text. */
export function toId(value: unknown, field: string): string {
  if (isObjectId(value)) return toId(value.toHexString(), field);

  // A larger number has been rounded already, and may be the id of something else.
  if (typeof value === "number" && !Number.isSafeInteger(value)) {
    throw new InvalidError(`${field}: ${value} is not an integer below 2^53; use a string or a bigint`);
  }
  if (typeof value !== "string" && typeof value !== "number" && typeof value !== "bigint") {
    throw new InvalidError(`${field}: expected a string or an integer, got ${value === null ? "null" : typeof value}`);
  }

  const text = String(value);
  const size = byteLength(text);
  if (size === 0 || size > maxIdBytes) {
    throw new InvalidError(`${field}: ${JSON.stringify(text.slice(0, 40))} has ${size} bytes; an id's length must be 1 to ${maxIdBytes}`);
  }
  return text;
}

// A template literal formats a Date as "Fri Jan 01 2010 00:00:00 GMT+0000", which the server would compare as a string.
const unquotedDate = /[<>=:.|]\s*[A-Z][a-z]{2} [A-Z][a-z]{2} \d\d \d{4} \d\d:\d\d:\d\d GMT/;
const inQuotes = /"[^"\\]*(?:\\.[^"\\]*)*"/g;

/** Returns a filter, or throws an InvalidError if a Date was put into it without quote. */
export function checkedFilter(filter: unknown, field: string): string {
  const text = toText(filter, field);
  if (unquotedDate.test(text.replace(inQuotes, '""'))) throw new InvalidError(`${field}: contains an unquoted Date; use quote(date)`);
  return text;
}

/**
 * Quotes a value or attribute name for use in a filter, so that none of its characters is parsed as an operator.
 *
 * For example: `studio:${quote(studio)}, year>=1990`
 */
export function quote(value: string | number | bigint | boolean | Date): string {
  return `"${toText(value, "filter value").replace(/["\\]/g, "\\$&")}"`;
}
