// Tracks which endpoint a client tries first.

// Once aborted calls have waited this long for a member that has not responded since, the client fails over.
const maxAbandonedWaitMs = 250;

export class Preference {
  /** The position of the endpoint that the next request tries first. */
  position = 0;
  readonly #endpoints: number;
  #abandonedWaitMs = 0;
  #countedUntil = 0;

  constructor(endpoints: number) {
    this.#endpoints = endpoints;
  }

  set(position: number): void {
    this.position = position;
    this.#abandonedWaitMs = 0;
    this.#countedUntil = performance.now();
  }

  /**
   * Records that the application aborted a request that had been waiting for an endpoint since `began`.
   *
   * If the application's deadline is shorter than the client's own, no attempt ever times out, so aborts are the only sign of a hanging
   * member. A single quick one, as in autocomplete, means nothing, and overlapping waits count once.
   */
  abandoned(position: number, began: number): void {
    if (position !== this.position) return;

    const now = performance.now();
    this.#abandonedWaitMs += now - Math.max(began, this.#countedUntil);
    this.#countedUntil = now;
    if (this.#abandonedWaitMs >= maxAbandonedWaitMs) this.set((position + 1) % this.#endpoints);
  }
}
