package data

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// viewer is a member without copies, among others with some.
type viewer struct{ Member }

func (viewer) Status() member.Status { return member.Status{Name: "viewer"} }

func (viewer) Roster() membership.Roster {
	return membership.Roster{Members: []membership.Member{{ID: 1, Name: "a", GRPCAddr: "a"}, {ID: 2, Name: "b", GRPCAddr: "b"}}}
}

// noCopies are the copies of a member that has none, and has no reports of others.
type noCopies struct{ Copies }

func (noCopies) Holders(shard.Placement, int) []copies.Holder { return nil }

// holder responds to a read after a while, or refuses it.
type holder struct {
	after   time.Duration
	refuses bool
}

// holders are members by address.
type holders map[string]holder

func (h holders) Do(ctx context.Context, addr string, r *proxy.Request) (*proxy.Response, error) {
	x := h[addr]
	select {
	case <-time.After(x.after):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if x.refuses {
		return nil, errors.New("refused")
	}
	var q ShardQuery
	if err := json.Unmarshal(r.Body, &q); err != nil {
		return nil, err
	}
	var parts []ShardPart
	for _, top := range q.Tops {
		parts = append(parts, ShardPart{Shard: top.Shard, Applied: uint64(addr[0]), Feed: &query.Ranking{}})
	}
	b, err := json.Marshal(parts)
	return &proxy.Response{Status: http.StatusOK, Body: b}, err
}

func counted(t *testing.T, c prometheus.Counter) int {
	t.Helper()
	var m dto.Metric
	if err := c.Write(&m); err != nil {
		t.Fatal(err)
	}
	return int(m.GetCounter().GetValue())
}

// Another copy is asked after a refusal, or after a quarter of the time. The first response counts, and what comes after three
// quarters is missing.
func TestGather_AsksAnotherCopy(t *testing.T) {
	const ms = time.Millisecond
	for _, tc := range []struct {
		name  string
		a, b  holder
		from  byte // whose response counts; 0: none
		after time.Duration
	}{
		{"the first one responds", holder{after: 10 * ms}, holder{}, 'a', 10 * ms},
		{"the first one refuses", holder{after: 10 * ms, refuses: true}, holder{after: 10 * ms}, 'b', 20 * ms},
		{"the first one is slow", holder{after: time.Hour}, holder{after: 10 * ms}, 'b', 260 * ms},
		{"the first one is faster in the end", holder{after: 300 * ms}, holder{after: 100 * ms}, 'a', 300 * ms},
		{"both refuse", holder{refuses: true}, holder{after: 10 * ms, refuses: true}, 0, 10 * ms},
		{"both are too slow", holder{after: 800 * ms}, holder{after: 700 * ms}, 0, 750 * ms},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &Shards{ShardOptions: ShardOptions{Copies: noCopies{}, Remote: holders{"a": tc.a, "b": tc.b}}}
				s.data = &Data{Shards: s, metrics: newMetrics(nil, nil), opts: Options{Member: viewer{}}, name: "viewer"}
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				start := time.Now()
				got, _ := s.gather(ctx, shard.New(1, []ident.MemberID{1, 2}, 2), ShardQuery{Feed: &query.FeedRequest{}, Tops: []ShardTop{{Shard: 1}}}, nil)
				part, ok := got[1]
				if took := time.Since(start); ok != (tc.from != 0) || part.Applied != uint64(tc.from) || took != tc.after {
					t.Errorf("after %s there is a response: %t, of %c; want %c after %s", took, ok, part.Applied, tc.from, tc.after)
				}
				m := s.data.metrics
				read, missing, retries := counted(t, m.shardsRead), counted(t, m.shardsMissing), counted(t, m.shardRetries)
				if firstInTime := tc.after == tc.a.after && tc.after < 250*ms; read != len(got) || missing != 1-len(got) || (retries == 0) != firstInTime {
					t.Errorf("the metrics have %d shards read, %d missing and %d retries", read, missing, retries)
				}
			})
		})
	}
}

// A response that is needed for one shard does not replace what another member has returned of another shard.
func TestGather_DiscardsALateResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Shards{ShardOptions: ShardOptions{Copies: noCopies{}, Remote: holders{"a": {after: 400 * time.Millisecond}, "b": {}}}}
		s.data = &Data{Shards: s, metrics: newMetrics(nil, nil), opts: Options{Member: viewer{}}, name: "viewer"}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		p := shard.New(2, []ident.MemberID{1, 2}, 2)
		p.Shards[1].Members = []ident.MemberID{1}
		got, _ := s.gather(ctx, p, ShardQuery{Feed: &query.FeedRequest{}, Tops: []ShardTop{{Shard: 1}, {Shard: 2}}}, nil)
		if got[1].Applied != 'b' || got[2].Applied != 'a' {
			t.Errorf("the shards are those of %c and %c, want b and a", got[1].Applied, got[2].Applied)
		}
	})
}
