// Package consensus is the consensus part of one replica: a single-threaded state machine around raft's RawNode,
// together with the requests that wait for it.
//
// Step takes one input and returns its effects. It starts no goroutine, reads no clock, draws no random number (raft
// itself draws its election jitter), and does no I/O except reads of log entries that have left the in-memory ring,
// each bounded by Limits.MessageBytes or Limits.ApplyBytes. Production (package replica) and the simulator
// (testenv/sim) use the same machine and differ only in how they carry out the effects.
//
// Guarantees:
//
//   - Persist before speak: no vote, append response or client response leaves a Step before the driver has handed
//     back the frame that it depends on. Nothing of a term except pre-votes leaves before the frame that carries the
//     term.
//   - One Ready is one frame: entries reach the log together with the whole HardState that came with them.
//   - At most one answer for each token: a write is answered with its entry, or with an error that says that nothing
//     happened. If a token gets no answer, the outcome is unknown, and the caller's deadline has to end the wait.
//   - If an assertion about the replica's own state fails, raft's included, the result is Effects.Fatal, never a
//     panic. After that the machine does nothing.
package consensus
