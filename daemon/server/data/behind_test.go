package data

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

const (
	// newest is the index that the reading member has applied.
	newest = 100
	// catchUpWait is how long a fake copy waits for ShardQuery.Hope.
	catchUpWait = 150 * time.Millisecond
)

// fakeCopy is a copy that stays at an index, and the state of its member.
type fakeCopy struct {
	applied  uint64
	progress api.MemberProgress
	late     bool // its report is old
	cold     bool // its caches are not warm
	down     bool // requests fail
	refuses  bool // it finds the request wrong
}

// twoCopies are the copies of one shard on the members a and b of viewer.
type twoCopies struct {
	Copies
	of [2]fakeCopy

	mu    sync.Mutex
	asked string // the names of the members, in order
}

func (c *twoCopies) Holders(shard.Placement, int) []copies.Holder {
	return []copies.Holder{
		{Member: 1, Late: c.of[0].late, CopyReport: peer.CopyReport{Cold: c.of[0].cold}},
		{Member: 2, Late: c.of[1].late, CopyReport: peer.CopyReport{Cold: c.of[1].cold}},
	}
}

func (c *twoCopies) Do(ctx context.Context, addr string, r *proxy.Request) (*proxy.Response, error) {
	c.mu.Lock()
	c.asked += addr
	c.mu.Unlock()

	var q ShardQuery
	if err := json.Unmarshal(r.Body, &q); err != nil {
		return nil, err
	}

	held := c.of[addr[0]-'a']
	switch {
	case held.down:
		return nil, errors.New("connection refused")
	case held.applied < q.Least:
		<-ctx.Done()
		return nil, ctx.Err()
	case held.applied < q.Hope:
		<-time.After(catchUpWait)
	}

	part := ShardPart{Shard: 1, Applied: held.applied, Feed: &query.Ranking{}}
	if held.refuses {
		part.Refused = api.NewProblem(api.CodeBadRequest, "the attribute is not declared")
	}
	body, err := json.Marshal([]ShardPart{part})
	return &proxy.Response{Status: http.StatusOK, Body: body}, err
}

// shards returns the shards of the member called name.
func (c *twoCopies) shards(name string) (*Shards, shard.Placement) {
	progress := func(id ident.MemberID) api.MemberProgress { return c.of[id-1].progress }
	s := &Shards{ShardOptions: ShardOptions{Deadline: time.Second, Copies: c, Remote: c, Progress: progress}}
	s.data = &Data{Shards: s, metrics: newMetrics(nil, nil), opts: Options{Member: viewer{}}, name: name}

	p := shard.New(1, []ident.MemberID{1, 2}, 2)
	p.Shards[0].Members = []ident.MemberID{1, 2}
	return s, p
}

