//go:build full || soak

package operator

import (
	"flag"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seeds     = flag.Uint64("seeds", 10, "how many seeds to play")
)

// reported are incidents in which the verdict or its advice was once wrong, each with advice that it has to give. Without
// any, the cluster has to heal with no help but time.
var reported = map[string]struct {
	Incident
	advice string
}{
	"CutOffEndpoint":         {Incident{Voters: 3, Faults: []Fault{{Isolated, 1}}}, "cut_off"},
	"CutBetweenFollowers":    {Incident{Voters: 3, Faults: []Fault{{LinkCut, 1}}}, "cut_off"},
	"OperatorWithMinority":   {Incident{Voters: 3, Faults: []Fault{{Marooned, 1}}}, "majority_down"},
	"UnseenNonVoter":         {Incident{Voters: 3, NonVoters: 1, Faults: []Fault{{Marooned, 1}}}, "majority_down"},
	"HalfFullDisk":           {Incident{Voters: 3, Faults: []Fault{{DiskHalfFull, 2}}}, ""},
	"ReplacementWithoutRoom": {Incident{Voters: 3, Faults: []Fault{{DiskLost, 1}, {DiskHalfFull, 1}}}, "no_room"},
	"KeyOfTheOnlyVoter":      {Incident{Voters: 1, NonVoters: 1, Faults: []Fault{{WrongKey, 0}}}, "wrong_key"},
	"FullFollower":           {Incident{Voters: 3, Faults: []Fault{{DiskFull, 1}}}, "no_room"},
	"TwoFullFollowers":       {Incident{Seed: 2, Voters: 3, Faults: []Fault{{DiskFull, 1}, {DiskFull, 2}}}, "no_room"},
	"TwoLostDisks":           {Incident{Voters: 3, Faults: []Fault{{DiskLost, 1}, {DiskLost, 2}}}, "given_up"},
	"EmptyVoters":            {Incident{Voters: 3, NonVoters: 1, Faults: []Fault{{DiskLost, 0}, {DiskLost, 1}, {DiskLost, 2}}}, "majority_lost"},
	"HangingDisk":            {Incident{Voters: 3, Faults: []Fault{{DiskHangs, 1}}}, "disk_hangs"},
	"SecondCluster":          {Incident{Voters: 3, NonVoters: 1, Faults: []Fault{{Forgotten, 0}}}, "other_cluster"},
	"RemovedFollower":        {Incident{Voters: 3, NonVoters: 1, Faults: []Fault{{Removed, 3}}}, ""},
	"RemovedOnlyVoter":       {Incident{Voters: 1, Faults: []Fault{{Removed, 0}}}, ""},
	"BrokenKeyFile":          {Incident{Voters: 3, Faults: []Fault{{BrokenKey, 1}}}, "reload_failed"},
	"MovedDirectory":         {Incident{Voters: 1, Faults: []Fault{{Moved, 0}}}, "no_response"},
	"TwoGoneWithShards":      {Incident{Voters: 5, Shards: true, Faults: []Fault{{Gone, 3}, {Gone, 4}}}, "down"},
	"HangingDiskWithShards":  {Incident{Voters: 3, Shards: true, Secure: true, Faults: []Fault{{DiskHangs, 1}}}, "disk_hangs"},
	"SlowLeader":             {Incident{Voters: 3, Faults: []Fault{{SlowSyncs, 0}}}, "slow_member"},
	"ThinFollower":           {Incident{Voters: 3, Faults: []Fault{{ThinLink, 1}}}, "slow_member"},
	"HangingOnlyVoter":       {Incident{Voters: 1, NonVoters: 1, Faults: []Fault{{DiskHangs, 0}}}, "disk_hangs"},
	"RestartWithTheOldKey":   {Incident{Voters: 3, Faults: []Fault{{MissedRotation, 2}, {Killed, 2}}}, "wrong_key"},
	"OldKeyOfTheOnlyVoter":   {Incident{Voters: 1, NonVoters: 1, Faults: []Fault{{MissedRotation, 0}}}, "cut_off"},
	"CrashLoop":              {Incident{Voters: 3, Faults: []Fault{{CrashLoop, 1}}}, "restarts_often"},
	"TwoDeletedDirectories":  {Incident{Seed: 1, Voters: 3, Faults: []Fault{{DirectoryDeleted, 0}, {DirectoryDeleted, 1}}}, "majority_lost"},
	"DeletedDirectory":       {Incident{Voters: 3, Faults: []Fault{{DirectoryDeleted, 0}}}, "new_disk"},
	"CrashLoopBehindAPartition": {
		Incident{Seed: 700024, Voters: 3, Faults: []Fault{{Isolated, 0}, {CrashLoop, 0}}}, "restarts_often",
	},
	"ShortShardsWithoutALeader": {
		Incident{Seed: 700045, Voters: 3, Shards: true, Faults: []Fault{{DiskHalfFull, 2}, {DiskHalfFull, 0}, {DiskHalfFull, 2}}}, "no_room",
	},
	"DeletedWhileJoining": {
		Incident{Seed: 700116, Voters: 1, NonVoters: 1, Faults: []Fault{{Removed, 0}, {DiskLost, 1}, {DirectoryDeleted, 1}}}, "down",
	},
	"StuckSurvivor": {
		Incident{Seed: 700063, Voters: 3, Faults: []Fault{{ReadsHang, 0}, {DirectoryDeleted, 2}, {DirectoryDeleted, 1}}}, "stuck_before_recovery",
	},
	"StuckSurvivorOfGoneVoters": {
		Incident{Seed: 700063, Voters: 3, Faults: []Fault{{ReadsHang, 0}, {Gone, 2}, {Gone, 1}}}, "majority_down",
	},
	"ReplacementAfterADeletedDirectory": {
		Incident{Seed: 700211, Voters: 5, NonVoters: 2, Faults: []Fault{{BrokenKey, 4}, {DirectoryDeleted, 2}, {DiskLost, 6}}}, "new_disk",
	},
	"DeletedOnlyVoter": {
		Incident{Seed: 371525, Voters: 1, NonVoters: 1, Faults: []Fault{{LossyLink, 0}, {DirectoryDeleted, 0}, {DirectoryDeleted, 1}}}, "majority_lost",
	},
}

