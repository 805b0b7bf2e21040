// Package compat checks that programs written against a release keep working (docs/reference/compatibility.md), and builds earlier
// commits for the tests that upgrade a cluster.
//
// The file testdata/COMMIT.txt lists the surface of a release, one fact a line: routes, JSON fields, error codes, exit codes,
// commands, flags, variables, settings, events and metrics. This tree must have every line. The program in apidiff compares the
// offered Go packages with their source at the release.
//
//	go test -tags soak -run Soak ./testenv/compat
//
// Package replay has the log from which every version must compute the same state, and testdata/COMMIT.tar.gz a data directory
// and backups that the release wrote.
//
// After a release, add it to release.go, to releases_test.go, to ident.Withheld, and to the lists of releases in testenv/cluster
// and deploy/kubernetes/check. Copy replay/version.go to replay/testdata/version-COMMIT.txt, and record its surface and its data:
//
//	go test -tags soak -run Soak_Surface ./testenv/compat -record COMMIT
//	go test -tags soak -run Soak_UpgradeOpensStored ./testenv/cluster -record COMMIT
//
// Callers: tests only.
package compat
