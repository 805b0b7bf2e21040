// Package compat checks that programs written against a release keep working (docs/compatibility.md), and builds earlier
// commits for the tests that upgrade a cluster.
//
// The file testdata/COMMIT.txt lists the surface of a release, one fact a line: routes, JSON fields, error codes, exit codes,
// commands, flags, variables, settings, events and metrics. This tree must have every line. The program in apidiff compares the
// offered Go packages with their source at the release.
//
//	go test -tags soak -run Soak ./testenv/compat
//
// After a release, add it to releases in goapi_test.go and record its surface:
//
//	go test -tags soak -run Soak_Surface ./testenv/compat -record COMMIT
//
// Callers: tests only.
package compat
