// Package replay checks that every version computes the same state from the same log. Members compare their digests while two
// versions run side by side, so a difference in a single byte gets a member quarantined.
//
// testdata/log.txt is one recorded log with every kind of entry, record and refusal. It passes through the capabilities of each
// release in turn, so a release can apply it up to the entry that activates the next ones. testdata/states.txt has the outcomes
// and the digests after each entry, also those of the copies of shards.
//
//	go test ./testenv/compat/replay                            this version
//	go test -tags soak -run Soak_Releases ./testenv/compat     the released versions, built from their source
//
// Both files only grow. For a new kind or capability, add entries to the end of the script in script_test.go, and run
//
//	go test ./testenv/compat/replay -record
//
// This package is also compiled into the source of each release. It must therefore use only names that all of them have; the
// rest is in version.go, which testdata/version-COMMIT.txt replaces. Package compat adapts the import paths.
//
// Callers: tests only.
package replay
