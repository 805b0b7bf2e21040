package cluster

import (
	"io"
	"net/http"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/testenv"
)

// An application sees nothing of the clients of a drill, and keeps its own collection with the name "drills".
func TestCluster_DrillStaysOutOfAnApplicationsData(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	ctx := t.Context()
	c := Start(t, Binary(t), Options{})
	healthy(c)
	tool, err := client.New(client.Options{Endpoints: []string{c.Member(c.Leader()).HTTP}})
	if err != nil {
		t.Fatal(err)
	}
	write := func(method, path string, body any) {
		c.Until(method+" "+path, func() error {
			_, err := c.Do(method, c.Members[0], path, body, nil)
			return err
		})
	}
	// expectOnlyOwn writes an item of the application, and reads the change feed up to it. A snapshot is read to its end.
	expectOnlyOwn := func(after, last string) {
		write(http.MethodPost, "/items", map[string]string{"collection": "drills", "id": last})
		found, ended := false, after != api.AfterSnapshot
		err := tool.Follow(ctx, client.FeedQuery{Feed: api.DefaultFeed, After: after}, func(b client.Batch) error {
			for _, x := range b.Changes {
				if !slices.Contains([]string{"", "default", "drills"}, x.Collection) {
					t.Errorf("the feed after %q has a change of the kind %s in %s", after, x.Kind, x.Collection)
				}
				found, ended = found || x.Item == last, ended || x.Phase == "end"
			}
			if found && ended {
				return io.EOF
			}
			return nil
		})
		if !found {
			t.Fatalf("the feed after %q has ended before %s: %v", after, last, err)
		}
	}
	write(http.MethodPut, "/collections/drills", api.Schema{HalfLife: "1h", Signals: map[string]api.SignalType{"view": {Weight: 1}}})

	var first, second runbooks.Writes
	for _, w := range []*runbooks.Writes{&first, &second} {
		c.Until("the start of the clients", func() (err error) {
			*w, err = runbooks.StartWrites(ctx, tool, true)
			return err
		})
	}
	expectOnlyOwn(api.AfterSnapshot, "during")
	if all, _, err := tool.CurrentCollections(ctx); err != nil || len(all.Collections) != 2 {
		t.Errorf("the collections are %+v, %v; want default and drills", all.Collections, err)
	}
	// The first drill leaves the collections to the second one, which would otherwise lose its writes.
	for _, w := range []runbooks.Writes{first, second} {
		if count, err := w.Audit(ctx); err != nil || count.Lost > 0 {
			t.Errorf("the audit: %s, %v", count, err)
		}
	}
	expectOnlyOwn("", "afterwards")
	if _, _, err := tool.CurrentCollection(ctx, "drills"); err != nil {
		t.Errorf("the collection of the application: %v", err)
	}
}
