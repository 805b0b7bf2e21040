// Package command defines the payload of log entries: the kinds of entries and records, their encoding, the
// capability that a member needs for each kind, and the result of a write (Outcome, Applied).
//
// Payloads are binary, so followers do not parse JSON. Decode validates a payload completely, once. Iterating over
// the result then needs no error handling and no allocation: strings alias the payload, which is read-only once it
// is proposed.
//
// A kind, version or flag that this binary does not know is an *UnknownKindError: a newer member wrote it, and the
// replica must stop applying entries until the binary is upgraded. Bytes that violate the format are a
// *MalformedError: no version writes them.
//
// Callers: record, feed, events, outbox and member encode writes; replica combines writes into one entry; apply, change,
// the observers of applied entries and ctl/data/backuplog decode.
// README.md has the table of kinds; a test compares it with the code.
package command
