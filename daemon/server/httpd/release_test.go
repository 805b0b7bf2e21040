package httpd_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
)

// neverCommits is a write that waits until its context ends.
func neverCommits(ctx context.Context) error {
	<-ctx.Done()
	return &command.UnknownOutcomeError{Cause: context.Cause(ctx)}
}

func TestRefusal_ClosesTheConnectionIfAnotherMemberMayAccept(t *testing.T) {
	t.Parallel()
	const short = 20 * time.Millisecond
	write := func(n *node, header ...string) got { return n.do("POST", "/items", `{"id":"i"}`, header...) }

	for _, tc := range []struct {
		name    string
		options options
		request func(leader, follower *node) got
		code    api.Code
		closes  bool
	}{
		{"no leader is known", options{leaderWait: short}, func(_, follower *node) got {
			follower.member.Lead(3, 0)
			return write(follower)
		}, api.CodeNoLeader, true},
		{"the member is not ready", options{}, func(_, follower *node) got {
			follower.member.Uninitialized()
			return follower.get("/feed")
		}, api.CodeNotReady, true},
		{"the member is behind", options{quorum: short}, func(_, follower *node) got {
			return follower.get("/feed?min_index=99")
		}, api.CodeIndexTimeout, true},
		{"the member cannot commit", options{quorum: short}, func(leader, _ *node) got {
			leader.member.BeforeWrite(neverCommits)
			return write(leader)
		}, api.CodeOutcomeUnknown, true},
		{"the leader cannot commit for any member", options{quorum: short}, func(leader, follower *node) got {
			leader.member.BeforeWrite(neverCommits)
			return write(follower)
		}, api.CodeOutcomeUnknown, false},
		{"the client's deadline is short", options{}, func(leader, _ *node) got {
			leader.member.BeforeWrite(neverCommits)
			return write(leader, api.HeaderTimeout, "20")
		}, api.CodeOutcomeUnknown, false},
		{"the member is overloaded", options{}, func(leader, _ *node) got {
			leader.member.BeforeBegin(func() error { return &command.OverloadedError{Queue: "proposals"} })
			return write(leader)
		}, api.CodeOverloaded, false},
		{"the request is wrong", options{}, func(leader, _ *node) got {
			return leader.get("/feed?limit=none")
		}, api.CodeBadRequest, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			nodes := start(t, tc.options, "a", "b")

			g := tc.request(nodes[0], nodes[1])
			if code := decode[api.Problem](t, g).Code; code != tc.code || g.closes != tc.closes {
				t.Errorf("the code is %s and the connection closes: %t; want %s and %t", code, g.closes, tc.code, tc.closes)
			}
		})
	}
}

func TestMemberThatDoesNotServe_ClosesTheConnectionsOfClients(t *testing.T) {
	t.Parallel()
	var serves atomic.Bool
	n := start(t, options{serves: serves.Load}, "a", "b")[0]

	if g := n.get("/feed"); g.status != http.StatusOK || !g.closes {
		t.Errorf("a client gets %d and its connection closes: %t; want 200 and true", g.status, g.closes)
	}

	serves.Store(true)
	if g := n.get("/feed"); g.closes {
		t.Error("the connection closes although the member serves again")
	}
}
