package apply

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

func TestDeleteUser_IsPrivateOnlyIfTheCollectionNeverHadTheUser(t *testing.T) {
	t.Parallel()
	viewBy := func(user string) command.Signal {
		s := view("a")
		s.User = user
		return s
	}
	finalize := func(g *group) { g.activate(g.t, ident.Supported) }
	send := func(records ...command.Record) func(*group) { return func(g *group) { g.write(records...) } }
	restart := func(g *group) {
		g.close()
		g.open()
	}
	expire := func(g *group) {
		const century = 100 * 365 * 24 * 3600 * 1000
		g.writeAt(g.t, now+century, viewBy("bob"))
	}
	recovery := func(g *group) {
		roster := genesis().Roster()
		roster.Version++
		roster.History.Epoch++
		if err := g.m.Apply([]*Run{{Entries: []*pb.Entry{g.next(command.EncodeRoster(roster))}}}); err != nil {
			g.t.Fatal(err)
		}
	}
	hide := command.HardNeg{Item: "a", User: "ada", Hide: true}

	type steps = []func(*group)
	for _, tc := range []struct {
		name    string
		steps   steps
		private bool
	}{
		{"an unused collection", steps{finalize}, true},
		{"a stranger", steps{finalize, send(viewBy("bob")), restart}, true},
		{"a user of a deleted collection", steps{finalize, send(viewBy("ada"), command.DeleteCollection{Name: "default"}, viewBy("bob"))}, true},
		{"a hidden item before the first signal", steps{finalize, send(hide, viewBy("bob"))}, false},
		{"an expired history", steps{finalize, send(viewBy("ada")), expire, restart}, false},
		{"a repeated deletion", steps{finalize, send(viewBy("ada"), command.DeleteUser{User: "ada"})}, false},
		{"a held upgrade", nil, false},
		{"signals from before the upgrade", steps{send(viewBy("bob")), finalize, send(viewBy("bob"))}, false},
		{"a recovery", steps{finalize, send(viewBy("bob")), recovery, restart}, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			g := newGroup(t)
			defer g.close()
			g.activate(t, ident.Required)
			for _, step := range tc.steps {
				step(g)
			}
			g.write(command.DeleteUser{User: "ada", Everywhere: true})

			state := g.store.NewView()
			defer func() { _ = state.Close() }()
			index := state.Position().Applied.Index
			voids, err := Voids(state, index, index+1)
			if err != nil {
				t.Fatal(err)
			}
			if got := voids[index].Has(entity.VoidPrivate(0)); got != tc.private {
				t.Errorf("private = %t, want %t", got, tc.private)
			}
		})
	}
}
