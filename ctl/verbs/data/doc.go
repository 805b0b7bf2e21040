// Package data implements the commands for working with a cluster's data: collections, items, users, search
// and recommend. It also implements the bench load generator command.
package data
