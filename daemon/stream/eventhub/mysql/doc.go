// Package mysql copies the clusters of a fleet from MySQL into the event hub. It is for fleets whose control plane writes
// the tables clusters and cluster_events there.
//
// MySQL assigns the id of an event when the event is inserted, and shows the event when its transaction commits. So a lower
// id can appear after a higher one. The leader finds every event in one of three ways:
//
//   - A poll reads the events after those that it knows, and the ones whose transactions were open before: it sees their ids
//     with READ UNCOMMITTED.
//   - A scan compares the latest event of each cluster with the hub, and corrects the hub, also to a lower id.
//   - The first scan of a leader reads every event, in one snapshot of both tables. So does the scan after the largest id has
//     become smaller, or the id of the newest event names another one: MySQL was restored from a backup then.
//
// Guarantee: when a scan ends, the hub reflects everything that was committed when it began. The package never writes to
// MySQL.
//
// Callers: daemon (wiring). No other package links a SQL driver.
package mysql
