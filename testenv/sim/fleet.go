package sim

import (
	"encoding/json"
	"fmt"
	"maps"
	"strconv"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

const (
	// fleet is the collection under which the model has the clusters of the event hub.
	fleet         = "~fleet"
	fleetClusters = 4
)

// hasFleet reports whether clients use the event hub: they do in every third seed.
func (c *cluster) hasFleet() bool { return c.number%3 == 0 }

func clusterName(i int) string { return fmt.Sprintf("c%d", i) }

// drawEvent draws a change of the event hub.
func (cl *clients) drawEvent(o *op) command.Record {
	c, cluster := cl.c, clusterName(cl.c.rng.IntN(fleetClusters))
	switch {
	case c.chance(0.2):
		return command.EventForget{HubForget: entity.HubForget{Cluster: cluster}}
	case c.chance(0.1):
		return command.EventTrim{HubTrim: entity.HubTrim{History: uint64(c.rng.IntN(100))}}
	}
	return command.Event{HubEvent: entity.HubEvent{Event: entity.Event{Cluster: cluster, Kind: "k", Health: entity.HealthOK, Text: strconv.FormatUint(o.n, 10)}}}
}

// event applies a change of the event hub, and reports whether r is one.
func (m *model) event(index uint64, r command.Record) (created, is bool) {
	switch r := r.(type) {
	case command.Event:
		m.change(index, name{fleet, r.Cluster}, func(v *version) {
			created = !v.exists
			v.exists, v.op = true, numberOf(r)
		})
	case command.EventForget:
		m.change(index, name{fleet, r.Cluster}, func(v *version) { *v = version{} })
	case command.EventTrim:
	default:
		return false, false
	}
	return created, true
}

// hub is the event hub of a process.
type hub struct {
	*eventhub.Hub
	life uint64 // of the member
}

// serveFleet reads all clusters from the hub of a member, and compares them with what they were at that index.
func (cl *clients) serveFleet(o *op, view *state.View, at ident.EntryID) (seen uint64, err error) {
	if _, err := apply.Hub(view); err != nil {
		return 0, err // at is not known: the hub would read a view of its own, which may not fail
	}
	m, c := o.member, cl.c
	if m.hub.Hub == nil || m.hub.life != m.life {
		m.hub = hub{life: m.life, Hub: eventhub.New(eventhub.Options{Now: m.wall, State: func() (eventhub.State, error) {
			return eventhub.StateOf(m.replica.View(), c.oracle.cluster)
		}})}
	}
	p, err := m.hub.All()
	if err != nil {
		return 0, err
	}
	var all api.ClusterEvents
	if err := json.Unmarshal(p.Whole(), &all); err != nil {
		return 0, err
	}
	got, want := map[string]uint64{}, map[string]uint64{}
	for _, e := range all.Events {
		got[e.Cluster] = numberIn(e.Text)
	}
	for i := range fleetClusters {
		if v := c.oracle.model.at(name{fleet, clusterName(i)}, at.Index); v.exists {
			want[clusterName(i)] = v.op
		}
	}
	if !maps.Equal(got, want) {
		c.violated("read %d of the fleet at %s finds the events %v, want %v", o.n, at, got, want)
	}
	c.sometimes("fleet read")
	return uint64(len(got)), nil
}
