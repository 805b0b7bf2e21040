package httpd_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
)

const incarnation = "0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a"

// admits has node lead and take a candidate as member 4.
func admits(n *node, asked chan<- membership.Candidate) {
	n.member.OnMembership(opstest.Membership{Join: func(_ context.Context, c membership.Candidate) (reconfig.Admission, error) {
		asked <- c
		r := n.member.Roster()
		r.Version, r.NextID = 2, 5
		r.Members = append(r.Members, membership.Member{ID: 4, Name: c.Name, Incarnation: c.Incarnation, GRPCAddr: c.GRPCAddr, HTTPAddr: c.HTTPAddr, Role: membership.RoleLearner})
		leader, _ := r.Member(1)
		return reconfig.Admission{ID: 4, Cluster: n.member.Genesis.ClusterID(), Role: membership.RoleLearner, Term: 2, Index: 9, Roster: r, Leader: leader}, nil
	}})
}

// A join that is asked of any member is carried out by the leader, also for a seed that shows the peer
// key in the place of an API key.
func TestJoin_ThroughAnyMember(t *testing.T) {
	t.Parallel()
	key := []byte("peer-key")
	nodes := start(t, options{peerKey: key, keys: map[string]auth.Principal{"api": {Name: "on-call", Roles: []auth.Role{auth.Operate}}}}, "a", "b", "c")
	asked := make(chan membership.Candidate, 1)
	admits(nodes[0], asked)
	body := `{"name":"d","incarnation":"` + incarnation + `","grpc_addr":"d:1","http_addr":"d:2","capabilities":"1","rejoin":true}`
	wantProblem(t, nodes[2].do("POST", "/cluster/join", body), api.CodeUnauthorized)
	wantProblem(t, nodes[2].do("POST", "/cluster/join", body, api.HeaderPeerKey, "wrong"), api.CodeUnauthorized)
	g := nodes[2].do("POST", "/cluster/join", body, "Authorization", "Bearer api")
	j := decode[api.Joined](t, g)
	if g.status != 200 || j.ID != "4" || j.Role != "learner" || j.Term != 2 || j.Index != 9 || j.Leader.Name != "a" || len(j.Roster.Members) != 4 || g.header.Get(api.HeaderIndex) != "9" {
		t.Errorf("join = %d %s", g.status, g.body)
	}
	want := membership.Candidate{Name: "d", GRPCAddr: "d:1", HTTPAddr: "d:2", Capabilities: 1, Rejoin: true}
	if want.Incarnation, _ = ident.ParseIncarnation(incarnation); <-asked != want {
		t.Errorf("the leader was not asked for %+v", want)
	}

	joiner := newProxy("d", auth.NewPeerKeys(string(key)), nil)
	defer joiner.Close()
	client := bootstrap.NewRemote(joiner)
	for _, seed := range []string{"http://" + nodes[1].addr, nodes[1].addr} {
		in, err := client.Join(t.Context(), seed, want)
		if got := <-asked; err != nil || got != want {
			t.Errorf("Join(%s) asked for %+v, %v", seed, got, err)
		}
		if in.ID != 4 || in.Cluster != nodes[0].member.Genesis.ClusterID() || in.Term != 2 || in.Leader.ID != 1 || in.Leader.GRPCAddr != nodes[0].member.Genesis.Members[0].GRPCAddr || len(in.Roster.Members) != 4 {
			t.Errorf("Join(%s) = %+v", seed, in)
		}
	}
	if l, err := client.Locate(t.Context(), "http://"+nodes[1].addr); err != nil || l.GRPCAddr != nodes[0].member.Genesis.Members[1].GRPCAddr || !slices.Contains(l.Members, nodes[0].addr) || slices.Contains(l.Members, nodes[1].addr) {
		t.Errorf("Locate = %+v, %v", l, err)
	}
	nodes[1].member.Uninitialized()
	if l, err := client.Locate(t.Context(), "http://"+nodes[1].addr); l.GRPCAddr != "" || err != nil {
		t.Errorf("Locate of a member without a cluster = %+v, %v", l, err)
	}
}

