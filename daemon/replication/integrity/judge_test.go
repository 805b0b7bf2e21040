package integrity

import (
	"reflect"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

func digestOf(b byte) Digest { return Digest{Version: 1, Sum: [32]byte{b}} }

// said makes reports: a letter for each member from 1 on, '.' for one that is silent, a capital letter for
// aDigest of another version.
func said(letters string) map[ident.MemberID]Digest {
	reports := map[ident.MemberID]Digest{}
	for i, l := range letters {
		switch {
		case l == '.':
		case l < 'a':
			reports[ident.MemberID(i+1)] = Digest{Version: 2, Sum: [32]byte{byte(l)}}
		default:
			reports[ident.MemberID(i+1)] = digestOf(byte(l))
		}
	}
	return reports
}

func TestJudge(t *testing.T) {
	t.Parallel()
	three := &pb.ConfState{Voters: []uint64{1, 2, 3}}
	two := &pb.ConfState{Voters: []uint64{1, 2}}
	learners := &pb.ConfState{Voters: []uint64{1, 2}, Learners: []uint64{3, 4}}
	joint := &pb.ConfState{Voters: []uint64{1, 2, 4}, VotersOutgoing: []uint64{1, 2, 3}}
	ids := func(all ...ident.MemberID) []ident.MemberID { return all }
	right := func(l byte, agree []ident.MemberID, wrong ...ident.MemberID) Finding {
		return Finding{Decided: true, Right: digestOf(l), Agree: agree, Wrong: wrong}
	}
	for _, tc := range []struct {
		name    string
		conf    *pb.ConfState
		trusted ident.MemberID
		reports string
		want    Finding
	}{
		{"no reports", three, 0, "...", Finding{}},
		{"one of three", three, 0, "a..", Finding{}},
		{"two of three", three, 0, "a.a", right('a', ids(1, 3))},
		{"all", three, 0, "aaa", right('a', ids(1, 2, 3))},
		{"one differs", three, 0, "aba", right('a', ids(1, 3), 2)},
		{"the first differs", three, 0, "baa", right('a', ids(2, 3), 1)},
		{"all differ", three, 0, "abc", Finding{Unresolved: true}},
		{"two differ and one is silent", three, 0, "ab.", Finding{Unresolved: true}},
		{"two differ", two, 0, "ab", Finding{Unresolved: true}},
		{"two agree", two, 0, "aa", right('a', ids(1, 2))},
		{"one of two", two, 0, "a.", Finding{}},
		{"two agree, learners differ", learners, 0, "aabb", right('a', ids(1, 2), 3, 4)},
		{"two differ, learners agree with one", learners, 0, "abaa", Finding{Unresolved: true}},
		{"one voter, learners agree with it", learners, 0, "a.aa", Finding{}},
		{"voters are silent", learners, 0, "..ab", Finding{}},
		{"joint, a majority of both", joint, 0, "aab.", right('a', ids(1, 2), 3)},
		{"joint, a majority of one set", joint, 0, "a.ba", Finding{Unresolved: true}},
		{"another version is no difference", three, 0, "aaB", right('a', ids(1, 2))},
		{"two versions", three, 0, "aB.", Finding{}},
		{"two versions, two differ", three, 0, "abC", Finding{Unresolved: true}},
		{"trusted", two, 2, "ab", right('b', ids(2), 1)},
		{"trusted, against a majority", three, 2, "aba", right('b', ids(2), 1, 3)},
		{"trusted is silent", three, 2, "a.a", Finding{}},
		{"trusted is a learner", learners, 3, "aab.", right('b', ids(3), 1, 2)},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			if got := judge(tc.conf, tc.trusted, said(tc.reports)); !reflect.DeepEqual(got, tc.want) {
				t.Errorf("judge(%v, %q) = %+v, want %+v", tc.conf, tc.reports, got, tc.want)
			}
		})
	}
}

