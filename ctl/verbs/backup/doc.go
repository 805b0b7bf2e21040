// Package backup implements the commands that schedule, save, list, verify, copy, prune and restore backups,
// and that archive the log for point-in-time recovery.
package backup
