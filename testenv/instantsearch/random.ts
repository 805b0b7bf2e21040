// Reproducible random choices.

import { createHash } from "node:crypto";

/** A sequence of random choices that depends only on its seed. */
export class Random {
  readonly #seed: string;
  #draws = 0;

  constructor(seed: string) {
    this.#seed = seed;
  }

  /** Returns a number from 0 up to, but not including, 1. */
  fraction(): number {
    const digest = createHash("sha256").update(`${this.#seed}/${this.#draws++}`).digest();
    return digest.readUInt32BE() / 2 ** 32;
  }

  /** Returns an integer from min to max, including both. */
  integer(min: number, max: number): number {
    return min + Math.floor(this.fraction() * (max - min + 1));
  }

  /** Returns one of the values, which must not be empty. */
  pick<T>(values: readonly T[]): T {
    return values[this.integer(0, values.length - 1)]!;
  }

  /** Returns one of the values, favouring the earlier ones. */
  pickSkewed<T>(values: readonly T[]): T {
    return values[Math.floor(this.fraction() ** 2 * values.length)]!;
  }
}
