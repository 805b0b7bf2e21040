// Package apply applies committed entries to a group's state. It is the only writer of the group's store.
//
// Guarantees: the same entries applied to the same state give the same state and the same outcomes, on every
// member and however the log is divided into runs. The package reads no clock and no random numbers; the time
// comes from the entry. One batch carries the effects of its entries and the new position, so after a crash
// the store has all of it or nothing. An entry is decoded completely before it has any effect. Only the
// derived postings and columns may be stored differently.
//
// Package record checks what depends on a request alone. This package decides what depends on state (does the
// collection exist, does the signal type?), record by record, and the outcome goes to the waiting request. It
// also refuses values that would damage the state permanently (a weight or an id out of range).
//
// A run reads and writes each row once: rows are decoded into a bounded cache, changed there, and written
// when the run ends. The cache belongs to the Machine; between two calls it holds only what is also in the
// store.
//
// An entry always has the effect that it had when it was written; see oldentries.go.
//
// Callers: the apply worker in replica owns the Machine, bootstrap calls Bootstrap. No other code writes to a store.
package apply
