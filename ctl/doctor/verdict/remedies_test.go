package verdict_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// The advice promises an election only if there can be one, and otherwise names what an operator has to do.
func TestNext_WithoutALeader(t *testing.T) {
	closed := func(cause, ends string) func(*api.Region) {
		return func(r *api.Region) { r.Quarantine = &api.Quarantine{Cause: cause, EndsWith: ends} }
	}
	failed, corrupt := closed("log_write", api.EndsWithReopen), closed("log_corrupt", api.EndsWithReseed)
	down := func(code string) func(*api.Region) {
		return func(r *api.Region) { r.Reachable, r.Error = false, &api.RowError{Code: code} }
	}
	const wait, recover, show = "tidalctl wait --for=leader --timeout 2m", "tidalctl recover plan --out plan.json", "tidalctl quarantine show"
	for name, c := range map[string]struct {
		voters        []func(*api.Region) // of three, those that cannot vote
		text, command string
	}{
		"one disk fails":           {[]func(*api.Region){failed}, "automatically", wait},
		"two disks fail":           {[]func(*api.Region){failed, failed}, "Repair the disk on b, c; no restart", show},
		"one fails, one is lost":   {[]func(*api.Region){failed, corrupt}, "Repair the disk on b;", show},
		"one is down, one is lost": {[]func(*api.Region){down("refused"), corrupt}, "Start tidald on b.", "tidalctl members restart b"},
		"two are lost":             {[]func(*api.Region){closed("amnesia", api.EndsWithReplacement), corrupt}, "missing or corrupt. Keep every disk", recover},
		"another peer key":         {[]func(*api.Region){down("unauthenticated"), down("unauthenticated")}, "peer key", "tidalctl why b"},
	} {
		s := scenes.Status([]string{"a", "b", "c"}, 0)
		s.Leader, s.Quorum.Up = nil, 3-len(c.voters)
		for i, change := range c.voters {
			change(&s.Regions[i+1])
		}
		scenes.Because(&s, api.HealthCritical, "no_leader", "", "")
		if got := verdict.OfStatus(s).Next; got.Command != c.command || !strings.Contains(got.Text, c.text) {
			t.Errorf("%s: %+v, want %q and %s", name, got, c.text, c.command)
		}
	}
}

func TestNext_Quarantine(t *testing.T) {
	for _, c := range []struct {
		members             []string
		ends, text, command string
	}{
		{[]string{"a", "b"}, api.EndsWithReopen, "no restart is needed", "tidalctl quarantine show a"},
		{[]string{"a", "b"}, api.EndsWithReseed, "is quarantined and is reseeding", "tidalctl quarantine show a"},
		{[]string{"a", "b"}, api.EndsWithManualReseed, "operator", "tidalctl reseed a"},
		{[]string{"a", "b"}, api.EndsWithReplacement, "cannot recover until you", "tidalctl quarantine show a"},
		{[]string{"a", "b"}, api.EndsWithUpgrade, "newer", "tidalctl version"},
		{[]string{"a"}, api.EndsWithReopen, "no restart is needed", "tidalctl quarantine show a"},
		{[]string{"a"}, api.EndsWithReseed, "manual recovery is needed", "tidalctl backup list STORE"},
	} {
		s := scenes.Status(c.members, 0)
		scenes.Row(&s, "a").Quarantine = &api.Quarantine{Cause: "state_error", Votes: true, EndsWith: c.ends}
		scenes.Because(&s, api.HealthDegraded, "member_quarantined", "a", "")
		if got := verdict.OfStatus(s).Next; got.Command != c.command || !strings.Contains(got.Text, c.text) {
			t.Errorf("%s among %v: %+v, want %q and %s", c.ends, c.members, got, c.text, c.command)
		}
	}
}

func TestNext_DoesNotSayThatAMemberReseedsWithoutALeader(t *testing.T) {
	s := scenes.Status([]string{"a", "b", "c"}, 0)
	s.Leader = nil
	s.Quorum.Up = 1
	scenes.Row(&s, "b").Quarantine = &api.Quarantine{Cause: "log_corrupt", EndsWith: api.EndsWithReseed}
	scenes.Because(&s, api.HealthCritical, "member_quarantined", "b", "")
	scenes.Because(&s, api.HealthCritical, "no_leader", "", "")

	if got := verdict.OfStatus(s).Next; strings.Contains(got.Text, "is reseeding") {
		t.Errorf("the advice is %q", got.Text)
	}
}

