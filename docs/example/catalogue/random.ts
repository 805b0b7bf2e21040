/** A seeded source of random choices, so that every run generates the same shop. */
export class Random {
  #state: number;

  constructor(seed: number) {
    this.#state = seed;
  }

  /** Returns a number from 0 up to, but not including, 1. It uses the Park-Miller generator. */
  fraction(): number {
    const modulus = 2 ** 31 - 1;
    this.#state = (this.#state * 48271) % modulus;
    return this.#state / modulus;
  }

  /** Returns true with the given probability. */
  chance(probability: number): boolean {
    return this.fraction() < probability;
  }

  /** Returns an integer from min to max, inclusive. */
  between(min: number, max: number): number {
    return min + Math.floor(this.fraction() * (max - min + 1));
  }

  /** Returns one of the values. With a skew above 1, earlier values are more likely. */
  pick<T>(values: readonly T[], skew = 1): T {
    const value = values[Math.floor(this.fraction() ** skew * values.length)];
    if (value === undefined) throw new RangeError("cannot pick from an empty list");

    return value;
  }

  /** Returns count different values in random order, or all of them if there are fewer. */
  sample<T>(values: readonly T[], count: number): T[] {
    const drawn = values.map((value) => ({ value, position: this.fraction() }));
    drawn.sort((a, b) => a.position - b.position);

    return drawn.slice(0, count).map(({ value }) => value);
  }
}
