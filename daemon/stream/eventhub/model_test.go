package eventhub_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
	"github.com/tidaldb/tidal/daemon/stream/eventhub/eventstest"
	"github.com/tidaldb/tidal/testenv"
)

// world is a hub with three members, each of which has applied a part of one log, and clients that mirror it and ask any
// member at any time. One seed is one random interleaving.
type world struct {
	r       *rand.Rand
	now     time.Time
	life    int
	number  int // of events: each has a text of its own
	log     []command.Record
	top     *eventstest.Memory // with the whole log
	members []*replica
	clients []*mirror
	// states are those that the hub has had, in order, each as text.
	states []string
	err    error

	restarts, removals int // that something was tested
}

type replica struct {
	*eventhub.Hub
	state *eventstest.Memory
	taken int // of the log
}

type mirror struct {
	*client.EventMirror
	w    *world
	seen int // the first of world.states that it may show
	at   int // the member that responds
}

func newWorld(seed uint64) *world {
	w := &world{r: rand.New(rand.NewPCG(seed, 1)), now: time.UnixMilli(1_760_000_000_000), life: 1, top: eventstest.New(1)}
	for range 3 {
		m := &replica{state: eventstest.New(1)}
		m.Hub = eventhub.New(eventhub.Options{State: func() (eventhub.State, error) { return m.state, nil }, Now: func() time.Time { return w.now }})
		w.members = append(w.members, m)
	}
	for range 2 {
		c := &mirror{w: w}
		c.EventMirror = client.NewEventMirror(c, client.MirrorOptions{Limit: 1 + w.r.IntN(4), Changed: c.changed})
		w.clients = append(w.clients, c)
	}
	w.states = []string{""}
	return w
}

func (w *world) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf(format, args...)
	}
}

// text writes a state as a client sees it.
func text(rows []api.ClusterEvent) (s string) {
	for _, e := range rows {
		s += e.Cluster + e.Text + " "
	}
	return s
}

func (w *world) note() {
	var rows []api.ClusterEvent
	for _, c := range slices.Sorted(maps.Keys(w.top.Clusters)) {
		if r := w.top.Clusters[c]; r.Exists() {
			rows = append(rows, api.ClusterEvent{Cluster: c, Text: r.Text})
		}
	}
	w.states = append(w.states, text(rows))
}

func (w *world) propose(r command.Record) {
	w.log = append(w.log, r)
	w.top.Apply(r, w.now.UnixMilli())
	w.note()
}

func (w *world) step() {
	w.now = w.now.Add(time.Duration(w.r.IntN(3)) * time.Second)
	cluster := string(rune('a' + w.r.IntN(9)))
	switch n := w.r.IntN(100); {
	case n < 25:
		w.number++
		e := entity.HubEvent{Seq: uint64(w.number), Event: entity.Event{Cluster: cluster, Health: entity.HealthOK, Kind: "k", Text: strconv.Itoa(w.number)}}
		if w.r.IntN(5) == 0 { // from a source that assigns ids, and shows some of them late
			e.Seq, e.ID = 0, max(1, w.top.Head.High+3-min(w.top.Head.High, uint64(w.r.IntN(6))))
		}
		w.propose(command.Event{HubEvent: e})
	case n < 31:
		w.propose(command.EventForget{HubForget: entity.HubForget{Cluster: cluster}})
	case n < 34: // old removals are forgotten
		for _, c := range slices.Sorted(maps.Keys(w.top.Clusters)) {
			if r := w.top.Clusters[c]; r.Removed && w.r.IntN(2) == 0 {
				w.removals++
				w.propose(command.EventForget{HubForget: entity.HubForget{Cluster: c, Tombstone: true}})
			}
		}
	case n < 36:
		w.propose(command.EventTrim{HubTrim: entity.HubTrim{History: w.top.Head.Revision - min(w.top.Head.Revision, uint64(w.r.IntN(8)))}})
	case n < 37:
		w.propose(command.EventTrim{HubTrim: entity.HubTrim{Settled: w.top.Head.High}})
	case n < 38 && w.r.IntN(8) == 0:
		w.restore()
	case n < 60:
		w.catchUp(w.members[w.r.IntN(3)], w.r.IntN(4))
	default:
		w.clients[w.r.IntN(2)].step()
	}
}

