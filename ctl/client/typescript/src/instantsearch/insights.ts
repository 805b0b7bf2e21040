// Sends InstantSearch's events to Tidal as signals.

import { InvalidError } from "../errors.js";
import type { Signal } from "../types.js";
import { toId } from "../values.js";
import type { Insights, InsightsEvent } from "./contract.js";
import { parseIndexName } from "./indexes.js";
import type { Settings, SignalTypes } from "./options.js";

type VisitorSignal = Pick<Signal, "item" | "signal">;

/** Writes signals to a collection. */
export type Writer = (collection: string, signals: VisitorSignal[]) => Promise<unknown>;

/** The items of an event, with the signal type that it becomes. */
interface Interaction {
  collection: string;
  items: string[];
  signal: string;
}

// InstantSearch sends a view for every hit that it renders. That is an impression, whereas Tidal's usual "view" type means interest.
const eventKinds = new Map<string, keyof SignalTypes>([
  ["click", "click"],
  ["conversion", "conversion"],
  ["view", "impression"],
]);

/** Returns the value for InstantSearch's insights option, which sends its signals with `write`. */
export function createInsights(settings: Settings, write: Writer): Insights {
  const outbox = new Outbox(write, settings);

  function onEvent(event: InsightsEvent): void {
    // An exception would interrupt the widget's rendering or the page's click handler.
    try {
      const interaction = interactionOf(event, settings.signals);
      if (interaction) outbox.add(interaction);
    } catch (error) {
      settings.onError(error);
    }
  }
  return { insightsClient: null, onEvent };
}

/** Returns undefined for an event that is turned off, or that is not about items, such as a click on a filter. */
function interactionOf({ eventType, payload }: InsightsEvent, types: Settings["signals"]): Interaction | undefined {
  const { index, objectIDs } = (payload ?? {}) as { index?: unknown; objectIDs?: unknown };
  if (objectIDs === undefined) return undefined;
  if (!Array.isArray(objectIDs)) throw new InvalidError(`objectIDs: expected an array, got ${JSON.stringify(objectIDs)}`);

  const kind = eventKinds.get(eventType);
  if (kind === undefined) throw new InvalidError(`eventType: expected "click", "conversion" or "view", got ${JSON.stringify(eventType)}`);

  const signal = types[kind];
  if (signal === null) return undefined;

  const items = objectIDs.map((id) => toId(id, "objectIDs"));
  return { collection: parseIndexName(index).collection, items, signal };
}

/** Collects the signals of one rendering or click, which InstantSearch splits into several events, into one write per collection. */
class Outbox {
  readonly #write: Writer;
  readonly #settings: Settings;
  readonly #queued = new Map<string, VisitorSignal[]>();
  /** Widgets report their hits again whenever they render, so each impression is sent only once. */
  readonly #impressions = new Set<string>();

  constructor(write: Writer, settings: Settings) {
    this.#write = write;
    this.#settings = settings;
  }

  add({ collection, items, signal }: Interaction): void {
    const isImpression = signal === this.#settings.signals.impression;
    const fresh = isImpression ? items.filter((item) => this.#isFirstImpression(collection, item)) : items;
    if (fresh.length === 0) return;

    // Unlike a timer, a microtask runs before a click on a link leaves the page.
    if (this.#queued.size === 0) queueMicrotask(() => this.#flush());

    const earlier = this.#queued.get(collection) ?? [];
    this.#queued.set(collection, [...earlier, ...fresh.map((item) => ({ item, signal }))]);
  }

  #isFirstImpression(collection: string, item: string): boolean {
    const key = `${collection}/${item}`;
    const isFirst = !this.#impressions.has(key);
    this.#impressions.add(key);
    return isFirst;
  }

  #flush(): void {
    for (const [collection, signals] of this.#queued) {
      this.#write(collection, signals).catch(this.#settings.onError);
    }
    this.#queued.clear();
  }
}
