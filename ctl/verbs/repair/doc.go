// Package repair implements the commands that find and repair divergent or lost data: verify, reseed, reconcile,
// quarantine, recover and "shards reset".
//
// Start reading at reconcile.go, a short command that changes the cluster. recover.go restores a quorum after
// the permanent loss of a majority, with a plan from ctl/doctor/recovery.
package repair
