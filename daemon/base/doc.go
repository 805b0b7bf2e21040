// Package base groups small utilities that any package may import, including those of tidalctl. They do not depend on
// the rest of Tidal.
//
// Most code uses ident, which defines the ids of members, clusters and log entries, and the hybrid logical clock, so
// start there. Read durable before you write a file that must survive a power failure, and beat before you add a
// background loop.
package base
