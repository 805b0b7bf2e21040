// Package backup has the commands that save, list, verify, copy and prune backups, follow the log, and prepare a restore.
//
// Caller: package verbs.
package backup
