package apply

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/testenv"
)

// traces returns the places that have a user after the entry e was applied.
func (g *group) traces(user string, e *pb.Entry) (places []string) {
	g.t.Helper()
	view := g.store.NewView()
	defer func() { _ = view.Close() }()
	hash := g.m.interactions.salt.User(user)
	scanErr := view.Scan(nil, nil, func(key, value []byte) error {
		_, _, isHistory := entity.ParseInteractionsKey(key)
		if bytes.Contains(slices.Concat(key, value), []byte(user)) || isHistory && entity.InteractionsUser(key) == hash {
			places = append(places, "state")
		}
		return nil
	})

	voids, voidsErr := Voids(view, e.GetIndex(), e.GetIndex()+1)
	lines, linesErr := change.Append(nil, change.Entry{Entry: e, Void: voids[e.GetIndex()]}, change.Position{})
	if err := errors.Join(scanErr, voidsErr, linesErr); err != nil {
		g.t.Fatal(err)
	}
	if slices.ContainsFunc(lines, func(l *change.Line) bool { return l.User == user || l.UserHash != "" }) {
		places = append(places, "feed")
	}
	return places
}

func TestDeletedUser_IsNotBroughtBackByEarlierWrites(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const user, before, deleted, after = "zoe@mail.example", now + 999, now + 1000, now + 1001
	type records = []command.Record
	salt := entity.Salt{7}
	signal := func(collection string, at int64) command.Signal {
		return command.Signal{Collection: collection, Item: "a", Type: "view", User: user, Milli: 1000, At: at}
	}
	hide := func(at int64) command.Record {
		return command.HardNeg{Collection: "films", Item: "a", User: user, Hide: true, At: at}
	}
	interaction := func(at int64) command.Record {
		return command.Interaction{Collection: "films", Item: "a", Salt: salt, User: salt.User(user), Observed: at}
	}
	local := func(at ident.Stamp, r command.Record) command.Record {
		return command.Outbox{Origin: ident.Incarnation{9}, Owner: ident.Incarnation{1}, First: 1, Ops: []command.Op{{Stamp: at, Write: oneOf(r)}}}
	}
	salting := records{command.Interaction{Item: "a", Salt: salt, User: entity.User{1}}}
	keyed := command.Keyed{Key: numberedKey(1), Record: signal("films", 0)}
	deletion := command.DeleteUser{Collection: "films", User: user}
	keyedDeletion := command.Keyed{Key: numberedKey(2), Record: deletion}
	recreation := records{deletion, command.DeleteCollection{Name: "films"}, declaration("films")}
	renaming := records{deletion, declaration("books"), command.Carried{Collection: "books", Fact: command.Origin("films")}}
	copiedTombstone := command.Carried{Collection: "films", Fact: command.DeletedUser{Salt: salt, User: salt.User(user), Stamp: ident.MakeStamp(deleted)}}

	for _, tc := range []struct {
		name            string
		first, deleting records // deleting is the deletion in films by default
		late            command.Record
		stored          bool
		views           uint64 // in films
	}{
		{name: "a local hide", late: local(ident.MakeStamp(deleted), hide(0))},
		{name: "a later local hide", late: local(ident.MakeStamp(deleted)+1, hide(0)), stored: true},
		{name: "a local signal", first: salting, late: local(stamp, signal("films", 0)), views: 1},
		{name: "a local signal with a time ahead", late: local(stamp, signal("films", after)), views: 1},
		{name: "an imported signal", late: signal("films", before), views: 1},
		{name: "a signal from before 1970", late: signal("films", -5), views: 1},
		{name: "a salt that is made later", deleting: append(records{deletion}, salting...), late: signal("films", before), views: 1},
		{name: "a later signal", late: signal("films", after), stored: true, views: 1},
		{name: "a new signal", late: signal("films", 0), stored: true, views: 1},
		{name: "a new hide", late: hide(0), stored: true},
		{name: "another collection", late: signal("", before), stored: true},
		{name: "a restored hide", deleting: recreation, late: hide(before)},
		{name: "a restored interaction", first: salting, deleting: recreation, late: interaction(before)},
		{name: "a later restored interaction", first: salting, deleting: recreation, late: interaction(after), stored: true},
		{name: "catching up with a key", first: records{keyed}, deleting: recreation, late: keyed, views: 1},
		{name: "a replayed deletion keeps its time", first: records{keyedDeletion}, deleting: append(recreation[1:], keyedDeletion), late: hide(before), stored: true},
		{name: "under another name", deleting: renaming, late: signal("books", before)},
		{name: "deleted everywhere", deleting: records{command.DeleteUser{User: user, Everywhere: true}, declaration("books")}, late: signal("books", before)},
		{name: "a copied tombstone", deleting: records{copiedTombstone}, late: hide(before)},
		{name: "a copied deletion keeps its time", deleting: records{command.DeleteUser{Collection: "films", User: user, At: now}}, late: hide(before), stored: true},
	} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/restart=%t", tc.name, restart), func(t *testing.T) {
				g := newCurrentGroup(t)
				defer g.close()
				g.write(tc.first...)
				if tc.deleting == nil {
					tc.deleting = records{deletion}
				}
				run := &Run{Entries: []*pb.Entry{g.next(payloadAt(ident.MakeStamp(deleted), command.Write{Records: tc.deleting}))}}
				late := entry(run.Entries[0].GetIndex()+1, payloadAt(ident.MakeStamp(after+5), command.Write{Records: records{tc.late}}))
				if restart {
					g.writeAt(t, deleted, tc.deleting...)
					g.close()
					g.open()
					run.Entries = nil
				}
				run.Entries = append(run.Entries, late)
				if err := errors.Join(g.m.Apply([]*Run{run}), g.scrub()); err != nil {
					t.Fatal(err)
				}

				var want []string
				if tc.stored {
					want = []string{"state", "feed"}
				}
				if got := g.traces(user, late); !slices.Equal(got, want) {
					t.Errorf("the user is in %q, want %q", got, want)
				}
				if got := g.viewsOf("films", "a"); got != tc.views {
					t.Errorf("the item has %d views, want %d", got, tc.views)
				}
				if erased, err := g.store.ErasedEntry(); err != nil || (erased == late.GetIndex()) == tc.stored {
					t.Errorf("the log is erased up to entry %d, and the write is entry %d: %v", erased, late.GetIndex(), err)
				}
			})
		}
	}
}