func TestNext_FitsTheTime(t *testing.T) {
	for look, want := range map[int]string{
		0: "tidalctl wait --for=healthy --timeout 2m", 11: "tidalctl wait --for=healthy --timeout 2m",
		12: "tidalctl members restart ap-south", 719: "tidalctl members restart ap-south",
		720: "tidalctl members remove ap-south",
	} {
		s := scenes.Status(scenes.Members(3), look)
		scenes.Lose(&s, "ap-south", "refused", 0)
		if got := verdict.OfStatus(s).Next.Command; got != want {
			t.Errorf("after %d s: %s, want %s", 5*look, got, want)
		}
	}
}

// Data of an earlier quarantine is the first thing that a full disk can do without.
func TestNext_FullDisk(t *testing.T) {
	s := scenes.Status(scenes.Members(3), 0)
	scenes.Because(&s, api.HealthDegraded, "disk_full", "us-west", "")
	if got := verdict.OfStatus(s).Next.Command; got != "tidalctl members show us-west" {
		t.Error(got)
	}
	scenes.Row(&s, "us-west").Kept = []api.Kept{{Name: "kept-1", Bytes: 3 << 30}}
	if got := verdict.OfStatus(s).Next; got.Command != "tidalctl quarantine clear us-west" || !strings.Contains(got.Text, "3.0 GiB") {
		t.Error(got)
	}
}

// Deleting data cures a full disk, and nothing else is asked for while the leader frees that space.
func TestNext_FullDiskAndDeletedData(t *testing.T) {
	s := scenes.Status(scenes.Members(3), 0)
	scenes.Because(&s, api.HealthDegraded, "disk_full", "us-west", "")
	scenes.Row(&s, "ap-south").Disk = &api.Disk{Freeing: true} // It is not the source of snapshots.
	if got := verdict.OfStatus(s).Next; got.Code != "no_room" || !strings.Contains(got.Text, "delete data") {
		t.Error(got)
	}

	scenes.Row(&s, *s.Leader).Disk = &api.Disk{Freeing: true}
	if got := verdict.OfStatus(s).Next; got.Code != "freeing_space" || got.Kind != verdict.Wait {
		t.Error(got)
	}
}

// A member that fails at TLS runs, so it is neither waited for nor given up, whether or not the others have a majority.
func TestNext_NamesTheCauseOfTLS(t *testing.T) {
	const cause = "x509: certificate signed by unknown authority"
	for _, names := range [][]string{{"b"}, {"b", "c"}} {
		s := scenes.Status([]string{"a", "b", "c"}, 0)
		for _, name := range names {
			scenes.Lose(&s, name, "tls", 0)
			scenes.Row(&s, name).Error.Detail = cause
		}
		if got := verdict.OfStatus(s).Next; got.Code != "tls_differs" || got.IfGone != "" || !strings.Contains(got.Text, "TLS with b fails: "+cause) {
			t.Errorf("%v: %+v", names, got)
		}
	}
}

// A member that has missed a new key or authority still reaches all others, so its own status shows no refusal in a row.
func TestNext_NamesTheMemberThatRefusesALink(t *testing.T) {
	for name, c := range map[string]struct {
		links         []api.Link // of c
		code, members string
	}{
		"b refuses the key of c":         {[]api.Link{{Peer: "a", Up: true}, {Peer: "b", Failure: "unauthenticated"}}, "wrong_key", "b"},
		"b refuses the certificate of c": {[]api.Link{{Peer: "a", Up: true}, {Peer: "b", Failure: "tls"}}, "wrong_key", "b"},
		"no member accepts c":            {[]api.Link{{Peer: "a", Failure: "tls"}, {Peer: "b", Failure: "tls"}}, "wrong_key", "a b c"},
		"b does not respond to c":        {[]api.Link{{Peer: "a", Up: true}, {Peer: "b", Failure: "timeout"}}, "cut_off", "c"},
	} {
		s := scenes.Status([]string{"a", "b", "c"}, 0)
		scenes.Row(&s, "c").Links = c.links
		scenes.Because(&s, api.HealthDegraded, api.ReasonLinkDown, "c", "")
		if got := verdict.OfStatus(s).Next; got.Code != c.code || strings.Join(got.Members, " ") != c.members {
			t.Errorf("%s: %+v, want %s of %s", name, got, c.code, c.members)
		}
	}
}

