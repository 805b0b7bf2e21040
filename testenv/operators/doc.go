// Package operators is a test harness in which two operators change one cluster's keys, members and settings,
// each working from a copy of the cluster directory that may be arbitrarily stale.
//
// It runs real tidalctl commands, with plain directories standing in for the hosts. No members run; the
// harness reports what tidald would read from their files. Time is simulated, so a history can span years.
//
// After each bundle installation, it checks that no revoked credential has come back, that no renewal was
// undone, and that the command made only requested or announced changes.
//
// At the end, the cluster must be in the most recently requested state and must still accept changes.
//
//	go test -tags soak -v ./testenv/operators -rapid.checks 1000
package operators
