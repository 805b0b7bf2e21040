// Package peer carries raft messages between members, over gRPC.
//
// Each member opens one stream to every peer for the messages that it sends, so a pair has two streams. A stream
// begins with a handshake (hello, or a typed refusal in the trailer "tidal-refusal"); then it carries batches of
// messages and, once a second, a ping. A Network has a table of peers that only SetPeers changes. For each peer a
// goroutine connects, resolves the name at every attempt, reconnects forever, and writes everything queued for the
// peer as one frame. One peer never delays another.
//
// Guarantees: Send never blocks, and its queues are bounded. Messages of one stream arrive in order, each at most
// once. The Handler only gets messages whose sender is the member of the handshake and whose receiver is this member.
// Messages can be lost; raft sends them again, and lost ones are counted by reason. A heartbeat that is stuck
// behind a large frame may also arrive early, over the pair's other stream; see bypass.go.
//
// A member may have a table of faults, for drills: Faults, enforced here and in package proxy. A fault drops or
// delays what is sent. Streams stay open and become silent, as in a network that loses packets.
package peer
