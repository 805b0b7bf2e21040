// Package transport groups the packages that manage a member's network connections.
//
// Package peer carries Raft messages between members, and package proxy forwards API requests from one member to
// another. Both use gRPC, but over separate connections, so that a large request never delays a heartbeat. Package
// accept accepts and limits the connections of HTTP clients.
//
// Start with package peer.
package transport
