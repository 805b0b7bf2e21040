// Builds a hit's _highlightResult and _snippetResult from Tidal's offsets.

import type { Attrs, Highlight, Snippet } from "../types.js";
import type { Marked, MarkedText } from "./contract.js";
import { type Span, type Tags, markUp } from "./markup.js";

/** How the matches of one request are marked. */
export interface Style {
  tags: Tags;
  query: string;
  /** The text that stands for the words that a snippet omits. */
  ellipsis: string;
}

/** A scalar attribute or array element, with its matches. */
class Leaf {
  readonly spans: Span[] = [];

  constructor(readonly text: string) {}
}

type Tree = Leaf | Tree[] | Map<string, Tree>;

/** Returns every attribute as marked text, because a widget displays nothing for an attribute that is missing here. */
export function highlightResult(attrs: Attrs, highlights: Record<string, Highlight[]>, style: Style): Record<string, Marked> {
  const tree = treeOf(attrs);
  for (const [path, places] of Object.entries(highlights)) {
    const elements = elementsAt(tree, path);
    for (const place of places) elements[place.element]?.spans.push(place);
  }
  return rendered(tree, style) as Record<string, Marked>;
}

/** Returns the snippets as marked text, nested at the dots in their paths as the widgets look them up. */
export function snippetResult(snippets: Record<string, Snippet>, style: Style): Record<string, Marked> {
  const root = new Map<string, Tree>();
  for (const [path, { text, highlights, cut_before, cut_after }] of Object.entries(snippets)) {
    const before = cut_before ? style.ellipsis : "";
    const after = cut_after ? style.ellipsis : "";

    const leaf = new Leaf(before + text + after);
    for (const { start, end } of highlights ?? []) leaf.spans.push({ start: before.length + start, end: before.length + end });
    insert(root, path.split("."), leaf);
  }
  return rendered(root, style) as Record<string, Marked>;
}

function treeOf(value: unknown): Tree {
  if (Array.isArray(value)) return value.map(treeOf);

  // The widgets' escaping fails on anything but a string at a leaf.
  if (value === null) return new Leaf("");
  if (typeof value !== "object") return new Leaf((value as string | number | boolean).toString());

  return new Map(Object.entries(value).map(([name, member]) => [name, treeOf(member)]));
}

function insert(parent: Map<string, Tree>, [name, ...rest]: string[], leaf: Leaf): void {
  if (rest.length === 0) {
    parent.set(name!, leaf);
    return;
  }

  const existing = parent.get(name!);
  const child = existing instanceof Map ? existing : new Map<string, Tree>();
  parent.set(name!, child);
  insert(child, rest, leaf);
}

/**
 * Returns the leaves at a path, at the positions that a highlight's `element` refers to.
 *
 * Nested arrays are flattened, and an array element that lacks the rest of the path still takes up a position.
 */
function elementsAt(tree: Tree, path: string | undefined): (Leaf | undefined)[] {
  if (Array.isArray(tree)) {
    return tree.flatMap((element) => {
      const found = elementsAt(element, path);
      const takesPosition = found.length === 0 && !reachesArray(element, path);
      return takesPosition ? [undefined] : found;
    });
  }

  if (path === undefined) return [tree instanceof Leaf ? tree : undefined];
  return membersOnPath(tree, path).flatMap(([member, rest]) => elementsAt(member, rest));
}

/** Reports whether there is an array on the path, in which case only its elements take up positions. */
function reachesArray(tree: Tree, path: string | undefined): boolean {
  if (Array.isArray(tree)) return true;
  return path !== undefined && membersOnPath(tree, path).some(([member, rest]) => reachesArray(member, rest));
}

/** Returns the members that a path leads into, each with the rest of the path. A key that equals the whole path wins, even with dots. */
function membersOnPath(tree: Leaf | Map<string, Tree>, path: string): [member: Tree, rest: string | undefined][] {
  if (tree instanceof Leaf) return [];

  const whole = tree.get(path);
  if (whole !== undefined) return [[whole, undefined]];

  const prefixes = [...tree].filter(([key]) => path.startsWith(`${key}.`));
  return prefixes.map(([key, member]) => [member, path.slice(key.length + 1)]);
}

function rendered(tree: Tree, style: Style): Marked {
  if (tree instanceof Leaf) return markedText(tree, style);
  if (Array.isArray(tree)) return tree.map((element) => rendered(element, style));
  return Object.fromEntries([...tree].map(([name, member]) => [name, rendered(member, style)]));
}

function markedText({ text, spans }: Leaf, { tags, query }: Style): MarkedText {
  const value = markUp(text, spans, tags);
  const matchedWords = [...new Set(spans.map(({ start, end }) => text.slice(start, end).toLowerCase()))];
  if (matchedWords.length === 0) return { value, matchLevel: "none", matchedWords };

  // A highlight does not say which query word it matches, so the level compares the numbers of words.
  const queryWords = new Set(query.toLowerCase().match(/\S+/g));
  return { value, matchLevel: matchedWords.length >= queryWords.size ? "full" : "partial", matchedWords };
}
