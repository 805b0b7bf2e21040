//go:build full || soak

package operator

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv"
)

// reportedWindows are windows that once failed. They are written out, so that a change to DrawWindow does not affect them.
func reportedWindows() map[string]Window {
	const drain, remove = "members drain {} --yes", "members remove {} --confirm={}"
	const reseed = "reseed {} --confirm={} --stall-timeout 30s"
	return map[string]Window{
		"DrainBesideAHungDisk": {
			Incident: Incident{Seed: 38, Voters: 3, Faults: []Fault{{DiskHangs, 2}}},
			Lull:     time.Second, Change: drain, Target: 0,
		},
		"RemovalBesideAHungDisk": {
			Incident: Incident{Seed: 18, Voters: 3, Secure: true, Faults: []Fault{{DiskHangs, 2}}},
			Separate: true, Lull: 10 * time.Second, Change: remove, Target: 1,
		},
		"RemovalBesideTheLeadersHungDisk": {
			Incident: Incident{Seed: 53, Voters: 3, Faults: []Fault{{DiskHangs, 0}}},
			Separate: true, Lull: 10 * time.Second, Change: remove, Target: 2,
		},
		"DrainWhileTheProbeDeposesTheLeader": {
			Incident: Incident{Voters: 3, Faults: []Fault{{DiskHangs, 0}}},
			Lull:     time.Second, Change: drain, Target: 2,
		},
		"RestartWhileTheProbeDeposesTheLeader": {
			Incident: Incident{Voters: 3, Faults: []Fault{{DiskHangs, 0}}},
			Lull:     time.Second, Change: restartCommand + " {}", Target: 2,
		},
		"HungDiskOfAnIdleMember": {
			Incident: Incident{Seed: 5, Voters: 3, Shards: true, Secure: true, Faults: []Fault{{DiskHangs, 1}}},
			Lull:     idleDiskGoal, Change: remove, Target: 0,
		},
		"DrainOfTheLastOpenPort": {
			Incident: Incident{Seed: 8, Voters: 3, Faults: []Fault{{PortClosed, 0}, {PortClosed, 1}}},
			Lull:     idleDiskGoal, Change: drain, Target: 2,
		},
		"DrainOfTheLastMemberWithARoute": {
			Incident: Incident{Seed: 32, Voters: 3, Secure: true, Faults: []Fault{{NoRoute, 1}, {NoRoute, 0}}},
			Lull:     clientPortGoal, Change: drain, Target: 2,
		},
		"RemovalOfTheLastOpenPort": {
			Incident: Incident{Seed: 16, Voters: 3, Faults: []Fault{{PortClosed, 1}, {PortClosed, 2}}},
			Separate: true, Lull: idleDiskGoal, Change: remove, Target: 0,
		},
		"OneClosedPort": {
			Incident: Incident{Seed: 50, Voters: 3, Secure: true, Faults: []Fault{{PortClosed, 1}}},
			Lull:     clientPortGoal, Change: drain, Target: 0,
		},
		"ClosedPortsInADegradedCluster": {
			Incident: Incident{Seed: 1043, Voters: 5, Faults: []Fault{{NoRoute, 4}, {NoRoute, 2}, {Stranded, 1}, {Stranded, 3}}},
			Lull:     clientPortGoal, Change: restartCommand + " {}", Target: 0,
		},
		"RestartOfTheLastOpenPortBesideAStrandedMember": {
			Incident: Incident{Seed: 3117017288, Voters: 3, NonVoters: 1, Secure: true, Faults: []Fault{{PortClosed, 2}, {Stranded, 1}, {NoRoute, 0}}},
			Lull:     10 * time.Second, Change: restartCommand + " {}", Target: 3,
		},
		"FailedDiskOfTheLeader": {
			Incident: Incident{Seed: 3117017293, Voters: 5, NonVoters: 1, Shards: true, Faults: []Fault{{DiskFails, 5}, {DiskFails, 0}}},
			Lull:     time.Second, Change: remove, Target: 3,
		},
		"ReseedOfAStrandedMember": {
			Incident: Incident{Seed: 3117017307, Voters: 3, Faults: []Fault{{Stranded, 2}}},
			Separate: true, Lull: 10 * time.Second, Change: reseed, Target: 2,
		},
		"ReseedOnAHungDisk": {
			Incident: Incident{Seed: 3117017319, Voters: 3, Faults: []Fault{{DiskHangs, 2}}},
			Lull:     10 * time.Second, Change: reseed, Target: 2,
		},
		"ReseedBeforeAHungDiskIsNoticed": {
			Incident: Incident{Seed: 700286, Voters: 3, Faults: []Fault{{DiskHangs, 2}}},
			Lull:     time.Second, Change: reseed, Target: 2,
		},
		"ReplacementOfAStrandedFollower": {
			Incident: Incident{Seed: 2, Voters: 3, Shards: true, Spare: true, Faults: []Fault{{Stranded, 2}}},
			Lull:     10 * time.Second, Change: newMachine, Target: 2,
		},
		"ReplacementOfAStrandedLeader": {
			Incident: Incident{Seed: 3, Voters: 3, Spare: true, Faults: []Fault{{Stranded, 0}}},
			Lull:     10 * time.Second, Change: newMachine, Target: 0,
		},
	}
}

func TestOperator_CuresTheReportedWindows(t *testing.T) {
	testenv.Long(t)
	all := reportedWindows()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) { PlayWindow(t, NewSimulated(t), all[name]) })
		})
	}
}

func TestOperator_CuresDrawnWindows(t *testing.T) {
	testenv.Long(t)
	advised := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				for _, code := range PlayWindow(t, NewSimulated(t), DrawWindow(seed)) {
					advised[code]++
				}
			})
		})
	}
	t.Logf("advice that was followed: %v", advised)
}