// simulate plays an incident in fake time.
func simulate(t *testing.T, in Incident) (codes []string) {
	inBubble(t, func(t *testing.T) { codes = Play(t, NewSimulated(t), in) })
	return codes
}

func TestOperator_CuresTheReportedIncidents(t *testing.T) {
	testenv.Long(t)
	for _, name := range slices.Sorted(maps.Keys(reported)) {
		t.Run(name, func(t *testing.T) {
			want := reported[name].advice
			codes := simulate(t, reported[name].Incident)
			helped := slices.ContainsFunc(codes, func(code string) bool { return code != "catching_up" })
			if want == "" && helped || want != "" && !slices.Contains(codes, want) {
				t.Errorf("the advice was %v, want %q", codes, want)
			}
		})
	}
}

// The majority is only lost if the second fault comes before the first member's replacement is promoted. That depends on Raft's
// random election timeout, and happens in about nine plays of ten. The other plays have to end in a cure too.
func TestOperator_RecoversFromALearner(t *testing.T) {
	testenv.Long(t)
	const mostPlays = 10
	incident := Incident{Voters: 3, Faults: []Fault{{DiskLost, 0}, {DirectoryDeleted, 1}}}

	for range mostPlays {
		if slices.Contains(simulate(t, incident), "majority_lost") {
			return
		}
	}
	t.Errorf("the majority was not lost in any of %d plays", mostPlays)
}

// Every incident compares the alerts with their checks. These few also run in the short CI run, and report a missing promtool.
func TestOperator_AlertsAgreeWithTheirChecks(t *testing.T) {
	testenv.Slow(t)
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not installed")
	}
	for _, name := range []string{"CutOffEndpoint", "OperatorWithMinority", "FullFollower", "BrokenKeyFile"} {
		t.Run(name, func(t *testing.T) { simulate(t, reported[name].Incident) })
	}
}

func TestOperator_CuresDrawnIncidents(t *testing.T) {
	testenv.Long(t)
	advised := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			for _, code := range simulate(t, Draw(seed)) {
				advised[code]++
			}
		})
	}
	t.Logf("advice that was followed: %v", advised)
}
