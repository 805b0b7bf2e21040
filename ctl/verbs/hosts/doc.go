// Package hosts implements the commands that connect to a cluster's hosts: hosts, keys issue and revoke,
// config set and unset, and certificates renew. Package job does the work, and task.go contains the code that
// they share.
package hosts
