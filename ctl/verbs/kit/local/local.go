// Package local runs temporary tidald members on this machine for the duration of a command. A Cluster also
// supports fault injection: it can kill, pause, wipe and degrade its members.
package local
