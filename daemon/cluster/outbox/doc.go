// Package outbox stores the writes that a member accepts without the leader (ack=local) until the log contains
// them. These are signals and hard negatives, whose effect does not depend on their place in the log.
//
// A member appends each write to a chain: operations with a place, a stamp of the member's clock, and a hash that
// covers all operations before them. Each Open begins a new chain and never continues an old one, so a disk
// restored from an old copy cannot assign one place to two operations. The outbox also stores chains of other
// members, received in exchanges (Merge). Merging is set union, so the order and the number of exchanges do not
// matter. Any member that has an operation may deliver it. The replicated state records how far each chain is
// delivered, so each operation takes effect once.
//
// Guarantees: an accepted or merged operation survives a crash of the process and a power loss until this member's
// state contains it. Concurrent writers share one sync. Memory is bounded. After the first disk error the outbox
// refuses new operations, but still delivers the stored ones. An operation is never dropped because it cannot be
// delivered.
//
// Callers: member opens the outbox, delivers from it and reports what was delivered; data adds writes and reads what is
// pending; ops exchanges. Format: file.go. Rejected alternatives: DESIGN.md.
package outbox
