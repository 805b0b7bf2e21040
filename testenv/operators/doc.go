// Package operators is the bed in which two operators change the keys, the members and the settings of one cluster, from copies of
// its directory that have any age.
//
// The commands are those of tidalctl, and the hosts are directories into which it installs the bundles. The members have no process:
// they report what tidald would read from their files. Time is simulated, so a history can last for years.
//
// After every installation, the bed checks that no revoked credential has returned, that no renewal was undone, and that a command has
// changed only what it was asked to change or has announced. The operators also keep scripts and a timer from 0.4.0.
//
// In the end, the cluster must have what was last asked for, and must accept further changes.
//
//	go test -tags soak -v ./testenv/operators -rapid.checks 1000
package operators
