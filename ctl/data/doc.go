// Package data groups the packages that move data into and out of a cluster in bulk, or analyse it offline.
//
// An import is a pipeline: table reads CSV and JSON files, importer converts their rows to ingest lines, and load sends
// those to the cluster. Start with load, which package transfer uses too.
//
// Package transfer copies collections between clusters and export files. Package evaluate measures recommendation
// quality, and backuplog finds deletions and settings changes in an archived log.
//
// Package staging prepares the copy of a backup from which a member restores, and bucket opens backup stores in S3.
//
// The import, export, copy and evaluate commands are in ctl/verbs/move.
package data
