//go:build full || soak

package operator

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// threeVoters returns a history of the given steps in a cluster with three voters.
func threeVoters(steps ...Step) History { return History{Seed: 1, Voters: 3, Steps: steps} }

// fixedFailures are histories that once broke an invariant.
var fixedFailures = map[string]History{
	"the backup follower forgets a member that joined in an outage": {Seed: 381028, Voters: 3, Copies: 1, Steps: []Step{
		{Action: "leader transfer", Pick: 162, Overlaps: true},
		{Action: "members restart", Pick: 986},
		{Action: "upgrade finalize", Pick: 228},
		{Action: "import export", Pick: 366, Overlaps: true},
		{Action: "import export", Pick: 417, Overlaps: true},
		{Action: "import export", Pick: 99},
		{Action: "members promote", Pick: 212},
		{Action: "collections set", Pick: 582},
		{Action: "feeds resume", Pick: 848, Manner: "resumed", Overlaps: true},
		{Action: "backup restore", Pick: 267},
		{Action: "reseed", Pick: 233, Overlaps: true},
		{Action: "reseed", Pick: 56},
		{Action: "upgrade finalize", Pick: 895},
		{Action: "backup restore", Pick: 419},
		{Action: "members remove", Pick: 492},
		{Action: "feeds pause", Pick: 935, Manner: "resumed"},
		{Action: "members remove", Pick: 847},
		{Action: "feeds forward", Pick: 560},
		{Action: "feeds forward", Pick: 744},
		{Action: "disk fault", Pick: 61},
		{Action: "backup restore", Pick: 18},
		{Action: "members demote", Pick: 778},
		{Action: "new machines", Pick: 87},
		{Action: "feeds resume", Pick: 725},
		{Action: "disk fault", Pick: 568},
		{Action: "new machines", Pick: 317},
		{Action: "reseed", Pick: 648},
		{Action: "members restart", Pick: 465, Manner: "interrupted"},
		{Action: "members remove", Pick: 454},
		{Action: "repair", Pick: 0},
	}},
	"a reseeded log cannot rebuild a lost shard": {Seed: 381011, Voters: 3, Copies: 2, Steps: []Step{
		{Action: "recover apply", Pick: 515}, {Action: "reseed", Pick: 99}, {Action: "recover apply", Pick: 738},
	}},

	"removing a member loses its queued writes":       threeVoters(Step{Action: "members demote"}, Step{Action: "partition"}, Step{Action: "members remove"}),
	"two drains stop two members at once":             threeVoters(Step{Action: "members drain", Overlaps: true}, Step{Action: "members drain", Pick: 15}),
	"two rolling restarts overlap":                    threeVoters(Step{Action: "rolling restart", Overlaps: true}, Step{Action: "rolling restart"}),
	"a join lowers the fault tolerance":               threeVoters(Step{Action: "join", Pick: 10}),
	"a command denies its change if its output fails": threeVoters(Step{Action: "collections delete", Manner: OutputFails}),
	"a command denies its change after Ctrl-C":        threeVoters(Step{Action: "collections delete", Pick: 2, Manner: Interrupted}),
	"heal MEMBER heals nothing":                       threeVoters(Step{Action: "partition"}, Step{Action: "heal"}),
	"the backup follower ignores the membership":      threeVoters(Step{Action: "new machines"}),
	"a cluster restore brings back erased users":      threeVoters(Step{Action: "users delete"}, Step{Action: "cluster restore"}),
	"a merged copy keeps erased users":                threeVoters(Step{Action: "copy"}, Step{Action: "users delete"}),
	"users delete ignores a repeated --collection":    threeVoters(Step{Action: "users delete", Pick: 2}),
	"items delete ignores a repeated --filter":        threeVoters(Step{Action: "items delete", Pick: 1}),
	"consumers miss a shard reset":                    {Seed: 1, Voters: 3, Copies: 1, Steps: []Step{{Action: "shards reset"}}},

	"a removal leaves a reachable queue behind": threeVoters(Step{Action: "removal with a queue"}),

	"a shard is still placed on a replaced member": {Seed: 91009, Voters: 3, Copies: 1, Steps: []Step{
		{Action: "shards reset", Pick: 852}, {Action: "disk fault", Pick: 104}, {Action: "shards reset", Pick: 984},
	}},

	"a recovery brings back erased users": {Seed: 1, Voters: 3, Copies: 3, Steps: []Step{{Action: "late deletion"}}},

	"no agent takes over a store that was refilled": {Seed: 1, Voters: 3, Policies: []Encryption{Plain}, Steps: []Step{
		{Action: "store loss"}, {Action: "backup agent"},
	}},

	"a learner hides the need for a recovery": threeVoters(Step{Action: "join", Pick: 10}, Step{Action: "recover apply"}),

	"a limited key leaves no tombstone for a missing collection": threeVoters(
		Step{Action: "collections delete"}, Step{Action: "users delete", Pick: 15}, Step{Action: "backup restore"}),
}

func TestCrossing_FixedFailuresStayFixed(t *testing.T) {
	testenv.Long(t)
	for _, name := range slices.Sorted(maps.Keys(fixedFailures)) {
		t.Run(name, func(t *testing.T) {
			transcript := playHistory(t, fixedFailures[name])
			if len(transcript.Violations) > 0 {
				t.Errorf("%v\n%s", transcript.Violations, strings.Join(transcript.Story, "\n"))
			}
		})
	}
}
