// Package data implements the commands for working with a cluster's data: collections, items, users, search,
// recommend and rules. It also implements the bench load generator command.
package data
