package console

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// keepQuorum is the flag that makes members reject a command if it would break quorum. Commands that lack
	// this flag are always rejected in that case.
	keepQuorum = "keep-quorum"

	// stopWrites is the phrase that the user must type to confirm a command that breaks quorum.
	stopWrites = "stop writes"
)

// keepingMajority adds --keep-quorum to in, unless the user has set that flag explicitly. The members
// evaluate it when they receive the command, so it also covers failures that happen after the last dry run.
func keepingMajority(in invocation) invocation {
	if flag := in.cmd.Flags().Lookup(keepQuorum); flag != nil && !flag.Changed {
		in.args = in.with("--" + keepQuorum)
		in.end++
	}
	return in
}

// costsMajority reports whether any check predicts that too few voters would remain for a quorum.
func costsMajority(checks []api.Check) bool {
	return slices.ContainsFunc(checks, func(c api.Check) bool {
		return c.Unit == "voters" && c.Measured != nil && c.Threshold != nil && *c.Measured < *c.Threshold
	})
}
