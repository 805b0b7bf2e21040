// Package membership decides who belongs to a cluster: the roster, which is part of the log; the genesis record of a
// new cluster; the arithmetic of quorums; and what a member without data does at its start.
//
// Everything here is pure: no goroutines, no clock, no I/O. The same arguments give the same result on every member,
// so the package may be used while the log is applied.
//
// Callers: command and apply (the roster as a log entry), datadir (the stored genesis record), peer and member
// (addresses), bootstrap (the first start), reconfig (changes), httpd (quorums and roles in the status).
package membership
