//go:build soak

package compat

import "flag"

var earlierReleases = flag.Bool("earlier", true, "also replay the recorded log with the releases before the latest")

// builtReleases returns the releases whose source the tests may compile. Each one takes about a minute.
func builtReleases() []release {
	if *earlierReleases {
		return releases
	}
	return releases[len(releases)-1:]
}

// release describes how a released commit applies the recorded log of package replay.
type release struct {
	commit string

	// phase is the last phase of the recorded log of package replay that the release supports.
	phase string
	// otherFacts are the facts of package replay in which the release is known to differ, and otherSubjects the subjects in which
	// it differs throughout.
	otherFacts, otherSubjects []string
}

var releases = []release{
	{
		commit: Prerelease, phase: "base",
		otherSubjects: []string{"derived"}, // It has its ranks in another table, from which a newer version moves them.
	},
	{commit: Release010, phase: "search"},
	{
		commit: Release020, phase: "finding",
		// This release stores its own wording of one refusal even while members of an earlier release store theirs. No version can
		// agree with both. The later ones agree with the earlier release until the capability finding is active, because only
		// until then can that release take part.
		otherFacts: []string{
			"base plain wrong type\tdigest", "base plain wrong type, repeated\tdigest",
			"search plain wrong type\tdigest", "search plain wrong type, repeated\tdigest",
			"search parts wrong type\tdigest", "search parts wrong type, repeated\tdigest",
		},
	},
	{commit: Release030, phase: "catalog"},
	{commit: Release040, phase: "lasting"},
	{commit: Release050, phase: "titles"},
	{commit: Release060, phase: "secrets"},
	{commit: Release070, phase: "ranking"},
	{commit: Release080, phase: "browsing"},
}
