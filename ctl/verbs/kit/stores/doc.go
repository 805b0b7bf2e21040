// Package stores opens the backup stores that a command line names: directories and buckets, with their keys.
//
// Callers: the commands that save and read backups, the restore drill, doctor and the console.
package stores
