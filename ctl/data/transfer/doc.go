// Package transfer moves collections from one cluster to another, either directly or through an export file.
//
// A Source merges a change feed's snapshots and log into a single sequence of lines that can be applied in
// order and resumed after any line. An export file is that sequence between a header and an end line. A Plan
// applies either one to a target cluster, which stores the last line's cursor in the same log entry as the
// line.
//
// A Restore copies one collection back from a cluster that was started from a backup.
//
// Besides the data, a transfer carries deduplication state, called facts: idempotency receipts, import
// positions and user tombstones.
package transfer
