// Spreads out a burst of requests.

// This many concurrent requests start without delay.
const initialWindow = 64;

/**
 * Limits how quickly the number of requests in flight grows, much like TCP's slow start.
 *
 * fetch opens a connection for each concurrent request. In a large burst the handshakes alone can outlast the attempt timeout, so that
 * a healthy member looks silent. A queued request starts when another one ends, and reuses its connection. In addition, one starts on
 * every timer tick, so a slow or distant member imposes no fixed limit on throughput.
 */
export class Pacer {
  #inFlight = 0;
  #ticker: ReturnType<typeof setInterval> | undefined;
  readonly #waiting = new Set<() => void>();

  /** Waits until a request may start or the signal aborts. Either way, the caller must then call leave. */
  enter(signal: AbortSignal | undefined): Promise<void> | undefined {
    if (this.#inFlight < initialWindow || signal?.aborted) {
      this.#inFlight++;
      return undefined;
    }

    return new Promise((resolve) => {
      const admit = (): void => {
        signal?.removeEventListener("abort", admit);
        this.#waiting.delete(admit);
        if (this.#waiting.size === 0) clearInterval(this.#ticker);

        this.#inFlight++;
        resolve();
      };

      if (this.#waiting.size === 0) this.#ticker = setInterval(() => this.#admitOldest(), 1);
      this.#waiting.add(admit);
      signal?.addEventListener("abort", admit);
    });
  }

  leave(): void {
    this.#inFlight--;
    this.#admitOldest();
  }

  #admitOldest(): void {
    const [admit] = this.#waiting;
    admit?.();
  }
}
