// The form in which each kind of request is translated, which keeps the translation free of I/O.

import type { Read } from "../multi.js";

/** The reads that one request of the widgets needs, and the function that builds its result from their responses. */
export interface Plan<Answer, Result> {
  reads: Read[];
  resultOf(answers: Answer[], elapsedMs: number): Result;
  /** Stands in for a read about an item that does not exist. Without it, that read fails the whole call. */
  ifNotFound?: Answer;
}
