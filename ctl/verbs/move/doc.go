// Package move has the commands that move data in bulk: import, export, and copy to another cluster.
//
// Caller: package verbs.
package move
