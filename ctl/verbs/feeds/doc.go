// Package feeds implements the commands that manage change feeds, follow them, and forward them to other
// systems.
package feeds
