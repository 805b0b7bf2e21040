// Package staging prepares the copy of a backup from which one member restores a cluster.
//
// Locate resolves a target once, to a Point. Copy fills a directory with everything that a restore to that point
// needs. Renamed to api.StagedBackupDir in an empty data directory, the copy makes the member restore at its next start.
package staging
