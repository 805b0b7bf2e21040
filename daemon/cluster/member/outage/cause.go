package outage

import (
	"github.com/tidaldb/tidal/daemon/api"
)

// hangMS is how long work must have waited on a voter's storage for that to explain an outage.
const hangMS = 1500

// Voter is one member's view of a voter.
type Voter struct {
	Name        string
	Leader      bool
	Unreachable bool
	Measured    api.Measurements
}

// storageHangs reports whether v's storage holds up writes. A follower acknowledges entries before it applies them.
func (v Voter) storageHangs() bool {
	return v.Measured.Sync.WaitingMS >= hangMS || v.Leader && v.Measured.Apply.WaitingMS >= hangMS
}

// Diagnose returns the most likely reason why voters cannot commit, and the members responsible.
func Diagnose(voters []Voter) (cause string, members []string) {
	var unreachable, hanging []string
	hasLeader, leaderHangs := false, false
	for _, v := range voters {
		hasLeader = hasLeader || v.Leader
		switch {
		case v.Unreachable:
			unreachable = append(unreachable, v.Name)
		case v.storageHangs():
			hanging = append(hanging, v.Name)
			leaderHangs = leaderHangs || v.Leader
		}
	}

	tolerated := (len(voters) - 1) / 2
	switch {
	case len(unreachable) > tolerated:
		return api.OutageNoMajority, unreachable
	case leaderHangs || len(unreachable)+len(hanging) > tolerated:
		return api.OutageStorage, hanging
	case hasLeader:
		return api.OutageReplication, nil
	}
	return api.OutageNoLeader, nil
}
