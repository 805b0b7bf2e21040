// Package compat checks that programs written against the last release keep working (docs/reference/compatibility.md), and builds
// released commits for the tests that upgrade a cluster.
//
// The file testdata/COMMIT.txt lists the surface of the last release, one fact a line: routes, JSON fields, error codes, exit codes,
// commands, flags, variables, settings, events and metrics. The program in apidiff compares the Go packages that the guides use with
// their source at that release. Whatever this tree lacks needs a row in removed_test.go, and an entry in the changelog.
//
//	go test -tags soak -run Soak ./testenv/compat
//
// Every release is built to replay the recorded log. With -earlier=false, only the last one is.
//
// Package replay has the log from which every version must compute the same state.
//
// # Stored data
//
// The archives in testdata contain files that each release wrote, if it had the feature:
//
//	COMMIT.tar.gz            the data directory of a single member, and its backups
//	COMMIT-members.tar.gz    the data directories of three members that were killed at different indexes
//	COMMIT-export.tar.gz     an export
//	COMMIT-directory.tar.gz  a cluster directory with its bundles, and the files installed on one host
//
// The tests in testenv/cluster/stored*_test.go open them with this tree and compare their contents, without building any release:
//
//	go test -tags soak -run Soak_UpgradeOpensStored ./testenv/cluster
//
// Recording a fixture and opening the three members both use network namespaces, which need Linux and root.
//
// # Drawn programs
//
// The files bed_*_test.go play a drawn program against the last release, twice. In one run, the cluster and tidalctl are
// upgraded to this tree at a drawn step. The test fails if, in that run:
//
//   - a request or a command no longer succeeds, or is refused with another code;
//   - an item no longer matches a search, a filter selects other items, or a sort has another order;
//   - a search has additional results, including partial matches;
//   - a title no longer puts its item first;
//   - an item or a setting has another value, also after a restore, a copy or an import.
//
// Only the rows of bed_permitted_test.go permit a difference, and the fixed seeds must meet each row for drawn steps. A row applies
// to the steps that have its trait. A new kind of step is a row of kinds in bed_program_test.go, and a function that draws it.
// A difference that no drawn step meets needs an example in bed_breaks_test.go.
// To play other seeds, or only some kinds:
//
//	go test -tags soak -timeout 0 -run ProgramsOfTheReleases ./testenv/compat -seed 100 -seeds 50
//	go test -tags soak -run ProgramsOfTheReleases ./testenv/compat -kinds settings
//
// The programs use one member. Package cluster tests members of two versions side by side, and package shapes compares their work.
//
// # Unchanged requests
//
// unchanged_test.go sends the searches and feeds of workloads_test.go before and after an upgrade from the last release.
// It fails on lost matches, on added results, and on more than 1.5 times the work, unless bed_permitted_test.go lists the difference.
//
// Work is counted, never timed. By default the test counts allocated bytes. With -statements it also counts the executed statements of the
// read path, for which it builds each version with coverage counters:
//
//	go test -tags soak -v -run UnchangedRequests ./testenv/compat -statements
//
// # After a release
//
// Add the release to release.go, to releases_test.go, to ident.Required with its test, and to the list of releases in
// deploy/kubernetes/check. Empty the table in bed_permitted_test.go, and delete the previous release's surface. Copy
// replay/version.go to replay/testdata/version-COMMIT.txt, and record the new release's surface and data:
//
//	go test -tags soak -run Soak_Surface ./testenv/compat -record COMMIT
//	go test -tags soak -run Soak_UpgradeOpensStored ./testenv/cluster -record COMMIT
//
// Callers: tests only.
package compat
