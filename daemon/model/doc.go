// Package model groups the packages that define what a cluster stores, and the rules that apply to it. They do not
// access the store or the network themselves.
//
//   - entity defines the state's keys and rows, and time-decayed scores.
//   - text tokenizes text into terms and scores them.
//   - filter parses and evaluates attribute filters.
//   - membership defines the roster, and decides when a member may join, vote or be removed.
//   - shard assigns items to shards, and shard replicas to members.
//   - journal defines a member's events, and keeps the recent ones in memory.
//
// Start with package entity, whose comment lists the state's tables.
package model
