package mysql

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
	"github.com/tidaldb/tidal/daemon/stream/eventhub/eventstest"
	"github.com/tidaldb/tidal/testenv"
)

// world is a control plane that writes to MySQL, and a hub that copies it. Between any two queries, transactions begin and
// end. One seed is one random interleaving.
type world struct {
	r    *rand.Rand
	now  time.Time
	time int // counts what happens
	// calm: each id can be seen when the next one is assigned, no cluster is removed, and MySQL is neither restored nor away.
	// So the hub expects every event that is late.
	calm bool

	next   uint64
	number int // of events: each has a text of its own
	open   []*txn
	data   data
	backup data
	absent map[string]int // when a cluster did not exist last
	away   bool
	idle   bool // the control plane does nothing

	hub     *eventstest.Memory
	changed map[string]int // when the row of a cluster changed last
	opts    Options
	metrics *metrics
	reader  *reader
	watcher watcher
	err     error

	late, restored, removed int // that something was tested
}

type stored struct {
	cluster string
	text    int
}

// data is what is committed.
type data struct {
	clusters map[string]bool
	events   map[uint64]stored
	labels   map[string]int // how often those of a cluster have changed
}

func (d data) clone() data {
	return data{maps.Clone(d.clusters), maps.Clone(d.events), maps.Clone(d.labels)}
}

func (d data) labelsOf(cluster string) []byte {
	return fmt.Appendf(nil, `{"version":"%d"}`, d.labels[cluster])
}

type txn struct {
	events   map[uint64]stored
	inserted bool // a dirty read sees the events
	adds     []string
	removes  []string
}

func newWorld(seed uint64) *world {
	w := &world{
		r: rand.New(rand.NewPCG(seed, 2)), now: time.UnixMilli(1_760_000_000_000), calm: seed%2 == 0, next: 1,
		data: data{map[string]bool{}, map[uint64]stored{}, map[string]int{}}, absent: map[string]int{},
		hub: eventstest.New(1), changed: map[string]int{}, metrics: newMetrics(nil, 0),
	}
	w.backup = w.data.clone()
	w.opts = Options{Poll: time.Second, Scan: 30 * time.Second, Hub: eventhub.Options{
		State: func() (eventhub.State, error) { return w.hub, nil },
		Write: w.write, Now: func() time.Time { return w.now }, Logger: slog.New(slog.DiscardHandler),
	}}
	w.reader = newReader(w, &w.opts, w.metrics)
	return w
}

func (w *world) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf("after %d events: %s", w.time, fmt.Sprintf(format, args...))
	}
}

// write applies a write of the reader.
func (w *world) write(_ context.Context, write []byte) ([]command.Refusal, error) {
	w.busy()
	before := maps.Clone(w.hub.Clusters)
	refused, err := w.hub.Write(write, w.now)
	w.time++
	for c, row := range w.hub.Clusters {
		if row.Revision == before[c].Revision {
			continue
		}
		if row.Removed {
			if w.removed++; !w.data.clusters[c] {
				w.absent[c] = w.time
			}
			if w.absent[c] < w.changed[c] {
				w.fail("the hub removes %s, which has existed since the hub received its event", c)
			}
		}
		w.changed[c] = w.time
	}
	return refused, err
}

// busy lets the control plane do something.
func (w *world) busy() {
	for n := w.r.IntN(4); n > 0 && !w.idle; n-- {
		w.control()
	}
}

