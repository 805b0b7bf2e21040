// Package replication groups the packages that replicate the log with Raft and keep the members' states identical.
//
// To follow a write, read these three in order:
//
//   - consensus wraps Raft in a state machine, which decides when an entry is committed.
//   - replica drives that state machine and performs its I/O. It makes entries durable by appending them to the log in
//     daemon/wal.
//   - apply applies committed entries to the store in daemon/state.
//
// The others deal with replicas that fall behind or cannot be trusted:
//
//   - snapshot transfers the state to a member that cannot catch up from the log.
//   - progress detects slow, stuck and flapping members and links.
//   - integrity compares the replicas' state digests at the same log index, and scrubs each replica's files.
//   - rollback detects a disk that was restored from an old copy, and may therefore have lost acknowledged entries and
//     votes.
package replication
