// Package hosts has the commands that reach the hosts of a cluster: hosts, keys issue and revoke, config set and unset, and
// certificates renew. Package job does their work, and task.go has what they share.
//
// Callers: package verbs.
package hosts