// control is one step of the control plane.
func (w *world) control() {
	w.time++
	name := func() string { return string(rune('a' + w.r.IntN(9))) }
	switch n := w.r.IntN(100); {
	case n < 40:
		t := &txn{events: map[uint64]stored{}, inserted: w.calm || w.r.IntN(10) > 0}
		for range 1 + w.r.IntN(2) {
			c := name()
			w.number++
			t.events[w.next] = stored{c, w.number}
			t.adds = append(t.adds, c)
			w.next++
		}
		if !w.calm && w.r.IntN(5) == 0 {
			t.removes = append(t.removes, name())
		}
		w.open = append(w.open, t)
	case n < 90 && len(w.open) > 0:
		i := w.r.IntN(len(w.open)) // in any order
		t := w.open[i]
		if !t.inserted {
			t.inserted = true
			return
		}
		w.open = slices.Delete(w.open, i, i+1)
		if w.r.IntN(6) > 0 {
			w.commit(t)
		}
	case n < 95: // old events are deleted, but never the latest one of a cluster
		latest := w.data.latest()
		for id, e := range w.data.events {
			if latest[e.cluster] != id && w.data.clusters[e.cluster] {
				delete(w.data.events, id)
			}
		}
	case n < 96 && !w.calm && w.r.IntN(4) == 0:
		w.backup = w.data.clone()
	case n < 97 && !w.calm && w.r.IntN(8) == 0: // MySQL is restored, and assigns ids again
		w.restored++
		for c := 'a'; c <= 'i'; c++ {
			if !w.data.clusters[string(c)] || !w.backup.clusters[string(c)] {
				w.absent[string(c)] = w.time
			}
		}
		w.data, w.open, w.next = w.backup.clone(), nil, 1
		for id := range w.data.events {
			w.next = max(w.next, id+1)
		}
	case n < 98 && !w.calm:
		w.away = w.r.IntN(3) == 0
	case n == 99 && !w.calm: // programs that read events by id must read the latest one of the cluster again
		w.data.labels[name()]++
	}
}

