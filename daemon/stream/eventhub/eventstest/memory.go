// Package eventstest has the state of an event hub in memory, for tests.
package eventstest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

const maxWrite = 1 << 20

// Memory is the state of a hub in maps. It does with a record what package apply does, and implements eventhub.State.
// It is not safe for concurrent use.
type Memory struct {
	Life     int // of the log
	Head     entity.Hub
	Clusters map[string]entity.EventRow
	Changes  map[uint64]entity.EventChange
	Limit    uint64 // of clusters
	entries  uint64
}

// New returns an empty hub.
func New(life int) *Memory {
	return &Memory{Life: life, Clusters: map[string]entity.EventRow{}, Changes: map[uint64]entity.EventChange{}, Limit: entity.MaxHubClusters}
}

// Clone returns a copy that later writes do not change.
func (m *Memory) Clone() *Memory {
	c := *m
	c.Clusters, c.Changes = maps.Clone(m.Clusters), maps.Clone(m.Changes)
	return &c
}

func (m *Memory) Epoch() eventhub.Epoch {
	return eventhub.Epoch{History: change.History(fmt.Sprintf("%08x", m.Life)), Breaks: m.Head.Breaks}
}
func (m *Memory) Hub() entity.Hub                       { return m.Head }
func (m *Memory) Applied() uint64                       { return m.entries }
func (m *Memory) Row(c string) (entity.EventRow, error) { return m.Clusters[c], nil }
func (m *Memory) Close() error                          { return nil }
func (m *Memory) Rows(visit func(entity.EventRow)) error {
	for _, c := range slices.Sorted(maps.Keys(m.Clusters)) {
		visit(m.Clusters[c])
	}
	return nil
}

func (m *Memory) Change(revision uint64, visit func(entity.EventChange)) error {
	c, ok := m.Changes[revision]
	if !ok {
		return fmt.Errorf("there is no change %d", revision)
	}
	visit(c)
	return nil
}

// Apply applies a record at a time, or returns the code of its refusal.
func (m *Memory) Apply(r command.Record, now int64) string {
	m.entries++
	var was, next entity.EventRow
	switch r := r.(type) {
	case command.EventTrim:
		for from, to := m.Head.Trim(r.HubTrim); from < to; from++ {
			delete(m.Changes, from)
		}
		return ""
	case command.Event:
		var taken entity.Taken
		was = m.Clusters[r.Cluster]
		switch next, taken = m.Head.Put(was, r.HubEvent, now, m.Limit); taken {
		case entity.EventRepeated:
			return command.CodeEventRepeated
		case entity.EventRefused:
			return command.CodeTooManyClusters
		}
	case command.EventForget:
		var changed bool
		was = m.Clusters[r.Cluster]
		if next, changed = m.Head.Forget(was, r.HubForget, now); !changed {
			return ""
		}
	}
	if next.Revision == 0 {
		delete(m.Clusters, was.Cluster)
		return ""
	}
	m.Changes[next.Revision] = entity.EventChange{Before: was.Revision, Written: m.Head.Written, At: now, Row: next}
	if m.Head.Written += 100; m.Head.First == 0 {
		m.Head.First = next.Revision
	}
	m.Clusters[next.Cluster] = next
	return ""
}

// Write applies the records of a write at a time, and returns what the hub refuses.
func (m *Memory) Write(write []byte, now time.Time) (refused []command.Refusal, _ error) {
	if len(write) > maxWrite {
		return nil, fmt.Errorf("the write has %d bytes, and an entry %d at most", len(write), maxWrite)
	}
	w, err := command.DecodeWrite([]byte(string(write)))
	for i, r := range w.Records {
		if code := m.Apply(r, now.UnixMilli()); code != "" {
			refused = append(refused, command.Refusal{Record: i, Code: code, Detail: code})
		}
	}
	return refused, err
}
