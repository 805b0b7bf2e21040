package apply

import (
	"errors"
	"fmt"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

func hubEvent(cluster string, seq uint64, h entity.Health) command.Event {
	return command.Event{HubEvent: entity.HubEvent{Seq: seq, Event: entity.Event{Cluster: cluster, Health: h, Kind: "report"}}}
}

// hub reads the rows and the history of the event hub.
func (g *group) hub() (hub entity.Hub, rows map[string]entity.EventRow, history []entity.EventChange) {
	g.t.Helper()
	view := g.store.NewView()
	defer view.Close()
	hub, err := Hub(view)
	rows = map[string]entity.EventRow{}
	it := view.Iter(entity.EventBounds())
	for ok := it.First(); ok; ok = it.Next() {
		r, bad := entity.DecodeEventRow([]byte(string(it.Value())))
		err = errors.Join(err, bad)
		rows[string(it.Key()[1:])] = r
	}
	err = errors.Join(err, it.Close())
	it = view.Iter(entity.EventChangeBounds(0, 1<<60))
	for ok := it.First(); ok; ok = it.Next() {
		c, bad := entity.DecodeEventChange([]byte(string(it.Value())))
		err = errors.Join(err, bad)
		history = append(history, c)
	}
	if err = errors.Join(err, it.Close()); err != nil {
		g.t.Fatal(err)
	}
	return hub, rows, history
}

func drawHubRecord(t *rapid.T) command.Record {
	cluster := rapid.SampledFrom([]string{"a", "b", "c", "d", "e"}).Draw(t, "cluster")
	condition := entity.Condition{Given: rapid.IntRange(0, 3).Draw(t, "condition") == 0}
	if condition.Given {
		condition.Revision = rapid.Uint64Range(0, 20).Draw(t, "revision")
	}
	switch rapid.IntRange(0, 9).Draw(t, "kind") {
	case 0:
		return command.EventTrim{HubTrim: entity.HubTrim{History: rapid.Uint64Range(0, 30).Draw(t, "history"), Settled: rapid.Uint64Range(0, 20).Draw(t, "settled")}}
	case 1, 2:
		return command.EventForget{HubForget: entity.HubForget{Cluster: cluster, If: condition, Tombstone: rapid.Bool().Draw(t, "tombstone")}}
	}
	e := hubEvent(cluster, rapid.Uint64Range(0, 5).Draw(t, "seq"), entity.Health(rapid.IntRange(1, 4).Draw(t, "health")))
	e.If, e.ID = condition, max(5, rapid.Uint64Range(0, 20).Draw(t, "id"))-5
	return e
}

// The rows and the history do not depend on how the log is cut into batches, and each row is the last change of its
// cluster. (What a row contains is the subject of the model in package eventhub.)
func TestEvents_DoNotDependOnBatches(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		var log []*pb.Entry
		for i := range rapid.IntRange(1, 15).Draw(rt, "entries") {
			var w command.Write
			for range rapid.IntRange(1, 3).Draw(rt, "records") {
				w.Records = append(w.Records, drawHubRecord(rt))
			}
			log = append(log, entry(uint64(i)+2, payload(w)))
		}
		single, whole := newGroup(t), newGroup(t)
		defer single.close()
		defer whole.close()
		single.m.MaxClusters, whole.m.MaxClusters = 4, 4
		for _, e := range log {
			if err := single.m.Apply([]*Run{{Entries: []*pb.Entry{e}}}); err != nil {
				rt.Fatal(err)
			}
		}
		if err := whole.m.Apply([]*Run{{Entries: log}}); err != nil {
			rt.Fatal(err)
		}
		if a, b := dump(rt, single.store), dump(rt, whole.store); a != b {
			rt.Fatalf("entry by entry\n%sin one batch\n%s", a, b)
		}
		hub, rows, history := single.hub()
		last, exist := map[string]entity.EventRow{}, uint64(0)
		for i, c := range history {
			if want := hub.First + uint64(i); c.Row.Revision != want {
				rt.Fatalf("change %d of the history has revision %d, want %d", i, c.Row.Revision, want)
			}
			last[c.Row.Cluster] = c.Row
		}
		for cluster, r := range rows {
			if r.Exists() {
				exist++
			}
			if r.Revision >= hub.First && last[cluster] != r {
				rt.Fatalf("row %+v, last change %+v", r, last[cluster])
			}
		}
		if exist != hub.Clusters || exist > 4 {
			rt.Fatalf("%d clusters exist, the hub counts %d", exist, hub.Clusters)
		}
		if err := scrub(single); err != nil {
			rt.Fatal(err)
		}
	})
}

func scrub(g *group) error {
	view := g.store.NewView()
	defer view.Close()
	return Scrub(view, nil)
}

// A hub that is full refuses further clusters, each by name, and goes on with those that it has.
func TestEvents_RefuseTooManyClusters(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	if g.m.MaxClusters != 250_000 {
		t.Errorf("the limit is %d", g.m.MaxClusters)
	}
	g.m.MaxClusters = 2
	var all []command.Record
	for i := range 4 {
		all = append(all, hubEvent(fmt.Sprintf("c%d", i), 1, entity.HealthOK))
	}
	out := g.write(all...)
	if len(out.Refused) != 2 || out.Refused[0].Record != 2 || out.Refused[0].Code != command.CodeTooManyClusters {
		t.Errorf("refused %+v, want the last two events", out.Refused)
	}
	if out := g.write(hubEvent("c0", 2, entity.HealthCritical)); len(out.Refused) != 0 {
		t.Errorf("an event of a cluster that the hub has: %+v", out.Refused)
	}
	g.write(command.EventForget{HubForget: entity.HubForget{Cluster: "c1"}})
	if out := g.write(all[3]); len(out.Refused) != 0 {
		t.Errorf("after one was removed: %+v", out.Refused)
	}
}
