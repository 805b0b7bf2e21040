package apply

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// Hub returns the state of the event hub; the zero Hub if it never had a cluster.
func Hub(view *state.View) (entity.Hub, error) {
	return loadRecord(view, entity.HubKey(), "the event hub", entity.DecodeHub)
}

// eventRow is the row of a cluster that is not written to the store yet. If its Revision is 0, there is none.
type eventRow struct {
	entity.EventRow
	was state.Sum // of the pair in the store; zero: there is none
}

// eventRow returns the row of a cluster in the event hub.
func (t *txn) eventRow(cluster string) (r eventRow, err error) {
	if r, ok := t.events.get(cluster); ok {
		return r, nil
	}
	t.key = entity.AppendEventKey(t.key[:0], cluster)
	record, ok, err := t.m.store.Get(t.key)
	if err == nil && ok {
		r.EventRow, err = entity.DecodeEventRow(record)
		r.was = t.pair(t.key, record)
	}
	if err != nil {
		return r, fmt.Errorf("read the event of cluster %q: %w", cluster, err)
	}
	return r, nil
}

// event makes an event the latest one of its cluster.
func (w *writer) event(e command.Event) (done, error) {
	if err := entity.CheckID(e.Cluster); err != nil {
		return refuse(command.CodeBadRequest, "cluster: %v", err), nil
	}
	if e.Health < entity.HealthOK || e.Health > entity.HealthCritical {
		return refuse(command.CodeBadRequest, "health %d", e.Health), nil
	}
	r, err := w.eventRow(e.Cluster)
	if err != nil {
		return done{}, err
	}
	next, taken := w.m.hub.Put(r.EventRow, e.HubEvent, w.stamp.Millis(), uint64(w.m.MaxClusters))
	switch taken {
	case entity.EventRepeated:
		return refuse(command.CodeEventRepeated, "the hub has this event or a later one of cluster %q", e.Cluster), nil
	case entity.EventRefused:
		return refuse(command.CodeTooManyClusters, "the hub has %d clusters, which is the limit", w.m.hub.Clusters), nil
	}
	w.setEvent(r, next)
	return done{created: !r.Exists()}, nil
}

// forgetCluster removes a cluster, or forgets its removal.
func (w *writer) forgetCluster(f command.EventForget) (done, error) {
	r, err := w.eventRow(f.Cluster)
	if err != nil {
		return done{}, err
	}
	next, changed := w.m.hub.Forget(r.EventRow, f.HubForget, w.stamp.Millis())
	if !changed {
		return done{void: true}, nil
	}
	w.setEvent(r, next)
	return done{}, nil
}

// setEvent replaces the row was, and adds a change of the hub to its history.
func (w *writer) setEvent(was eventRow, next entity.EventRow) {
	cluster := next.Cluster
	if next.Revision == 0 { // the hub has not changed for clients
		cluster = was.Cluster
	} else {
		hub := &w.m.hub
		w.value = entity.EventChange{Before: was.Revision, Written: hub.Written, At: w.stamp.Millis(), Row: next}.Append(w.value[:0])
		w.key = entity.AppendEventChangeKey(w.key[:0], next.Revision)
		w.batch.Set(w.key, w.value)
		if hub.Written += uint64(len(w.value)); hub.First == 0 {
			hub.First = next.Revision
		}
	}
	w.hubMoved = true
	w.events.set(cluster, eventRow{next, was.was})
}

// trimEvents deletes old history.
func (w *writer) trimEvents(t command.EventTrim) done {
	before := w.m.hub
	if from, to := w.m.hub.Trim(t.HubTrim); from < to {
		w.batch.DeleteRange(entity.EventChangeBounds(from, to))
	}
	changed := w.m.hub != before
	w.hubMoved = w.hubMoved || changed
	return done{void: !changed}
}

// commitEvents writes the changed rows of clusters.
func (t *txn) commitEvents() error {
	if !t.hubMoved {
		return nil
	}
	for _, p := range t.events.pairs {
		t.key = entity.AppendEventKey(t.key[:0], p.key)
		if p.value.Revision == 0 {
			t.delete(t.key, p.value.was)
			continue
		}
		t.value = p.value.Append(t.value[:0])
		t.put(t.key, t.value, p.value.was)
	}
	return t.putOver(entity.HubKey(), t.m.hub.Encode())
}
