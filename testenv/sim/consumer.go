package sim

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

// consumers follow the change feed as applications do: each reads from any member, loses its connection at any line,
// and continues elsewhere. What each receives is exactly what the reference has, in order.
type consumers struct {
	c   *cluster
	rng *rand.Rand // its own, so that consumers do not change what else happens in a seed
	all []*consumer

	gateway gateway
	sources map[*member]*changefeed.Source // where they read

	history change.History
	changes []seenChange // of the reference, in log order
}

// seenChange is one change of the feed.
type seenChange struct {
	at   change.Position
	hash uint64 // of the whole line
	item string
	// erasure reports the deletion of a user, which the subscriptions for all items get.
	erasure bool
}

// consumer is one of them.
type consumer struct {
	after change.Position
	next  int // the number in consumers.changes of what comes after it
}

func newConsumers(c *cluster) consumers {
	f := consumers{c: c, rng: rand.New(rand.NewPCG(c.number, 1))}
	for range 1 + f.rng.IntN(3) {
		f.all = append(f.all, &consumer{})
	}
	c.after(c.plan.election(), func() { c.consumers.think() })
	return f
}

// take adds the changes of an entry that the reference has just applied.
func (f *consumers) take(e *pb.Entry) error {
	f.history = change.HistoryOf(f.c.oracle.cluster, ident.History{})
	view := f.c.oracle.store.NewView()
	defer view.Close()
	record, ok, err := view.Get(entity.AppendVoidKey(nil, e.GetIndex()))
	var void entity.Void
	if err == nil && ok {
		void, err = entity.DecodeVoid(record)
	}
	if err != nil {
		return err
	}
	changes, err := change.Append(nil, change.Entry{Entry: e, Void: void}, change.Position{History: f.history}, change.Filter{})
	for _, x := range changes {
		at, h, bad := noteOf(x.Change)
		err = errors.Join(err, bad)
		f.changes = append(f.changes, seenChange{at, h, x.Item, x.Kind == api.KindDeleteUser})
	}
	return err
}

// noteOf returns the position and the hash of a line.
func noteOf(x api.Change) (change.Position, uint64, error) {
	b, err := json.Marshal(x)
	at, bad := change.ParsePosition(x.ID)
	return at, foldBytes(fnvOffset, b), errors.Join(err, bad)
}

// think has one consumer read from one member.
func (f *consumers) think() {
	c := f.c
	c.after(c.plan.opEvery/2+time.Duration(f.rng.Int64N(int64(c.plan.opEvery))), f.think)
	m := c.members[f.rng.IntN(len(c.members))]
	if f.canRead(m) {
		f.read(f.all[f.rng.IntN(len(f.all))], m, 1+f.rng.IntN(20))
	}
	f.gateway.f = f
	f.gateway.turn()
}

// canRead reports whether clients can read from m what the reference has.
func (f *consumers) canRead(m *member) bool {
	return m.serving() && m.bereft == nil && f.c.now >= m.pausedUntil && !m.divergent && len(f.c.oracle.chosen) > 1
}

// source returns where feeds read on m. It outlives the replicas of m, as in a real member.
func (f *consumers) source(m *member) *changefeed.Source {
	if f.sources[m] == nil {
		if f.sources == nil {
			f.sources = map[*member]*changefeed.Source{}
		}
		f.sources[m] = &changefeed.Source{
			Replica: func() (changefeed.Replica, error) { return m.replica, nil },
			Cluster: func() ident.ClusterID { return f.c.oracle.cluster },
		}
	}
	return f.sources[m]
}

// read has x read up to limit changes from m.
func (f *consumers) read(x *consumer, m *member, limit int) {
	c := f.c
	if x.after == (change.Position{}) {
		x.after = change.Position{History: f.history, Index: c.oracle.first, Record: change.Whole}
		f.refuseFormer(m)
	}
	here, cancel := context.WithCancel(context.Background())
	cancel() // a member that is behind is not waited for
	r, err := f.source(m).Open(here, changefeed.Query{After: x.after.String(), Limit: limit})
	var lines []*change.Line
	for err == nil {
		if lines, err = r.Next(here); err == nil && !f.receive(x, m, lines) {
			err = io.EOF
		}
	}
	compacted, lost := errors.AsType[*changefeed.CompactedError](err)
	switch {
	case errors.Is(err, io.EOF):
	case errors.Is(err, context.Canceled) && x.after.Index > m.applied.Index:
		c.sometimes("feed read ahead of a member")
	case lost && x.after.Next() <= compacted.Oldest.Index:
		c.sometimes("feed position compacted")
		if f.rng.IntN(4) == 0 { // it reads the data again, and continues with what there is
			x.after = compacted.Oldest
			x.next = f.after(x.after)
		}
	case m.damaged || m.trouble != nil:
	default:
		c.violated("the feed of member %d after %s: %w", m.id, x.after, err)
	}
}

// receive takes lines that m has sent to x: all, or the first of them if it returns false, because the connection broke.
func (f *consumers) receive(x *consumer, m *member, lines []*change.Line) (whole bool) {
	cut := len(lines)
	if f.rng.IntN(4) == 0 {
		cut = f.rng.IntN(len(lines) + 1)
		f.c.sometimes("feed cut off")
	}
	for _, line := range lines[:cut] {
		at, h, err := noteOf(line.Change)
		switch {
		case err != nil || at.Compare(x.after) < 0:
			f.c.violated("the feed of member %d has %s after %s: %v", m.id, line.ID, x.after, err)
		case line.Kind == api.KindResolved:
			if want := f.after(at); x.next != want {
				f.c.violated("the feed of member %d is resolved at %s after %d changes, there are %d", m.id, at, x.next, want)
			}
		case x.next >= len(f.changes) || f.changes[x.next] != seenChange{at, h, line.Item, line.Kind == api.KindDeleteUser}:
			f.c.violated("the feed of member %d has change %s after %s, want change %d of %d, %+v", m.id, line.ID, x.after, x.next, len(f.changes), f.changes[min(x.next, len(f.changes)-1)])
		default:
			x.next++
			f.c.sometimes("feed followed")
		}
		x.after = at
	}
	return cut == len(lines)
}

// after returns how many changes there are up to a position.
func (f *consumers) after(p change.Position) int {
	n := len(f.changes)
	for n > 0 && f.changes[n-1].at.Compare(p) > 0 {
		n--
	}
	return n
}

// finish: at the end, every member can bring every consumer up to date, but for what its log no longer has.
func (f *consumers) finish(core []*member) {
	for _, m := range core {
		for _, x := range f.all {
			y := *x
			for y.after.Next() >= m.replica.FirstIndex() && y.next < len(f.changes) && f.c.err == nil {
				f.read(&y, m, 1000)
			}
		}
	}
	f.gateway.f = f
	f.gateway.finish(core)
}
