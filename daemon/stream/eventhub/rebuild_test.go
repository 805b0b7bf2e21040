package eventhub_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

func nextQuery(p eventhub.Page) eventhub.PageQuery {
	q := eventhub.PageQuery{Limit: 1}
	q.Epoch, q.Snapshot, q.Cursor = p.Position()
	return q
}

// A member that has not begun a generation serves the same bytes as the one that has, while clusters change, come and go.
func TestPage_OnAnotherMember(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		r, first := rand.New(rand.NewPCG(seed, 0)), newLone()
		change := func(n int) {
			for range n {
				cluster := fmt.Sprint("c", r.IntN(12))
				if r.IntN(4) == 0 {
					first.state.Apply(command.EventForget{HubForget: entity.HubForget{Cluster: cluster}}, first.now.UnixMilli())
					continue
				}
				first.publish(t, fmt.Sprintf(`{"cluster":"%s","kind":"k%d","health":"ok"}`, cluster, r.Int()))
			}
		}
		change(20)
		want, err := first.Page(eventhub.PageQuery{Limit: 1})
		for err == nil && !want.Complete() {
			change(r.IntN(5))
			q, other := nextQuery(want), newLone()
			other.state = first.state
			want, err = first.Page(q)
			if got, err := other.Page(q); err != nil || !bytes.Equal(got.JSON(), want.JSON()) {
				t.Fatalf("seed %d: %s, %v, want %s", seed, got.JSON(), err, want.JSON())
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestPage_OnAMemberThatCannotServeIt(t *testing.T) {
	t.Parallel()
	first := newLone()
	lagging := newLone(func(o *eventhub.Options) {
		state := first.state.Clone()
		o.State = func() (eventhub.State, error) { return state, nil }
		o.Wait = func(context.Context, uint64) error { state = first.state; return nil }
	})
	first.publish(t, `{"cluster":"a","kind":"k","health":"ok"}{"cluster":"b","kind":"k","health":"ok"}`)
	p, err := first.Page(eventhub.PageQuery{Limit: 1})
	if err != nil {
		t.Fatal(err)
	}
	q := nextQuery(p)
	if _, err := lagging.Page(q); problemOf(err).Code != api.CodeIndexTimeout {
		t.Errorf("a member that lags: %v", err)
	}
	if p, err := lagging.AwaitPage(t.Context(), q); err != nil || p.Rows() != 1 || !p.Complete() {
		t.Errorf("a member that catches up: %s, %v", p.JSON(), err)
	}
	first.publish(t, `{"cluster":"b","kind":"later","health":"ok"}`)
	first.state.Apply(command.EventTrim{HubTrim: entity.HubTrim{History: 3}}, first.now.UnixMilli())
	other := newLone()
	other.state = first.state
	if _, err := other.Page(q); problemOf(err).Code != api.CodeRestart {
		t.Errorf("a member without the earlier row: %v", err)
	}
}
