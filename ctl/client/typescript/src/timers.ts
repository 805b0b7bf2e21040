// Delays and timeouts that the caller can cancel with an AbortSignal.

/** Waits for ms milliseconds, or rejects with the signal's abort reason. */
export function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise<void>((resolve) => {
    const wake = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", wake);
      resolve();
    };
    const timer = setTimeout(wake, signal?.aborted ? 0 : ms);
    signal?.addEventListener("abort", wake);
  }).then(() => signal?.throwIfAborted());
}

/** Cancels an attempt when it times out or the caller aborts. AbortSignal.any would leak memory on a long-lived signal. */
export class Watchdog {
  expired = false;
  readonly #controller = new AbortController();
  readonly #abort = (): void => this.#controller.abort();
  readonly #caller: AbortSignal | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(caller: AbortSignal | undefined) {
    this.#caller = caller;
    caller?.addEventListener("abort", this.#abort);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  start(ms: number): void {
    this.#timer = setTimeout(() => {
      this.expired = true;
      this.#abort();
    }, ms);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  /** Stops watching. It leaves the request alone. */
  release(): void {
    this.stop();
    this.#caller?.removeEventListener("abort", this.#abort);
  }

  /** Stops watching, and ends the request. */
  close(): void {
    this.release();
    this.#abort();
  }
}
