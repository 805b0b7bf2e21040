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
// Start with the table of kinds in README.md, which a test compares with the code. Builder encodes a write, and Decode
// decodes an entry.
package command
