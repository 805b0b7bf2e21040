// Translates geo search: a point with a radius, or a map's bounding box.

import { InvalidError } from "../errors.js";
import type { Attrs, SearchParams } from "../types.js";
import { quote } from "../values.js";
import type { SearchDefaults } from "./options.js";
import type { WidgetParameters } from "./parameters.js";

/** Tidal's `place` parameter: PATH or LATPATH,LONPATH. */
type Place = SearchParams["place"];

/** A point in the form that the map widget reads. */
export interface Point {
  lat: number;
  lng: number;
}

/** Returns the origin and the radius of a search, or no parameters if it has no origin. */
export function originOf(parameters: WidgetParameters, defaults: SearchDefaults): Pick<SearchParams, "near" | "within" | "place"> {
  const { aroundLatLng, aroundRadius, insideBoundingBox } = parameters;
  const near = aroundLatLng ? coordinatesOf("aroundLatLng", aroundLatLng, 2).join(",") : defaults.near;
  if (!near) return {};

  // Once the visitor has moved the map, it alone decides the area.
  const isUnlimited = aroundRadius === "all" || Boolean(insideBoundingBox);
  const radius = aroundRadius === undefined ? defaults.within : `${aroundRadius}m`;
  return { near, within: isUnlimited ? undefined : radius, place: defaults.place };
}

/** Returns the Tidal filter for insideBoundingBox, or undefined if there is no box. */
export function boxFilter(box: WidgetParameters["insideBoundingBox"], place: Place): string | undefined {
  if (box === undefined || box.length === 0) return undefined;
  if (typeof box !== "string" && box.length > 1) throw new InvalidError(`insideBoundingBox: has ${box.length} boxes, limit 1`);

  const [lat1, lng1, lat2, lng2] = coordinatesOf("insideBoundingBox", box.toString(), 4) as [number, number, number, number];
  const latitudes = `${Math.min(lat1, lat2)}..${Math.max(lat1, lat2)}`;

  // The map widget sends a string with the north-east corner first. Otherwise the corners may come in any order.
  const crossesDateLine = typeof box === "string" && lat1 > lat2 && lng1 < lng2;
  const longitudes = crossesDateLine ? `>=${lng2}|<=${lng1}` : `${Math.min(lng1, lng2)}..${Math.max(lng1, lng2)}`;

  // With braces, an item that has several locations matches only if one of them is in the box.
  const [path, lngPath] = pathsOf(place);
  if (lngPath === undefined) return `${quote(path)}{lat:${latitudes},lng:${longitudes}}`;
  return `${quote(path)}:${latitudes},${quote(lngPath)}:${longitudes}`;
}

/** Throws an InvalidError if a response's `ignored` shows that no item has the coordinates that a bounding box tests. */
export function checkBoxAttributes(ignored: readonly string[], place: Place): void {
  const missing = coordinatePaths(place).find((path) => ignored.includes(`filter.${path}`));
  if (missing !== undefined) {
    throw new InvalidError(`insideBoundingBox: no item has a number in ${missing}; set the adapter's option search.place to LATPATH,LONPATH`);
  }
}

/** Returns the point at an item's place, or undefined unless it has exactly one. */
export function pointOf(attrs: Attrs, place: Place): Point | undefined {
  const [lat, lng] = coordinatePaths(place).map((path) => numberOf(valueAt(attrs, path))) as [number, number];
  return Number.isFinite(lat) && Number.isFinite(lng) ? { lat, lng } : undefined;
}

function pathsOf(place: Place): [path: string, lngPath?: string] {
  return (place ?? "_geoloc").split(",").map((path) => path.trim()) as [string, string?];
}

function coordinatePaths(place: Place): [string, string] {
  const [path, lngPath] = pathsOf(place);
  return lngPath === undefined ? [`${path}.lat`, `${path}.lng`] : [path, lngPath];
}

function valueAt(attrs: Attrs, path: string): unknown {
  return attrs[path] ?? path.split(".").reduce<unknown>((value, key) => (value as Attrs | null | undefined)?.[key], attrs);
}

/** Returns a number or a numeric string as a number, and NaN for any other value. */
function numberOf(value: unknown): number {
  const isText = typeof value === "string" && value.trim() !== "";
  return isText || typeof value === "number" ? Number(value) : NaN;
}

function coordinatesOf(name: string, text: string, count: number): number[] {
  const numbers = text.split(",").map(numberOf);
  const isValid = numbers.length === count && numbers.every(Number.isFinite);
  if (!isValid) throw new InvalidError(`${name}: expected ${count} numbers separated by commas, got ${JSON.stringify(text)}`);
  return numbers;
}