func TestReseed_AtAnEmptyMemberDoesNotDenyThatAnotherExists(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{}, "a", "b", "c")
	nodes[0].member.Uninitialized()

	wantProblem(t, nodes[0].do("POST", "/cluster/reseed", `{"region":"b"}`), api.CodeNotReady)
	wantProblem(t, nodes[0].do("POST", "/cluster/reconcile", `{"region":"b"}`), api.CodeNotReady)
	wantProblem(t, nodes[0].do("GET", api.PathRelay+"b/cluster/status", ""), api.CodeNotReady)
	wantProblem(t, nodes[0].do("POST", "/cluster/reseed", `{"region":"nobody"}`), api.CodeNotFound)
}

// A seed that is of no use says what it is.
func TestClient_JoinSaysWhatASeedIs(t *testing.T) {
	t.Parallel()
	n := start(t, options{leaderWait: time.Millisecond}, "a")[0]
	n.member.Lead(3, 0)
	page := httptest.NewServer(http.NotFoundHandler())
	defer page.Close()
	var odd membership.Member
	serveAs(t, &odd, func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.LocalStatus{ID: "x", GRPCAddr: odd.GRPCAddr, Capabilities: ident.Supported.Names()})
	})
	var old membership.Member
	serveAs(t, &old, func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.LocalStatus{Name: "b", Version: "0.1.0", GRPCAddr: old.GRPCAddr, Capabilities: ident.CapBase.Names()})
	})
	joiner := newProxy("d", nil, nil)
	defer joiner.Close()
	client := bootstrap.NewRemote(joiner)
	for seed, want := range map[string]string{
		"http://" + n.addr:       "no_leader: no leader is known in term 3",
		page.URL:                 "HTTP 404 from something that is not a member",
		"http://" + odd.HTTPAddr: `member id "x"`,
		"http://" + old.HTTPAddr: "b runs 0.1.0, and only 0.8.0 or later",
		"https://" + n.addr:      "no TLS configured",
		"http://127.0.0.1:1":     "no process is listening there",
	} {
		if _, err := client.Join(t.Context(), seed, membership.Candidate{Name: "d"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Join(%s) = %v, want %q", seed, err, want)
		}
	}
}

// A joining member is only refused as removed if it was removed itself, not if another member of its name was.
func TestClient_JoinReportsARemovalOfThisMember(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	joiner := newProxy("d", nil, nil)
	defer joiner.Close()
	client := bootstrap.NewRemote(joiner)
	for _, kept := range []bool{true, false} {
		n.member.OnMembership(opstest.Membership{Join: func(context.Context, membership.Candidate) (reconfig.Admission, error) {
			return reconfig.Admission{}, &membership.RemovedError{Name: "d", ID: 2, Kept: kept}
		}})
		_, err := client.Join(t.Context(), "http://"+n.addr, membership.Candidate{Name: "d", Incarnation: ident.Incarnation{1}})
		if e, ok := errors.AsType[*membership.RemovedError](err); ok != kept || ok && !e.Kept {
			t.Errorf("removal kept %t: %v", kept, err)
		}
	}
}

