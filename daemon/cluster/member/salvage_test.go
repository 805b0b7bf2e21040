package member

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// inCopy returns the collections in the copy of n, and the number of its stored items. It also scrubs the copy.
func (n *node) inCopy() (schemas apply.Schemas, items int) {
	t := n.lab.t
	t.Helper()
	err := n.m.Copies().Read(t.Context(), 1, 0, 0, func(view *state.View) (err error) {
		schemas, err = apply.LoadSchemas(view)
		lower, upper := entity.AppendItemKey(nil, 0, ""), entity.AppendItemKey(nil, entity.MaxCollectionID, "")
		return errors.Join(err, apply.Scrub(view, nil), view.Scan(lower, upper, func(_, _ []byte) error {
			items++
			return nil
		}))
	})
	if err != nil {
		t.Fatal(err)
	}
	return schemas, items
}

func TestCopies_AgreeWithTheStateAfterALostLog(t *testing.T) {
	t.Parallel()
	declare := func(name string, signals ...string) command.Record {
		schema := entity.DefaultCollection().Schema
		for _, signal := range signals {
			schema.Types = append(schema.Types, entity.SignalType{Name: signal, Milli: 1000})
		}
		return command.Collection{Name: name, Schema: schema, Sharded: true}
	}
	item := func(in string) command.Record { return command.Item{Collection: in, ID: "lost", Attrs: []byte("{}")} }
	deletion := command.DeleteCollection{Name: "clips"}
	type records = []command.Record
	for _, c := range []struct {
		name               string
		copyIsBehind       bool
		lost               records
		next               command.Record
		collections, items int
	}{
		{"a creation", false, records{declare("staff"), item("staff")}, declare("shop"), 2, 1},
		{"a creation that is repeated", false, records{declare("staff"), item("staff")}, declare("staff"), 2, 1},
		{"a deletion", false, records{deletion}, declare("shop"), 1, 0},
		{"a deletion and a creation", false, records{deletion, declare("clips"), item("clips")}, declare("clips"), 1, 0},
		{"a deletion that the copy lacks", true, records{deletion}, declare("shop"), 1, 0},
		{"signal types", false, records{declare("clips", "z"), declare("clips", "z", "b")}, declare("clips", "z", "b", "a"), 1, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			l := newLab(t, "n1", "n2", "n3")
			l.run(2 * time.Second)
			l.do(func(m *Member) (*reconfig.Request, error) {
				return m.Changes().BeginActivate(ident.CapApplied | ident.CapManage)
			})
			x := l.shard()[0]
			for _, record := range c.lost {
				l.take(record)
			}
			l.run(2 * time.Second)
			if c.copyIsBehind {
				x.flush()
			} else {
				x.m.Copies().Flush()
			}
			before, _ := x.inCopy()

			x.m.maintainer().Quarantine(x.m.sound(), lifecycle.CauseCommittedMissing, "what was found", nil)
			for _, n := range l.nodes {
				n.losePower()
			}
			x.damage("/data/groups/0/log-000001", "")
			x.start()
			if _, err := x.m.Recover(t.Context(), x.plan()); err != nil {
				t.Fatal(err)
			}
			x.open()
			l.take(c.next)
			l.run(2 * time.Second)

			after, items := x.inCopy()
			if len(after) != c.collections || items != c.items {
				t.Errorf("the copy has %d collections and %d items, want %d and %d", len(after), items, c.collections, c.items)
			}
			for _, was := range before {
				for _, now := range after {
					if now.ID == was.ID && (now.Name != was.Name || !slices.Equal(now.Types[:len(was.Types)], was.Types)) {
						t.Errorf("id %d was %s with %v, and is %s with %v", was.ID, was.Name, was.Types, now.Name, now.Types)
					}
				}
			}
		})
	}
}
