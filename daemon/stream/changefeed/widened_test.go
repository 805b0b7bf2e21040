package changefeed_test

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

// Readers share decoded entries, so one of them can be offered entries that are newer than its view of the feed's settings.
func TestReader_SkipsNoChangeOfAFeedThatIsWidenedDuringARead(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	r.write(command.Write{Records: []command.Record{command.Collection{Name: "comments", Schema: entity.DefaultCollection().Schema}}})
	selects := func(collections ...string) {
		write, err := r.source().Put("blog", api.FeedSettings{Collections: collections}, "")
		r.apply(t, write, err)
	}
	open := func(q changefeed.Query) *changefeed.Reader {
		q.Follow = true
		reader, err := r.source().Open(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(reader.Close)
		return reader
	}
	readAll := func(reader *changefeed.Reader) (items []string) {
		for more := true; more; {
			var lines []*change.Line
			var err error
			lines, more, err = reader.Read(0)
			if err != nil {
				t.Fatal(err)
			}
			for _, line := range lines {
				items = append(items, line.Item)
			}
		}
		return items
	}

	selects(api.DefaultCollection)
	other := open(changefeed.Query{Feed: "blog"})

	// Scope is called between taking the view and reading the entries.
	widened := false
	reader := open(changefeed.Query{Feed: "blog", Scope: func([]string) ([]string, error) {
		if !widened {
			widened = true
			selects(api.DefaultCollection, "comments")
			r.write(command.Write{Records: []command.Record{command.Item{Collection: "comments", ID: "comment", Attrs: []byte("{}")}}})
			readAll(other)
		}
		return nil, nil
	}})

	r.put("post")
	items := append(readAll(reader), readAll(reader)...)
	if want := []string{"post", "comment"}; !slices.Equal(items, want) {
		t.Errorf("got %q, want %q", items, want)
	}
}
