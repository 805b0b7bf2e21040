// Package health implements the commands that show the state of a cluster and its history: status, doctor, why,
// wait, shards, events and ops. It also implements the fleet commands, which monitor many clusters through an
// event hub.
//
// Start reading at why.go, a short read-only command, and then status.go. The rules that diagnose a cluster
// are in ctl/doctor; this package fetches their input and prints their findings.
package health