// A blamed member differs from an agreeing majority of the voters. No member of a majority is blamed.
func TestJudge_BlamesAMinorityAlone(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		conf := &pb.ConfState{}
		reports := map[ident.MemberID]Digest{}
		n := rapid.Uint64Range(1, 9).Draw(t, "members")
		for id := uint64(1); id <= n; id++ {
			if id == 1 || rapid.Bool().Draw(t, "voter") {
				conf.Voters = append(conf.Voters, id)
			} else {
				conf.Learners = append(conf.Learners, id)
			}
			if rapid.IntRange(0, 3).Draw(t, "silent") > 0 {
				reports[ident.MemberID(id)] = Digest{Version: rapid.Uint16Range(1, 2).Draw(t, "version"), Sum: [32]byte{rapid.ByteRange(0, 2).Draw(t, "sum")}}
			}
		}
		f := judge(conf, 0, reports)
		right, wrong := 0, 0
		for _, id := range conf.Voters {
			d, reported := reports[ident.MemberID(id)]
			if reported && f.Decided && d == f.Right {
				right++
			}
			if slices.Contains(f.Wrong, ident.MemberID(id)) {
				wrong++
			}
		}
		if f.Decided && right < membership.Majority(len(conf.Voters)) || !f.Decided && len(f.Wrong) > 0 || right > 0 && wrong >= right {
			t.Fatalf("judge(%v, %v) = %+v: %d voters are right", conf, reports, f, right)
		}
	})
}

func TestStandingOf(t *testing.T) {
	t.Parallel()
	conf := &pb.ConfState{Voters: []uint64{1, 2, 3}, Learners: []uint64{4}}
	// Each check: its index times ten, how old it is, what was reported.
	at := func(index uint64, age int) check { return check{index: index, conf: conf, age: age} }
	for _, tc := range []struct {
		name    string
		id      ident.MemberID
		checks  []check
		reports map[uint64]string
		want    Standing
	}{
		{"no check yet", 1, nil, nil, Standing{State: Unverified}},
		{"verified", 1, []check{at(9, 0)}, map[uint64]string{9: "aa.."}, Standing{State: Verified, Index: 9, Verified: 9}},
		{"the newest is on its way", 1, []check{at(9, 1), at(5, 9)}, map[uint64]string{9: "a...", 5: "aaa."}, Standing{State: Verified, Index: 5, Verified: 5}},
		{"the newest was not answered", 1, []check{at(9, 6), at(5, 9)}, map[uint64]string{9: "a...", 5: "aaa."}, Standing{State: Unverified, Index: 9, Verified: 5}},
		{"it did not report", 3, []check{at(9, 6), at(5, 9)}, map[uint64]string{9: "aa..", 5: "aaa."}, Standing{State: Unverified, Index: 9, Verified: 5}},
		{"divergent", 2, []check{at(9, 0), at(5, 9)}, map[uint64]string{9: "aba.", 5: "aaa."}, Standing{State: Divergent, Index: 9}},
		{"divergent learner", 4, []check{at(9, 0)}, map[uint64]string{9: "aaab"}, Standing{State: Divergent, Index: 9}},
		{"divergent before, right now", 2, []check{at(9, 0), at(5, 9)}, map[uint64]string{9: "aaa.", 5: "aba."}, Standing{State: Verified, Index: 9, Verified: 9}},
		{"divergent before, the newest is on its way", 2, []check{at(9, 0), at(5, 9)}, map[uint64]string{9: "", 5: "aba."}, Standing{State: Divergent, Index: 5}},
		{"unresolved", 1, []check{at(9, 0), at(5, 9)}, map[uint64]string{9: "ab..", 5: "aaa."}, Standing{State: Unresolved, Index: 9}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			got := standingOf(tc.id, tc.checks, func(index uint64) map[ident.MemberID]Digest { return said(tc.reports[index]) })
			got.Finding, got.Own = Finding{}, Digest{}
			if !reflect.DeepEqual(got, tc.want) {
				t.Errorf("standing of %s = %+v, want %+v", tc.id, got, tc.want)
			}
		})
	}
}
