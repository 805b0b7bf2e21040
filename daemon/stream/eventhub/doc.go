// Package eventhub is the event hub: it shows the latest event of each cluster of a fleet.
//
// Package apply keeps the rows in the replicated state. This package publishes events, and serves what clients read: pages
// of an immutable generation, changes after a cursor, a summary, and the history of a cluster. On the leader, it also reports
// clusters that are silent, and deletes old history.
//
// A member that is asked keeps a window in memory: all rows, encoded. Each request first reads the changes since the one
// before from the history in the state. So a response reflects everything that the member has applied, and the window needs
// no observer.
//
// Guarantees: a client that follows the rules of api.EventsPage has only states that the hub had; no list is cut short
// silently.
//
// Callers: httpd, daemon (wiring).
package eventhub