func TestScatter_UsesACurrentCopyOrSaysThatItIsBehind(t *testing.T) {
	stuck := api.MemberProgress{Condition: api.ConditionStuck, Stage: api.StageSync}
	current := fakeCopy{applied: newest}

	for _, tc := range []struct {
		name    string
		a, b    fakeCopy
		asked   string // in two rounds
		applied uint64
		took    time.Duration
	}{
		{"both are current", current, current, "aa", newest, 0},
		{"the first is one entry behind", fakeCopy{applied: newest - 1}, current, "abb", newest, catchUpWait},
		{"the first is known to be stuck", fakeCopy{applied: 90, progress: stuck}, current, "bb", newest, 0},
		{"the first refuses by an old schema", fakeCopy{applied: 90, refuses: true}, current, "abb", newest, catchUpWait},
		{"both are behind, the first less", fakeCopy{applied: 95}, fakeCopy{applied: 90}, "aba", 95, 2 * catchUpWait},
		{"both are behind, the second less", fakeCopy{applied: 90}, fakeCopy{applied: 95}, "abb", 95, 2 * catchUpWait},
		{"the first is behind and the second is down", fakeCopy{applied: 90}, fakeCopy{down: true}, "aba", 90, catchUpWait},
		{"the first is behind and the second is silent", fakeCopy{applied: 90}, fakeCopy{late: true}, "aa", 90, catchUpWait},
		{"only a stuck member responds", fakeCopy{applied: 90, progress: stuck}, fakeCopy{down: true}, "baa", 90, catchUpWait},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				held := &twoCopies{of: [2]fakeCopy{tc.a, tc.b}}
				s, p := held.shards("viewer")
				start := time.Now()

				x := s.over(t.Context(), p, ShardQuery{Hope: newest})
				x.partial = true
				for range 2 {
					x.ask(ShardQuery{Feed: &query.FeedRequest{}}, x.all(1))
				}
				if took := time.Since(start); held.asked != tc.asked || took != tc.took {
					t.Errorf("the read asked %q in %s, want %q in %s", held.asked, took, tc.asked, tc.took)
				}

				ref := Reflected{Reflects: api.Reflects{AppliedIndex: newest, LagEvents: new(uint64(0))}}
				if missing, err := x.end(&ref); len(missing) > 0 || err != nil {
					t.Fatalf("end() = %v, %v", missing, err)
				}
				lag := newest - tc.applied
				if ref.AppliedIndex != tc.applied || *ref.LagEvents != lag || ref.stale != (lag > 0) {
					t.Errorf("the result reflects index %d with a lag of %d, stale: %t; want index %d", ref.AppliedIndex, *ref.LagEvents, ref.stale, tc.applied)
				}
			})
		})
	}
}

func TestItem_IsNotFoundOnlyInACurrentCopy(t *testing.T) {
	for second, wantNotFound := range map[uint64]bool{newest: true, newest - 1: false} {
		synctest.Test(t, func(t *testing.T) {
			s, p := (&twoCopies{of: [2]fakeCopy{{applied: 90}, {applied: second}}}).shards("viewer")
			parts := partSet{shards: s.over(t.Context(), p, ShardQuery{Hope: newest})}

			_, err := parts.item("i")
			_, notFound := errors.AsType[*query.NoItemError](err)
			if unavailable := len(parts.shards.missing) > 0; notFound != wantNotFound || unavailable == wantNotFound {
				t.Errorf("with a copy at index %d, the error is %v and the shard is unavailable: %t", second, err, unavailable)
			}
		})
	}
}

func TestHolders_AreOrderedByTheirProgress(t *testing.T) {
	in := func(condition, stage string) fakeCopy {
		return fakeCopy{progress: api.MemberProgress{Condition: condition, Stage: stage}}
	}

	for _, tc := range []struct {
		name        string
		other, self fakeCopy
		selfFirst   bool
	}{
		{"both are well", fakeCopy{}, fakeCopy{}, true},
		{"this member is cold", fakeCopy{}, fakeCopy{cold: true}, false},
		{"both are cold", fakeCopy{cold: true}, fakeCopy{cold: true}, true},
		{"this member is cold, the other slow", in(api.ConditionSlow, api.StageSync), fakeCopy{cold: true}, true},
		{"this member is slow", fakeCopy{}, in(api.ConditionSlow, api.StageSync), false},
		{"this member is stuck, the other slow", in(api.ConditionSlow, api.StageSync), in(api.ConditionStuck, api.StageApply), false},
		{"this member only cannot forward", fakeCopy{}, in(api.ConditionStuck, api.StageForward), true},
		{"this member is cut off", fakeCopy{late: true}, in(api.ConditionStuck, api.StageReplicate), true},
	} {
		s, p := (&twoCopies{of: [2]fakeCopy{tc.other, tc.self}}).shards("b")
		order := s.holders(p, 1, 0)
		if at := slices.IndexFunc(order, func(c candidate) bool { return c.Name == "b" }); (at == 0) != tc.selfFirst {
			t.Errorf("%s: this member is at place %d, want it first: %t", tc.name, at, tc.selfFirst)
		}
	}
}
