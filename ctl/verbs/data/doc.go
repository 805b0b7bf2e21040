// Package data has the commands that read and change what a cluster stores: collections, items and users, searches and ranked
// feeds. It also has bench, which measures them.
//
// Caller: package verbs.
package data
