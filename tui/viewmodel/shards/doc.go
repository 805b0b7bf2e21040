// Package shards implements the console's Shards tab, which shows a grid of shards and members, the replicas
// being moved, and how many disks each shard can lose. The tab is a pure function of the status.
package shards
