// Puts tags around the matches in a string, in such a way that the rest of it stays text in the page.

import type { WidgetParameters } from "./parameters.js";

/** A range of UTF-16 code units. The end is exclusive. */
export interface Span {
  start: number;
  end: number;
}

/** The strings that go before and after a match. */
export interface Tags {
  pre: string;
  post: string;
}

// Widgets that escape HTML ask for this placeholder, and replace it with <mark> after escaping.
const placeholder = "__ais-highlight__";

// The widgets would mistake these for the tags of a match. Their components look for <mark> even after unescaping the text.
const tagLookalikes = /ais(?=-highlight)|<(?=\/?mark>)/g;
const wordJoiner = "\u2060";

const entities: Record<string, string> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&#39;" };

/** Returns the tags that a request asks for. The default is <mark>, which the widgets' components recognize. */
export function tagsOf(parameters: WidgetParameters): Tags {
  return { pre: parameters.highlightPreTag ?? "<mark>", post: parameters.highlightPostTag ?? "</mark>" };
}

/** Returns text with tags around the spans, which must be sorted and disjoint. It escapes HTML unless the tags show that the widget will. */
export function markUp(text: string, spans: readonly Span[], tags: Tags): string {
  let result = "";
  let position = 0;
  for (const { start, end } of spans) {
    result += inert(text.slice(position, start), tags);
    result += tags.pre + inert(text.slice(start, end), tags) + tags.post;
    position = end;
  }
  return result + inert(text.slice(position), tags);
}

function inert(text: string, tags: Tags): string {
  const withoutTags = text.replace(tagLookalikes, `$&${wordJoiner}`);
  const widgetEscapes = tags.pre === placeholder;
  return widgetEscapes ? withoutTags : withoutTags.replace(/[&<>"']/g, (character) => entities[character]!);
}
