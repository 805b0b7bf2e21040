// Package cluster has the commands that show and change a cluster: its health and events, its members and leadership, upgrades
// and repairs. It also has those of the event hub, which shows the health of many clusters.
//
// Caller: package verbs.
package cluster