func TestMembers_VerbsRunOnTheLeader(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{}, "a", "b", "c")
	gone := membership.Member{ID: 2, Name: "b"}
	rest := membership.Check{Code: membership.GateRest, Detail: "c does not answer", Measured: 1, Threshold: 0, Unit: "voters", Overridable: true}
	asked := make(chan reconfig.RemoveOptions, 4)
	nodes[0].member.OnMembership(opstest.Membership{
		Remove: func(name string, o reconfig.RemoveOptions) (reconfig.Change, error) {
			asked <- o
			c := reconfig.Change{Member: gone, Checks: []membership.Check{rest}}
			if !o.DryRun && !slices.Contains(o.Override, rest.Code) {
				return c, &membership.UnsafeError{Verb: "remove", Name: name, Failed: rest, Checks: c.Checks}
			}
			if !o.DryRun {
				c.Index, c.Settled = 7, true
			}
			return c, nil
		},
		Promote: func(name string, _ reconfig.Plan) (reconfig.Change, error) {
			return reconfig.Change{}, &membership.UnknownMemberError{Name: name}
		},
	})
	for i := range nodes {
		p := wantProblem(t, nodes[i].do("POST", "/cluster/members/remove", `{"name":"b"}`), api.CodeUnsafeRemoval)
		if p.Measured == nil || *p.Measured != 1 || *p.Threshold != 0 || p.Unit != "voters" || len(p.Checks) != 1 || !p.Checks[0].Overridable || p.Try != "tidalctl why b" {
			t.Errorf("problem %+v", p)
		}
		<-asked
	}
	g := nodes[1].do("POST", "/cluster/members/remove", `{"name":"b","dry_run":true}`)
	if c := decode[api.MemberChanged](t, g); g.status != 200 || c.OK || !c.DryRun || c.ID != "2" || c.Index != 0 {
		t.Errorf("dry run = %d %s", g.status, g.body)
	}
	<-asked
	g = nodes[1].do("POST", "/cluster/members/remove", `{"name":"b","override":["rest_reachable"],"operation_id":"op-1"}`)
	if c := decode[api.MemberChanged](t, g); g.status != 200 || !c.OK || c.Index != 7 || !c.Settled || c.Op != "op-1" || c.Verb != "remove" {
		t.Errorf("overridden = %d %s", g.status, g.body)
	}
	if <-asked; !slices.Equal((<-asked).Override, []string{rest.Code}) {
		t.Error("the override did not arrive")
	}
	op := decode[api.Operation](t, nodes[0].get("/cluster/ops/op-1"))
	if op.State != api.OperationDone || op.Verb != "members remove" {
		t.Errorf("operation %+v", op)
	}
	if p := wantProblem(t, nodes[1].do("POST", "/cluster/members/remove", `{"name":"b","override":["sun"]}`), api.CodeBadRequest); p.Field != "override" {
		t.Errorf("problem %+v", p)
	}
	wantProblem(t, nodes[2].do("POST", "/cluster/members/promote", `{"name":"x"}`), api.CodeNotFound)
	wantProblem(t, nodes[2].forwarded("POST", "/cluster/members/promote", `{"name":"b"}`), api.CodeNotLeader)
	for body, field := range map[string]string{`{}`: "name", `{"name":"b","timeout_ms":1}`: "timeout_ms", `{"name":"b","force":true}`: "force"} {
		if p := wantProblem(t, nodes[0].do("POST", "/cluster/members/replace", body), api.CodeBadRequest); p.Field != field {
			t.Errorf("%s: field %q, want %q", body, p.Field, field)
		}
	}
}

func TestMembers_Demote(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{}, "a", "b", "c")
	rest := membership.Check{Code: membership.GateRest, Detail: "c does not answer", Overridable: true}
	nodes[0].member.OnMembership(opstest.Membership{Demote: func(name string, o reconfig.DemoteOptions) (reconfig.Change, error) {
		c := reconfig.Change{Member: membership.Member{ID: 2, Name: name}, Checks: []membership.Check{rest}}
		switch {
		case o.DryRun:
		case !slices.Contains(o.Override, rest.Code):
			return c, &membership.UnsafeError{Verb: "demote", Name: name, Failed: rest, Checks: c.Checks}
		case o.HoldShards:
			c.Index = 7
		}
		return c, nil
	}})
	const path = "/cluster/members/demote"
	wantProblem(t, nodes[1].do("POST", path, `{"name":"b"}`), api.CodeUnsafeDemotion)
	g := nodes[1].do("POST", path, `{"name":"b","override":["rest_reachable"],"hold_shards":true,"operation_id":"op-1"}`)
	if c := decode[api.MemberChanged](t, g); !c.OK || c.Index != 7 || c.Verb != "demote" {
		t.Errorf("overridden = %d %s", g.status, g.body)
	}
	if g := nodes[1].do("POST", path, `{"name":"b","override":["rest_reachable"],"operation_id":"op-1"}`); g.status == 200 {
		t.Errorf("another request with the same id = %d %s", g.status, g.body)
	}
	for path, body := range map[string]string{
		"/cluster/members/promote": `{"name":"b","hold_shards":true}`,
		"/cluster/seeds":           `{"seeds":["http://127.0.0.1:1"],"hold_shards":true}`,
	} {
		if p := wantProblem(t, nodes[0].do("POST", path, body), api.CodeBadRequest); p.Field != "hold_shards" {
			t.Errorf("%s: field %q", path, p.Field)
		}
	}
}

