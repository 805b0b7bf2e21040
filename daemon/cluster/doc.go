// Package cluster groups the packages that manage a member's life in its cluster, from its first start to its removal.
//
//   - bootstrap creates, finds or joins a cluster, and restore seeds a new cluster from a backup.
//   - lifecycle opens, closes, quarantines and reseeds the member's replica.
//   - reconfig adds, promotes, demotes and removes members. It runs on the leader, and follows the rules in
//     daemon/model/membership.
//   - leadership transfers leadership in cases where Raft alone would react slowly or not at all.
//   - recovery recovers a cluster from quorum loss.
//   - copies maintains the member's shard replicas.
//   - outbox stores writes accepted without a leader (ack=local) until they reach the log.
//   - policyitem keeps the backup policies in the replicated state.
//   - inspect examines a data directory from outside the member.
//
// Start with package member, which connects these parts.
package cluster
