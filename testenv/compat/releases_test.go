//go:build soak

package compat

import (
	"flag"
	"regexp"
	"slices"
	"strings"
)

var earlierReleases = flag.Bool("earlier", true, "also build the releases before the latest, and compare this tree with them")

// builtReleases returns the releases whose source the tests may compile. Each one takes about a minute.
func builtReleases() []release {
	if *earlierReleases {
		return releases
	}
	return releases[len(releases)-1:]
}

// runningReleases returns the commits of the releases whose programs run side by side with those of this tree.
func runningReleases() []string {
	if *earlierReleases {
		return []string{Previous, Latest}
	}
	return []string{Latest}
}

// release is a released commit with the Go packages that it offers.
type release struct {
	commit   string
	offered  []string
	accepted []string // prefixes of the lines of apidiff and of the surface that may differ

	// phase is the last phase of the recorded log of package replay that the release supports.
	phase string
	// otherFacts are the facts of package replay in which the release is known to differ, and otherSubjects the subjects in which
	// it differs throughout.
	otherFacts, otherSubjects []string
}

// neverTaken matches the values of parameters that the OpenAPI documents of the first two releases listed, although their members
// refused them.
var neverTaken = regexp.MustCompile(`^route (DELETE /(items|users)/\{id\}|POST /(items|embeddings|ingest|sharded/\w+)|PUT /collections/\{name\}) \?ack = local$`)

func (r release) accepts(line string) bool {
	return neverTaken.MatchString(line) || slices.ContainsFunc(r.accepted, func(prefix string) bool { return strings.HasPrefix(line, prefix) })
}

var offered = []string{
	"ctl/client", "ctl/forward", "runbooks", "daemon", "daemon/api", "daemon/backup", "daemon/command", "daemon/config",
	"daemon/fields", "daemon/record", "daemon/state", "daemon/wal",
}

var releases = []release{
	{
		commit: "92b715f", phase: "base", offered: []string{"daemon/api"},
		accepted: []string{
			// An upgrade step in docs/reference/versions.md.
			"daemon/api: FeedAnswer.UnavailableShards: changed from", "schema FeedAnswer.unavailable_shards[] string",
			// The route remains, but the OpenAPI document no longer describes routes that only members can call.
			"route POST /cluster/reconcile/snapshot ", "schema Exchange ", "schema Exchange.",
		},
		otherSubjects: []string{"derived"}, // It has its ranks in another table, from which a newer version moves them.
	},
	{
		commit: "29bf1a5", phase: "search", offered: offered,
		accepted: []string{"schema AFile "}, // an empty schema of the OpenAPI document, to which nothing referred
	},
	{
		commit: "51ffe8d4", phase: "finding", offered: offered,
		// This release stores its own wording of one refusal even while members of an earlier release store theirs. No version can
		// agree with both. The later ones agree with the earlier release until the capability finding is active, because only
		// until then can that release take part.
		otherFacts: []string{
			"base plain wrong type\tdigest", "base plain wrong type, repeated\tdigest",
			"search plain wrong type\tdigest", "search plain wrong type, repeated\tdigest",
			"search parts wrong type\tdigest", "search parts wrong type, repeated\tdigest",
		},
	},
	{commit: Release030, phase: "catalog", offered: offered},
	{commit: Release040, phase: "lasting", offered: offered},
	{commit: Release050, phase: "titles", offered: offered},
	{commit: Release060, phase: "secrets", offered: offered},
	{commit: Release070, phase: "ranking", offered: offered},
}
