package membership

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestRecover_Refuses(t *testing.T) {
	t.Parallel()
	roster, conf := testGenesis().Roster(), testGenesis().ConfState()
	good := Recovery{Survivor: 2, GivesUp: []ident.MemberID{1, 3}, History: ident.History{Epoch: 1, Nonce: 9}}
	for _, tc := range []struct {
		name   string
		change func(*Recovery)
		says   string
	}{
		{"a survivor that is no member", func(r *Recovery) { r.Survivor = 9 }, "the survivor, member 9, is not in roster"},
		{"the survivor given up", func(r *Recovery) { r.GivesUp = []ident.MemberID{1, 2} }, "member 2 is the survivor"},
		{"a stranger given up", func(r *Recovery) { r.GivesUp = []ident.MemberID{1, 9} }, "member 9, to be given up"},
		{"not ascending", func(r *Recovery) { r.GivesUp = []ident.MemberID{3, 1} }, "member 1 follows 3"},
		{"a history that does not follow", func(r *Recovery) { r.History.Epoch = 2 }, "history 2.0000000000000009 is not newer than 0"},
	} {
		r := good
		tc.change(&r)
		if _, err := Recover(roster, conf, r); err == nil || !strings.Contains(err.Error(), tc.says) {
			t.Errorf("%s: Recover = %v, want %q", tc.name, err, tc.says)
		}
	}
	if _, err := Recover(roster, conf, good); err != nil {
		t.Errorf("Recover = %v", err)
	}
}

// The first change that carries a roster raises the history: no prefix of a recovery has other members
// and the former history. What it is given stays as it was.
func TestRecover_RaisesTheHistoryFirst(t *testing.T) {
	t.Parallel()
	roster, conf := testGenesis().Roster(), testGenesis().ConfState()
	was := roster.Encode()
	changes, err := Recover(roster, conf, Recovery{Survivor: 2, GivesUp: []ident.MemberID{1, 3}, History: ident.History{Epoch: 1, Nonce: 9}, At: 77})
	if err != nil {
		t.Fatal(err)
	}
	if string(roster.Encode()) != string(was) {
		t.Error("Recover changed the roster that it was given")
	}
	for i, c := range changes {
		r, err := DecodeRoster(c.GetContext())
		if err != nil || r.History != (ident.History{Epoch: 1, Nonce: 9}) || r.Version != roster.Version+uint64(i)+1 {
			t.Errorf("change %d: roster version %d of history %s, %v", i, r.Version, r.History, err)
		}
	}
	if len(changes) != 2 || changes[0].Changes[0].GetType() != pb.ConfChangeRemoveNode {
		t.Errorf("changes = %v", changes)
	}
}

// replacing returns a cluster of three voters in which member 4 is replacing member 1, under the same name. If isJoint is
// set, the two are just swapping their votes.
func replacing(isJoint bool) (Roster, *pb.ConfState) {
	roster := testGenesis().Roster()
	successor := roster.Members[0]
	successor.ID = 4
	successor.Incarnation = ident.Incarnation{44}
	successor.Role = RoleLearner
	conf := &pb.ConfState{Voters: []uint64{1, 2, 3}, Learners: []uint64{4}}

	if isJoint {
		roster.Members[0].Role = RoleLeaving
		successor.Role = RoleVoter
		conf = &pb.ConfState{Voters: []uint64{2, 3, 4}, VotersOutgoing: []uint64{1, 2, 3}}
	}

	roster.Members = append(roster.Members, successor)
	roster.NextID = 5
	return roster, conf
}

// The changes are committed without a vote, so the survivor could never get past one that it cannot apply.
func TestRecover_DuringAReplacementGivesValidRostersOrRefuses(t *testing.T) {
	t.Parallel()
	for _, isJoint := range []bool{false, true} {
		for survivor := ident.MemberID(1); survivor <= 4; survivor++ {
			for lost := range 1 << 4 {
				var givesUp []ident.MemberID
				for id := ident.MemberID(1); id <= 4; id++ {
					if id != survivor && lost&(1<<(id-1)) != 0 {
						givesUp = append(givesUp, id)
					}
				}
				checkRecoveryDuringReplacement(t, isJoint, survivor, givesUp)
			}
		}
	}
}

func checkRecoveryDuringReplacement(t *testing.T, isJoint bool, survivor ident.MemberID, givesUp []ident.MemberID) {
	t.Helper()
	name := fmt.Sprintf("joint %t, survivor %s, giving up %v", isJoint, survivor, givesUp)
	roster, conf := replacing(isJoint)
	changes, err := Recover(roster, conf, Recovery{Survivor: survivor, GivesUp: givesUp, History: ident.History{Epoch: 1, Nonce: 9}})

	// Only one of the two may vote afterwards, and a member that is kept does not lose its vote.
	withoutVote, withVote := ident.MemberID(4), ident.MemberID(1)
	if isJoint {
		withoutVote, withVote = 1, 4
	}
	if survivor == withoutVote && !slices.Contains(givesUp, withVote) {
		if err == nil || !strings.Contains(err.Error(), "stop it permanently") {
			t.Errorf("%s: Recover = %v, want a refusal", name, err)
		}
		return
	}

	onlyLeavingIsLost := isJoint && slices.Equal(givesUp, []ident.MemberID{1})
	if err != nil && !onlyLeavingIsLost {
		t.Errorf("%s: %v", name, err)
	}
	for i, c := range changes {
		if len(c.GetContext()) == 0 {
			continue
		}
		if _, err := DecodeRoster(c.GetContext()); err != nil {
			t.Errorf("%s: change %d: %v", name, i, err)
		}
	}
}