// A non-voter does not test new connections, so a refused key looks like a link that carries only Raft messages.
func TestNext_SuspectsThePeerKeyIfOnlyForwardingFails(t *testing.T) {
	for command, link := range map[string]api.BadLink{
		"tidalctl doctor":         {From: "c", To: "a", NoForwarding: true},
		"tidalctl members show a": {From: "c", To: "a", Down: true},
	} {
		s := scenes.Status([]string{"a", "b", "c"}, 0)
		scenes.Row(&s, "c").Role = api.RoleNonVoter
		s.BadLinks = []api.BadLink{link}
		s.Blamed = []string{"a", "c"}
		scenes.Because(&s, api.HealthDegraded, api.ReasonLinkDown, "c", "")

		if got := verdict.OfStatus(s).Next; got.Code != "cut_off" || got.Command != command {
			t.Errorf("%+v: got %+v, want cut_off with %q", link, got, command)
		}
	}
}

// Two members that refuse each other cannot tell which of them has the wrong key.
func TestNext_NamesBothEndsOfARefusalBetweenAVoterAndANonVoter(t *testing.T) {
	s := scenes.Status([]string{"a", "b"}, 0)
	s.Quorum = api.Quorum{Voters: 1, Up: 1, Needed: 1}
	scenes.Row(&s, "a").Links = []api.Link{{Peer: "b", Failure: "unauthenticated"}}
	nonVoter := scenes.Row(&s, "b")
	nonVoter.Role = api.RoleNonVoter
	nonVoter.Reachable = false
	nonVoter.Error = &api.RowError{Code: api.RowUnauthenticated}
	scenes.Because(&s, api.HealthDegraded, api.ReasonUnreachable, "b", "")

	if got := verdict.OfStatus(s).Next; got.Code != "wrong_key" || len(got.Members) != 2 {
		t.Errorf("%+v, want wrong_key of a and b", got)
	}
}

// The leader rebuilds such a shard elsewhere once its holder is removed.
func TestNext_OffersNoResetOfAShardThatTheLogHas(t *testing.T) {
	for inLog, want := range map[bool]string{false: "tidalctl shards reset 1", true: "tidalctl members remove b --override=last_copy"} {
		s := scenes.Status([]string{"a", "b", "c"}, 20)
		scenes.Lose(&s, "b", "refused", 0)
		scenes.Because(&s, api.HealthCritical, api.ReasonNoCopy, "", "")
		s.Shards = []api.Shard{{Shard: 1, InLog: inLog, Copies: []api.ShardCopy{{Member: "b", State: api.CopyUnreachable}}}}
		if got := verdict.OfStatus(s).Next; got.IfGone != want {
			t.Errorf("in the log: %t: %+v, want %s", inLog, got, want)
		}
	}
}

func TestNext_KeepsAFullStopInsideItsAction(t *testing.T) {
	s := scenes.Status([]string{"a", "b", "c"}, 0)
	scenes.Lose(&s, "b", "tls", 0)
	scenes.Row(&s, "b").Error.Detail = "Acme Inc. is not trusted"
	const want = "TLS with b fails: Acme Inc. is not trusted. Rotate certificates, or correct settings"
	if got := verdict.OfStatus(s).Next; got.Action != want || got.Text != want+". Details:" {
		t.Errorf("%+v", got)
	}
}

func TestNext_AfterARecoveryIgnoresEarlierRemovals(t *testing.T) {
	recovered := time.Date(2027, 1, 8, 12, 0, 0, 0, time.UTC)
	tombstones := []api.Tombstone{
		{Name: "b", RemovedAt: recovered},
		{Name: "c", RemovedAt: recovered},
		{Name: "d", RemovedAt: recovered.Add(-17 * time.Minute)},
	}

	for _, c := range []struct{ voters, want []string }{
		{voters: []string{"a"}, want: []string{"b", "c"}},
		{voters: []string{"a", "b"}, want: []string{"c"}},
	} {
		s := scenes.Status(c.voters, 0)
		s.Tombstones = tombstones

		next := verdict.OfStatus(s).Next
		if next.Code != "given_up" || !slices.Equal(next.Members, c.want) {
			t.Errorf("with the voters %v, the advice is %+v, want given_up for %v", c.voters, next, c.want)
		}
	}
}
