package sim

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

// gateway follows single items over one connection, as a gateway with many clients does. When the connection breaks, it
// continues on any member. Each subscription receives exactly what the reference has of its item.
//
// What it receives depends on the time that the test takes: how often a connection says that it is resolved. So nothing
// is drawn because of it.
type gateway struct {
	f       *consumers
	items   []*followed
	conn    *changefeed.Gateway // nil: none
	m       *member             // at the other end
	replica changefeed.Replica  // of m when the connection was opened
	lines   []api.Change        // received, and not checked yet
}

// followed is one subscription.
type followed struct {
	consumer
	item       string
	subscribed bool
	covered    bool // by the resolved lines of the connection
}

// turn lets the gateway receive what there is.
func (g *gateway) turn() {
	f := g.f
	next, breaks := f.c.members[f.rng.IntN(len(f.c.members))], f.rng.IntN(8) == 0
	pick := f.rng.Uint64()
	if len(f.changes) == 0 {
		return
	}
	if x := f.changes[pick%uint64(len(f.changes))]; len(g.items) < 4 && x.item != "" && g.find(x.item) == nil {
		g.items = append(g.items, &followed{item: x.item, consumer: consumer{after: change.Position{History: f.history, Index: f.c.oracle.first, Record: change.Whole}}})
	}
	if g.conn != nil && (breaks || !f.canRead(g.m) || changefeed.Replica(g.m.replica) != g.replica) {
		g.close()
	}
	if g.conn == nil && f.canRead(next) {
		g.open(next)
	}
	g.receive()
}

func (g *gateway) find(item string) *followed {
	for _, x := range g.items {
		if x.item == item {
			return x
		}
	}
	return nil
}

func (g *gateway) open(m *member) {
	conn, err := g.f.source(m).Gateway(context.Background(), changefeed.Query{Feed: api.DefaultFeed}, func(b []byte) error {
		for line := range strings.Lines(string(b)) {
			var x api.Change
			if err := json.Unmarshal([]byte(line), &x); err != nil {
				return err
			}
			g.lines = append(g.lines, x)
		}
		return nil
	})
	if err != nil {
		g.failed(m, err)
		return
	}
	g.conn, g.m, g.replica = conn, m, m.replica
}

func (g *gateway) close() {
	if g.conn != nil {
		g.conn.Close()
	}
	g.conn, g.lines = nil, nil
	for _, x := range g.items {
		x.subscribed, x.covered = false, false
	}
}

// failed judges an error of a member.
func (g *gateway) failed(m *member, err error) {
	if _, lost := errors.AsType[*changefeed.CompactedError](err); !lost && !m.damaged && m.trouble == nil {
		g.f.c.violated("the subscriptions on member %d: %w", m.id, err)
	}
}

// receive subscribes to what is not, and checks all that comes until nothing does.
func (g *gateway) receive() {
	here, cancel := context.WithCancel(context.Background())
	cancel() // for more than there is
	for g.conn != nil {
		for _, x := range g.items {
			if x.subscribed {
				continue
			}
			if x.subscribed = true; g.conn.Subscribe(api.Subscription{Sub: x.item, Item: x.item, After: x.after.String()}) != nil {
				g.f.c.violated("member %d refuses to subscribe to %q after %s", g.m.id, x.item, x.after)
			}
		}
		err := g.conn.Next(here)
		for _, line := range g.lines {
			g.take(line)
		}
		g.lines = nil
		if errors.Is(err, context.Canceled) {
			if slices.ContainsFunc(g.items, func(x *followed) bool { return !x.subscribed }) {
				continue // it ended, and begins again
			}
			return
		}
		if err != nil {
			g.failed(g.m, err)
			g.close()
		}
	}
}

// take checks one line.
func (g *gateway) take(line api.Change) {
	f := g.f
	x := g.find(line.Sub)
	line.Sub = ""
	at, h, err := noteOf(line)
	switch {
	case err != nil:
		f.c.violated("member %d sends %+v: %w", g.m.id, line, err)
	case line.Kind == api.KindResolved:
		for _, y := range g.items {
			if y == x || x == nil && y.covered {
				if n := f.nextOf(y); n < len(f.changes) && f.changes[n].at.Compare(at) <= 0 {
					f.c.violated("member %d says that subscription %q has everything up to %s, without change %s", g.m.id, y.item, at, f.changes[n].at)
				}
			}
		}
		if x != nil {
			x.covered, x.after = true, at
			f.c.sometimes("subscription caught up")
		}
	case line.Kind == api.KindEnd && line.Problem.Code == api.CodeCompacted:
		f.c.sometimes("subscription position compacted")
		if x.after, err = change.ParsePosition(line.Problem.Floor); err != nil {
			f.c.violated("member %d ends a subscription: %w", g.m.id, err)
		}
		x.next, x.subscribed, x.covered = f.after(x.after), false, false
	case line.Kind == api.KindEnd && line.Problem.Code == api.CodeIndexTimeout:
		x.subscribed = false // the member is behind
	default:
		n := f.nextOf(x)
		if n == len(f.changes) || f.changes[n].at != at || f.changes[n].hash != h {
			f.c.violated("member %d sends %s to subscription %q after %s, want change %d of %d", g.m.id, line.ID, x.item, x.after, n, len(f.changes))
			return
		}
		x.after, x.next = at, n+1
		f.c.sometimes("subscription followed")
	}
}

// nextOf returns the number of the next change of x.
func (f *consumers) nextOf(x *followed) int {
	n := x.next
	for n < len(f.changes) && f.changes[n].item != x.item && !f.changes[n].erasure {
		n++
	}
	return n
}

// finish: every member can bring every subscription up to date, but for what its log no longer has.
func (g *gateway) finish(core []*member) {
	for _, m := range core {
		g.close()
		if g.open(m); g.conn == nil {
			continue
		}
		g.receive()
		for _, x := range g.items {
			if !x.covered && x.after.Index <= m.applied.Index {
				g.f.c.violated("subscription %q does not catch up on member %d", x.item, m.id)
			}
		}
	}
	g.close()
}