func (w *world) commit(t *txn) {
	for _, c := range t.adds {
		if !w.data.clusters[c] {
			w.absent[c], w.data.clusters[c] = w.time, true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(t.events)) {
		w.data.events[id] = t.events[id]
	}
	for _, c := range t.removes {
		delete(w.data.clusters, c)
	}
}

// latest returns the id of the latest event of each cluster that exists.
func (d data) latest() map[string]uint64 {
	all := map[string]uint64{}
	for id, e := range d.events {
		if d.clusters[e.cluster] && id > all[e.cluster] {
			all[e.cluster] = id
		}
	}
	return all
}

// query is what happens before MySQL answers.
func (w *world) query() error {
	if w.busy(); w.away {
		return errors.New("connection refused")
	}
	return nil
}

func (s span) contains(id uint64) bool { return id >= s.from && id <= s.to }

func inSpans(spans []span, id uint64) bool {
	return slices.ContainsFunc(spans, func(s span) bool { return s.contains(id) })
}

// world implements tables.

func (w *world) highest(context.Context) (id uint64, err error) {
	err = w.query()
	for have := range w.data.events {
		id = max(id, have)
	}
	return id, err
}

func (w *world) inserted(_ context.Context, spans []span) (ids []uint64, err error) {
	err = w.query()
	all := maps.Clone(w.data.events)
	for _, t := range w.open {
		if t.inserted {
			maps.Copy(all, t.events)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if inSpans(spans, id) {
			ids = append(ids, id)
		}
	}
	return ids, err
}

func (w *world) committed(_ context.Context, spans []span, visit func(latest)) error {
	if err := w.query(); err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(w.data.events)) {
		if inSpans(spans, id) {
			visit(latest{cluster: w.data.events[id].cluster, id: id})
		}
	}
	return nil
}

func (w *world) events(_ context.Context, ids []uint64) ([]event, error) {
	return w.data.find(ids), w.query()
}

func (w *world) page(_ context.Context, after string, _ int) ([]latest, error) {
	err := w.query()
	return w.some(w.data.after(after)), err
}

// some returns a part of a list from its beginning; at least one, if there is any.
func (w *world) some(all []latest) []latest {
	if len(all) == 0 {
		return nil
	}
	return all[:1+w.r.IntN(len(all))]
}

func (w *world) snapshot(context.Context) (tables, func(), error) {
	err := w.query()
	return &snapshot{w, w.data.clone()}, func() {}, err
}

// snapshot is the data at one moment.
type snapshot struct {
	*world
	data data
}

func (s *snapshot) events(_ context.Context, ids []uint64) ([]event, error) {
	return s.data.find(ids), s.query()
}

func (s *snapshot) page(_ context.Context, after string, _ int) ([]latest, error) {
	return s.some(s.data.after(after)), s.query()
}

func (d data) find(ids []uint64) (all []event) {
	for _, id := range ids {
		if e, ok := d.events[id]; ok && d.clusters[e.cluster] {
			all = append(all, event{id: id, cluster: e.cluster, kind: "k", at: 1, payload: fmt.Appendf(nil, `{"health":"ok","text":"%d"}`, e.text), labels: d.labelsOf(e.cluster)})
		}
	}
	return all
}

// after returns the clusters after a name.
func (d data) after(name string) (all []latest) {
	ids := d.latest()
	for _, c := range slices.Sorted(maps.Keys(d.clusters)) {
		if c > name {
			all = append(all, latest{c, ids[c], d.labelsOf(c)})
		}
	}
	return all
}

// watcher reads the hub's rows by event id, from rewind_lower_bound on, as programs do that also read MySQL.
type watcher struct {
	epoch eventhub.Epoch
	bound uint64
	rows  map[string]string
}

func (w *world) watch() {
	if w.hub.Head.Settled == 0 {
		return
	}
	now := map[string]string{}
	for c, row := range w.hub.Clusters {
		if row.Exists() {
			now[c] = fmt.Sprint(row.ID, " ", row.Text)
		}
	}
	v := &w.watcher
	if v.epoch != w.hub.Epoch() {
		*v = watcher{w.hub.Epoch(), w.hub.Head.Settled, now}
		return
	}
	for c, text := range now {
		if w.hub.Clusters[c].ID >= v.bound {
			v.rows[c] = text
		}
		if v.rows[c] != text {
			w.fail("a program that reads the events from id %d on has %q of %s, which is %q", v.bound, v.rows[c], c, text)
		}
	}
	v.bound = w.hub.Head.Settled
}

// step does one random thing.
func (w *world) step() {
	switch n := w.r.IntN(100); {
	case n < 30:
		w.control()
	case n < 32: // another member is elected
		w.reader.abort()
		w.reader = newReader(w, &w.opts, w.metrics)
	case n < 40:
		w.now = w.now.Add(time.Duration(w.r.IntN(20)) * time.Second)
	default:
		if wait, err := w.reader.step(context.Background()); err == nil {
			w.now = w.now.Add(wait)
		}
	}
	w.watch()
}

// quiet ends a seed: every transaction commits, and the hub compares everything once.
func (w *world) quiet() {
	for _, t := range w.open {
		w.commit(t)
	}
	w.open, w.away, w.idle = nil, false, true
	for range 2 { // the scan in progress, and one that begins now
		w.reader.scanAt = w.now
		began := w.now
		for steps := 0; w.reader.scan != nil || !w.reader.scanAt.After(began); steps++ {
			wait, err := w.reader.step(context.Background())
			if err != nil || steps > 1000 {
				w.fail("no scan ends: %v", err)
				return
			}
			w.now = w.now.Add(wait)
		}
	}
	w.watch()
	want, have := map[string]string{}, map[string]string{}
	for c, id := range w.data.latest() {
		want[c] = fmt.Sprint(id, " ", w.data.events[id].text, string(w.data.labelsOf(c)))
	}
	for c, row := range w.hub.Clusters {
		if row.Exists() {
			have[c] = fmt.Sprint(row.ID, " ", row.Text, row.Labels)
		}
	}
	if !maps.Equal(want, have) {
		w.fail("after a scan the hub has %v, MySQL %v", have, want)
	}
	if w.calm && w.hub.Head.Breaks > 0 {
		w.fail("%d events appeared below rewind_lower_bound", w.hub.Head.Breaks)
	}
}

// Whatever transactions and queries do, in whatever order: after a scan, the hub has what is in MySQL; it removes no cluster
// that exists; and no event appears below rewind_lower_bound in the same epoch. TIDAL_SEEDS is the number of interleavings.
func TestReader_CopiesWhatIsCommitted(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	seeds, err := strconv.Atoi(os.Getenv("TIDAL_SEEDS"))
	if err != nil {
		seeds = 500
	}
	restored, removed := 0, 0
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
		restored, removed = restored+w.restored, removed+w.removed
	}
	if restored == 0 || removed == 0 {
		t.Errorf("MySQL was restored %d times and %d clusters removed in %d seeds: nothing was tested", restored, removed, seeds)
	}
}
