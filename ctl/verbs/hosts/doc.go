// Package hosts implements the commands that change a cluster's hosts: hosts, members add, keys issue and revoke,
// config set and unset, certificates renew, rotate and rolling restart. Packages job and rotation do the work,
// and task.go contains the code that the jobs share.
package hosts
