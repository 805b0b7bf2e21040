// Package cluster implements the commands that inspect and manage a cluster: health, events, membership,
// leadership, upgrades and repairs. It also implements the fleet commands, which monitor many clusters
// through an event hub.
package cluster
