// Waits and timeouts that the AbortSignal of a caller can end.

/** Waits, or rejects with the reason of the signal. */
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

/** Ends one attempt when its time is over, or when the caller aborts. AbortSignal.any would leak on a signal that lives long. */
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