// If the leader is removed, it transfers its leadership, and the request continues at the new leader.
func TestMembers_RemoveFollowsTheLeader(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{}, "a", "b")
	done := opstest.Membership{Remove: func(string, reconfig.RemoveOptions) (reconfig.Change, error) {
		return reconfig.Change{Index: 8, Settled: true, Member: membership.Member{ID: 1, Name: "a"}}, nil
	}}
	nodes[0].member.OnMembership(opstest.Membership{Remove: func(string, reconfig.RemoveOptions) (reconfig.Change, error) {
		for _, n := range nodes {
			n.member.OnMembership(done)
			n.member.Lead(3, 2)
		}
		return reconfig.Change{}, &command.NotLeaderError{Term: 3, Leader: 2}
	}})
	for _, n := range nodes {
		g := n.do("POST", "/cluster/members/remove", `{"name":"a","operation_id":"op-9"}`)
		if c := decode[api.MemberChanged](t, g); g.status != 200 || c.Index != 8 || g.header.Get(api.HeaderMember) != "b" {
			t.Errorf("remove a = %d %s", g.status, g.body)
		}
	}
}

// Every refusal of the membership has its code, and its numbers.
func TestMembership_Problems(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	body := `{"name":"d","incarnation":"` + incarnation + `","grpc_addr":"d:1","http_addr":"d:2"}`
	for _, tc := range []struct {
		err  error
		code api.Code
	}{
		{&membership.CandidateError{Field: "grpc_addr", Detail: "is empty"}, api.CodeBadRequest},
		{&membership.NameTakenError{Name: "d", ID: 2, LastContact: time.Second, Grace: 10 * time.Second}, api.CodeNameTaken},
		{&membership.RemovedError{Name: "d", ID: 2}, api.CodeRemoved},
		{&membership.ReplaceManualError{Name: "d", ID: 2}, api.CodeReplaceManual},
		{&membership.ReplaceFlappingError{Name: "d", Times: 3, Limit: 3, Within: time.Hour}, api.CodeReplaceFlapping},
		{&membership.CapabilityMissingError{Members: []string{"d"}}, api.CodeCapabilityMissing},
		{&membership.ChangeInProgressError{Waits: "waits"}, api.CodeChangeInProgress},
		{errors.New("?"), api.CodeInternal},
	} {
		n.member.OnMembership(opstest.Membership{Join: func(context.Context, membership.Candidate) (reconfig.Admission, error) {
			return reconfig.Admission{}, tc.err
		}})
		p := wantProblem(t, n.do("POST", "/cluster/join", body), tc.code)
		if p.Retryable && tc.code != api.CodeReplaceFlapping && p.RetryAfterMS == 0 {
			t.Errorf("%s: no retry_after_ms", tc.code)
		}
		if (tc.code == api.CodeNameTaken || tc.code == api.CodeReplaceFlapping) && (p.Measured == nil || p.Threshold == nil) {
			t.Errorf("%s: no numbers", tc.code)
		}
	}
	for body, field := range map[string]string{
		`{"name":"d","incarnation":"zz"}`:                                        "incarnation",
		`{"name":"d","incarnation":"` + incarnation + `","capabilities":"many"}`: "capabilities",
		`{"name":"d","id":7}`:                                                    "id",
	} {
		if p := wantProblem(t, n.do("POST", "/cluster/join", body), api.CodeBadRequest); p.Field != field {
			t.Errorf("%s: field %q, want %q", body, p.Field, field)
		}
	}
}