// restore brings the hub back to an older state: its log has another history then.
func (w *world) restore() {
	w.life++
	w.log = w.log[:w.r.IntN(len(w.log)+1)]
	w.top = eventstest.New(w.life)
	for _, r := range w.log {
		w.top.Apply(r, w.now.UnixMilli())
	}
	for _, m := range w.members {
		m.state, m.taken = eventstest.New(w.life), 0
		w.catchUp(m, len(w.log))
	}
	w.note()
}

func (w *world) catchUp(m *replica, n int) {
	for ; n > 0 && m.taken < len(w.log); n-- {
		m.state.Apply(w.log[m.taken], w.now.UnixMilli())
		m.taken++
	}
}

func (c *mirror) step() {
	if _, err := c.Step(context.Background()); err != nil {
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != api.CodeIndexTimeout {
			c.w.fail("a client: %v", err)
		}
	}
}

// changed checks that what the client shows is a state that the hub had, and no older one than before.
func (c *mirror) changed() {
	shown := text(c.All())
	i := slices.Index(c.w.states[c.seen:], shown)
	if i < 0 {
		c.w.fail("a client shows %q, which the hub has not been in since %q", shown, c.w.states[c.seen])
		return
	}
	c.seen += i
}

// EventsPage implements client.EventSource.
func (c *mirror) EventsPage(_ context.Context, q client.EventsQuery) (api.EventsPage, error) {
	return c.received(c.member().Page(eventhub.PageQuery{Epoch: q.Epoch, Snapshot: q.Snapshot, Cursor: q.Cursor, Limit: q.Limit}))
}

// EventChanges implements client.EventSource.
func (c *mirror) EventChanges(_ context.Context, after string, limit int) (api.EventsPage, error) {
	return c.received(c.member().Changes(after, limit))
}

// member returns the member that responds: mostly the one that did before.
func (c *mirror) member() *replica {
	if c.w.r.IntN(8) == 0 {
		c.at = c.w.r.IntN(3)
	}
	return c.w.members[c.at]
}

// received is what a client gets of a response.
func (c *mirror) received(p eventhub.Page, err error) (out api.EventsPage, _ error) {
	if refused, ok := errors.AsType[api.ClientError](err); ok {
		if refused.Problem().Code == api.CodeRestart {
			c.w.restarts++
		}
		return out, &client.ProblemError{Problem: refused.Problem()}
	}
	if err == nil {
		err = json.Unmarshal(p.JSON(), &out)
	}
	return out, err
}

// quiet ends a seed: every member and every client catches up.
func (w *world) quiet() {
	for _, m := range w.members {
		w.catchUp(m, len(w.log))
	}
	for i, c := range w.clients {
		for range 300 {
			c.step()
		}
		if got, want := text(c.All()), w.states[len(w.states)-1]; got != want {
			w.fail("in the end client %d shows %q, the hub has %q", i, got, want)
		}
	}
}

// Whatever clients, members and the hub do, in whatever order: a client shows only states that the hub had, never an older
// one after a newer one, and in the end the present one. TIDAL_SEEDS is the number of interleavings.
func TestMirror_ShowsStatesOfTheHub(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	seeds, err := strconv.Atoi(os.Getenv("TIDAL_SEEDS"))
	if err != nil {
		seeds = 400
	}
	restarts, removals := 0, 0
	for seed := range seeds {
		w := newWorld(uint64(seed))
		for i := range 60 + seed%240 {
			if w.step(); w.err != nil {
				t.Fatalf("seed %d, step %d: %v", seed, i, w.err)
			}
		}
		if w.quiet(); w.err != nil {
			t.Fatalf("seed %d, at the end: %v", seed, w.err)
		}
		restarts, removals = restarts+w.restarts, removals+w.removals
	}
	if restarts == 0 || removals == 0 {
		t.Errorf("%d restarts of clients and %d forgotten removals in %d seeds: nothing was tested", restarts, removals, seeds)
	}
}
