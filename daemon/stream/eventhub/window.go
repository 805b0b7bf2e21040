package eventhub

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"encoding/json/jsontext"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// row is the latest event of a cluster, or its removal. Only replaced changes, under the lock of the Hub.
type row struct {
	cluster  string
	revision uint64
	id       uint64
	since    int64 // Unix ms
	expect   time.Duration
	health   entity.Health
	removed  bool
	silent   bool // the hub has reported that it is silent
	replaced bool // the window has a later row of the cluster
	labels   map[string]string
	json     []byte // an api.ClusterEvent
}

// position is the state of the hub beside its rows.
type position struct {
	epoch Epoch
	hub   entity.Hub
}

// full reports whether the hub has refused clusters, or will refuse the next one.
func (p position) full() bool { return p.hub.Clusters >= entity.MaxHubClusters }

// window is what a member keeps of the hub in memory. The zero window is empty.
type window struct {
	position
	// rows has one row for each cluster, by name; recent has the same rows by revision, and rows that were replaced.
	rows, recent []*row
	replaced     int // rows of recent that were replaced
	// labels has the sets of labels by their encoding: many clusters have equal ones.
	labels map[string]map[string]string

	scratch []byte // of encode: a row that grew by appends would keep up to twice its size
}

// follow brings the window to the state s: by the changes since, or by all rows if these are fewer or the history does not
// reach back that far.
func (w *window) follow(s State) error {
	hub, epoch := s.Hub(), s.Epoch()
	if w.labels == nil || epoch.History != w.epoch.History || hub.Revision < w.hub.Revision || hub.First > w.hub.Revision+1 ||
		hub.Revision-w.hub.Revision > uint64(len(w.rows))+1000 {
		return w.load(s)
	}
	for revision := w.hub.Revision + 1; revision <= hub.Revision; revision++ {
		if err := s.Change(revision, func(c entity.EventChange) { w.put(w.encode(c.Row)) }); err != nil {
			return err
		}
		w.hub.Revision = revision
	}
	if hub.Floor > w.hub.Floor {
		w.forget(hub.Floor)
	}
	w.position = position{epoch, hub}
	return nil
}

// forget drops the removals up to a revision, which the state has forgotten.
func (w *window) forget(floor uint64) {
	gone := func(r *row) bool { return r.removed && r.revision <= floor }
	w.rows = slices.DeleteFunc(w.rows, gone)
	w.recent = slices.DeleteFunc(w.recent, func(r *row) bool {
		if gone(r) && r.replaced {
			w.replaced--
		}
		return gone(r)
	})
}

// load reads all rows.
func (w *window) load(s State) error {
	next := window{position: position{s.Epoch(), s.Hub()}, labels: map[string]map[string]string{}}
	if err := s.Rows(func(r entity.EventRow) { next.rows = append(next.rows, next.encode(r)) }); err != nil {
		return err
	}
	next.recent = slices.Clone(next.rows)
	slices.SortFunc(next.recent, func(a, b *row) int { return cmp.Compare(a.revision, b.revision) })
	*w = next
	return nil
}

// put adds a changed row.
func (w *window) put(r *row) {
	w.recent = append(w.recent, r)
	i, found := w.find(r.cluster)
	if !found {
		w.rows = slices.Insert(w.rows, i, r)
		return
	}
	w.rows[i].replaced = true
	w.rows[i] = r
	if w.replaced++; w.replaced > len(w.rows)+1000 {
		w.recent = slices.DeleteFunc(w.recent, func(r *row) bool { return r.replaced })
		w.replaced = 0
	}
}

func (w *window) find(cluster string) (int, bool) {
	return slices.BinarySearchFunc(w.rows, cluster, func(r *row, c string) int { return strings.Compare(r.cluster, c) })
}

// after returns the present rows that have changed after a revision, oldest first, at most limit.
func (w *window) after(revision uint64, limit int) (changed []*row, more bool) {
	i, _ := slices.BinarySearchFunc(w.recent, revision+1, func(r *row, want uint64) int { return cmp.Compare(r.revision, want) })
	for _, r := range w.recent[i:] {
		if r.replaced {
			continue
		}
		if len(changed) == limit {
			return changed, true
		}
		changed = append(changed, r)
	}
	return changed, false
}

// encode makes the row of an event. It keeps nothing of r.
func (w *window) encode(r entity.EventRow) *row {
	w.scratch = appendRow(w.scratch[:0], r)
	out := &row{
		cluster: strings.Clone(r.Cluster), revision: r.Revision, id: r.ID, since: r.Since, health: r.Health, removed: r.Removed,
		expect: time.Duration(r.Expect) * time.Millisecond, silent: r.Kind == api.SilentEvent, json: bytes.Clone(w.scratch),
	}
	if r.Labels != "" {
		labels, ok := w.labels[r.Labels]
		if !ok {
			if len(w.labels) > len(w.rows)+1000 { // most belong to earlier events
				clear(w.labels)
			}
			_ = json.Unmarshal([]byte(r.Labels), &labels) // the hub has encoded them
			w.labels[strings.Clone(r.Labels)] = labels
		}
		out.labels = labels
	}
	return out
}

// appendRow appends r as an api.ClusterEvent.
func appendRow(b []byte, r entity.EventRow) []byte {
	text := func(name, value string) {
		if value != "" {
			b = append(append(append(b, `,"`...), name...), `":`...)
			b, _ = jsontext.AppendQuote(b, value) // an error reports invalid UTF-8, which was replaced
		}
	}
	raw := func(name, value string) {
		if value != "" {
			b = append(append(append(append(b, `,"`...), name...), `":`...), value...)
		}
	}
	at := func(name string, ms int64) {
		b = append(append(append(b, `,"`...), name...), `":"`...)
		b = append(time.UnixMilli(ms).UTC().AppendFormat(b, time.RFC3339Nano), '"')
	}
	b = strconv.AppendUint(append(b, `{"id":`...), r.ID, 10)
	text("cluster", r.Cluster)
	at("at", r.At)
	text("kind", r.Kind)
	text("health", healthName(r.Health))
	at("since", r.Since)
	text("text", r.Text)
	raw("labels", r.Labels)
	raw("state", r.State)
	if r.Expect != 0 {
		text("expect", (time.Duration(r.Expect) * time.Millisecond).String())
	}
	if r.Seq != 0 {
		raw("seq", strconv.FormatUint(r.Seq, 10))
	}
	if r.Removed {
		raw("removed", "true")
	}
	return append(b, '}')
}

// healths are the names of the healths, the worst first.
var healths = []struct {
	health entity.Health
	name   string
}{
	{entity.HealthCritical, api.HealthCritical}, {entity.HealthUnknown, api.HealthUnknown},
	{entity.HealthDegraded, api.HealthDegraded}, {entity.HealthOK, api.HealthOK},
}

// healthName returns the name of a health; empty for that of a removed cluster.
func healthName(h entity.Health) string {
	for _, x := range healths {
		if x.health == h {
			return x.name
		}
	}
	return ""
}