func TestSeeds_TellAMemberWhomToAsk(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	received := make(chan []string, 1)
	n.member.OnMembership(opstest.Membership{Invited: func(seeds []string, rejoin bool) bool {
		received <- seeds
		return rejoin
	}})
	g := n.do("POST", "/cluster/seeds", `{"seeds":["http://b:1/","https://c:2"],"rejoin":true}`)
	if s := decode[api.Seeded](t, g); g.status != 200 || !s.Accepted || s.Name != "a" {
		t.Errorf("seeds = %d %s", g.status, g.body)
	}
	if got := <-received; len(got) != 2 || got[0] != "http://b:1" {
		t.Errorf("seeds %v", got)
	}
	for body, field := range map[string]string{`{}`: "seeds", `{"seeds":["b:1"]}`: "seeds[0]"} {
		if p := wantProblem(t, n.do("POST", "/cluster/seeds", body), api.CodeBadRequest); p.Field != field {
			t.Errorf("%s: field %q, want %q", body, p.Field, field)
		}
	}
}

// Any member can be asked why: it collects what the member in question and the leader know.
func TestWhy_GathersFromMemberAndLeader(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{}, "a", "b", "c")
	gate := membership.Check{Code: membership.GatePresent, OK: true, Detail: "3 of 3", Measured: 3, Threshold: 2, Unit: "voters"}
	nodes[0].member.OnMembership(opstest.Membership{Remove: func(string, reconfig.RemoveOptions) (reconfig.Change, error) {
		return reconfig.Change{Checks: []membership.Check{gate}}, nil
	}})
	for _, n := range nodes {
		g := n.get("/cluster/why/c")
		w := decode[api.Why](t, g)
		var asked []string
		for _, q := range w.Questions {
			asked = append(asked, fmt.Sprint(q.Question, " ", q.OK))
		}
		if g.status != 200 || w.ID != "3" || w.Role != "voter" || !w.Reachable || w.Leader == nil || *w.Leader != "a" ||
			strings.Join(asked, ", ") != "ready true, voter true, leader true, remove true" {
			t.Errorf("why c, asked of %s = %d %s", n.member.Status().Name, g.status, g.body)
		}
	}
	// A voter whose replica is closed does not vote, whatever the roster says.
	nodes[0].member.Adjust(func(s *replica.Status) {
		s.Progress = slices.Clone(s.Progress)
		for i := range s.Progress {
			s.Progress[i].Active = s.Progress[i].ID != 3
		}
	})
	for _, q := range decode[api.Why](t, nodes[0].get("/cluster/why/c")).Questions {
		if q.Question == api.WhyVoter && (q.OK || len(q.Checks) != 1) {
			t.Errorf("c does not respond to the leader, and why says %+v", q)
		}
	}
	nodes[0].member.Adjust(nil)
	// A member that is cut off knows no leader; those on the other side do.
	nodes[1].member.Lead(2, 0)
	w := decode[api.Why](t, nodes[1].get("/cluster/why/b"))
	if len(w.Questions) != 4 || len(w.Unknown) != 0 || w.Leader == nil || *w.Leader != "a" || w.Term != 2 {
		t.Errorf("why b, asked of b, which knows no leader = %+v", w)
	}
	for _, n := range nodes {
		n.member.Lead(3, 0)
	}
	w = decode[api.Why](t, nodes[1].get("/cluster/why/c"))
	if len(w.Questions) != 1 || len(w.Unknown) != 3 || w.Leader != nil {
		t.Errorf("why c without a leader = %+v", w)
	}
	if p := wantProblem(t, nodes[1].get("/cluster/why/x"), api.CodeNotFound); p.Try != "tidalctl members list" {
		t.Errorf("of a member that there is not: try %q", p.Try)
	}
	nodes[1].member.OnMembership(opstest.Membership{Tombstones: []membership.Tombstone{{ID: 4, Name: "x", Notified: true}}})
	if w := decode[api.Why](t, nodes[1].get("/cluster/why/x")); w.Role != "removed" || w.ID != "4" || len(w.Questions) != 1 {
		t.Errorf("why a removed member = %+v", w)
	}
}
