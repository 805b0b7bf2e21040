package changefeed_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

// The log is asked for from the first page of a snapshot to its last, and not for a reader that has no snapshot.
func TestSnapshot_KeepsItsLog(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	defer func() { _ = r.store.Close() }()
	r.put("a")
	r.put("b")
	var kept []uint64
	r.source().Snapshots.KeepLog = func(index uint64) { kept = append(kept, index) }
	var first uint64
	for after := api.AfterSnapshot; after == api.AfterSnapshot || strings.Contains(after, "@"); r.put("a") {
		kept = nil
		reader, err := r.source().Open(t.Context(), changefeed.Query{After: after, Limit: 1})
		if err != nil {
			t.Fatal(err)
		}
		lines, err := reader.Next(t.Context())
		if reader.Close(); err != nil {
			t.Fatal(err)
		}
		after = lines[len(lines)-1].ID
		if first == 0 {
			first = lines[0].AsOf + 1
		}
		if !slices.Equal(slices.Compact(kept), []uint64{first}) {
			t.Fatalf("up to %s the log was kept from %v, want %d", after, kept, first)
		}
	}
	kept = nil
	if r.page(t, changefeed.Query{After: position(1), Limit: 10}); kept != nil {
		t.Errorf("without a snapshot the log was kept from %v", kept)
	}
}

// Every selection that can name a user has the user's deletion.
func TestReader_ReportsDeletedUsers(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	defer func() { _ = r.store.Close() }()
	r.write(command.Write{Records: []command.Record{command.HardNeg{Item: "a", User: "ada", Hide: true}}})
	r.write(command.Write{Records: []command.Record{command.DeleteUser{User: "ada"}}})
	for kind, want := range map[string]bool{api.KindSignal: true, api.KindHardNeg: true, api.KindItem: false} {
		changes := r.page(t, changefeed.Query{After: position(1), Limit: 10, Filter: change.Filter{Kinds: []string{kind}, Item: "a"}})
		if slices.ContainsFunc(changes, func(c api.Change) bool { return c.Kind == api.KindDeleteUser }) != want {
			t.Errorf("kind=%s has %+v, want the deletion: %t", kind, changes, want)
		}
	}
}

// A subscription takes a list of collections, and gets the deletion of a user although it selects an item.
func TestGateway_ListsAndDeletedUsers(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	defer func() { _ = r.store.Close() }()
	var out string
	g, err := r.source().Gateway(t.Context(), changefeed.Query{Feed: api.DefaultFeed}, func(b []byte) error { out += string(b); return nil })
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	subs := []api.Subscription{{Sub: "list", Collection: "films,default"}, {Sub: "item", Item: "a"}, {Sub: "prefix", Prefix: "a"}, {Sub: "other", Collection: "films,books"}}
	for _, s := range subs {
		if err := g.Subscribe(s); err != nil {
			t.Fatal(err)
		}
	}
	r.write(command.Write{Records: []command.Record{command.HardNeg{Item: "a", User: "ada", Hide: true}, command.DeleteUser{User: "ada"}}})
	for !strings.Contains(out, api.KindDeleteUser) {
		if err := g.Next(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range subs {
		want := 2
		if s.Sub == "other" {
			want = 0
		}
		if n := strings.Count(out, fmt.Sprintf(`{"sub":%q`, s.Sub)) - 1; n != want { // without its resolved line
			t.Errorf("%s got %d changes, want %d:\n%s", s.Sub, n, want, out)
		}
	}
}
