// Package feeds has the commands that manage change feeds, follow them, and forward them to other systems.
//
// Caller: package verbs.
package feeds
