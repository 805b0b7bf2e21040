// Package shards is the tab Shards of the console: a grid of shards by members, the copies that move, and how many disks
// each shard can lose. It is computed from the status alone, with pure functions.
//
// Callers: tui.
package shards
