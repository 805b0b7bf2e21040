package forward

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// stream is a cluster whose feed passes some batches. A nil error of hold, if there is one, ends the stream.
type stream struct {
	cluster    string
	checkpoint string // after the batches
	batches    []client.Batch
	hold       func() error
}

func (s stream) Members(context.Context) (api.Members, client.Source, error) {
	return api.Members{ClusterID: s.cluster}, client.Source{}, nil
}

func (s stream) Feed(context.Context, string) (api.Feed, client.Source, error) {
	return api.Feed{Checkpoint: &api.Checkpoint{After: s.checkpoint}}, client.Source{}, nil
}

func (s stream) Follow(_ context.Context, q client.FeedQuery, handle func(client.Batch) error) error {
	if q.After != "" { // After a quiet time, the position of the last line is compacted.
		return errors.New("the stream does not begin at the checkpoint")
	}
	for _, b := range s.batches {
		if err := handle(b); err != nil {
			return err
		}
	}
	if s.hold != nil {
		return s.hold()
	}
	return nil
}

// span is a batch of the changes of someChanges after the first from, up to to.
func span(epoch uint64, from, to int) client.Batch {
	return client.Batch{Epoch: epoch, After: after(from), Changes: someChanges(to)[from:], Position: after(to)}
}

// shelf is a directory with a clock.
type shelf struct {
	t   *testing.T
	dir string
	now time.Time
}

func newShelf(t *testing.T) *shelf {
	return &shelf{t, filepath.Join(t.TempDir(), "changes [1]"), time.Unix(1, 0)}
}

func (s *shelf) run(feed string, from stream) error {
	ctx, cancel := context.WithCancelCause(s.t.Context())
	defer cancel(nil)
	to := &files{dir: s.dir, now: func() time.Time { return s.now }}
	return Forwarder{Feed: feed, Target: to, Report: func(_ string, err error) {
		if !strings.Contains(err.Error(), "another forwarder") {
			cancel(err)
		}
	}}.Run(ctx, from)
}

func (s *shelf) forward(batches ...client.Batch) {
	s.t.Helper()
	must(s.t, s.run("f", stream{batches: batches}))
}

func (s *shelf) put(name string, changes []api.Change, rest string) {
	s.t.Helper()
	lines, err := encodeLines(changes)
	must(s.t, errors.Join(err, os.MkdirAll(s.dir, 0o755), os.WriteFile(filepath.Join(s.dir, name), append(lines, rest...), 0o644)))
}

// want compares the visible files with a text like "1: i1 i2; partial: i3".
func (s *shelf) want(want string) {
	s.t.Helper()
	entries, err := os.ReadDir(s.dir)
	must(s.t, err)
	var all []string
	for _, e := range entries {
		if name := e.Name(); name[0] != '.' {
			all = append(all, strings.TrimLeft(strings.TrimSuffix(name, ".ndjson"), "0")+": "+strings.Join(itemsIn(s.t, filepath.Join(s.dir, name)), " "))
		}
	}
	if got := strings.Join(all, "; "); got != want {
		s.t.Errorf("the files are %q, want %q", got, want)
	}
}

// itemsIn returns the items in the whole lines of a file, which may be missing.
func itemsIn(t *testing.T, path string) (items []string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if !errors.Is(err, os.ErrNotExist) {
		must(t, err)
	}
	for line := range strings.Lines(string(b)) {
		if strings.HasSuffix(line, "\n") {
			var c api.Change
			must(t, json.Unmarshal([]byte(line), &c))
			items = append(items, c.Item)
		}
	}
	return items
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestFiles_HaveEachChangeOnceAfterAKill(t *testing.T) {
	t.Parallel()
	s := newShelf(t)
	s.forward(span(1, 0, 2))
	s.put(partialFile, someChanges(2), `{"id":"7f3a91c2-3-0","ki`)
	s.forward(span(1, 0, 1), span(1, 1, 4))
	s.want("partial: i1 i2 i3 i4")
}

func TestFiles_AreFinishedByAgeAndShipped(t *testing.T) {
	t.Parallel()
	s := newShelf(t)
	s.forward(span(1, 0, 2))
	s.now = s.now.Add(maxFileAge - time.Second)
	s.forward(span(1, 0, 3))
	s.want("partial: i1 i2 i3")
	s.now = s.now.Add(time.Second) // neither a restart nor silence keeps a file open
	s.forward(span(1, 0, 3), span(1, 3, 3))
	s.want("1: i1 i2 i3")
	must(t, os.Remove(filepath.Join(s.dir, "000000001.ndjson")))
	s.forward(span(1, 0, 4))
	s.now = s.now.Add(maxFileAge)
	s.forward(span(1, 4, 5))
	s.want("2: i4; partial: i5")
}

func TestFiles_AreFinishedBySize(t *testing.T) {
	t.Parallel()
	s := newShelf(t)
	s.forward(span(1, 0, 1))
	f := &files{dir: s.dir, now: func() time.Time { return s.now }}
	must(t, f.open(t.Context(), "f", fed{}, nil))
	defer f.close(t.Context())
	for _, tc := range []struct {
		size int64
		next uint64
	}{{maxFileBytes - 1, 1}, {maxFileBytes, 2}} {
		f.out.size = tc.size // the file becomes sparse
		if must(t, f.upkeep(t.Context())); f.out.state.Next != tc.next {
			t.Errorf("with %d bytes, the next number is %d, want %d", tc.size, f.out.state.Next, tc.next)
		}
	}
}

func TestFiles_CompleteAnInterruptedFinish(t *testing.T) {
	t.Parallel()
	for step, want := range []string{"1: i1 i2; partial: i3", "1: i1 i2; partial: i3", "partial: i3"} {
		s := newShelf(t)
		s.forward(span(1, 0, 2))
		d := &directory{path: s.dir}
		must(t, d.save(dirState{Feed: "f", Next: 2, Finishing: true, Last: "7f3a91c2-2-0", Epoch: 1}))
		if step >= 1 {
			must(t, os.Rename(d.file(partialFile), d.numbered(1)))
		}
		if step >= 2 {
			must(t, os.Remove(d.numbered(1)))
		}
		s.forward(span(1, 0, 3))
		s.want(want)
	}
}

func TestFiles_FollowARewind(t *testing.T) {
	t.Parallel()
	running := span(2, 1, 3)
	running.Rewound = true
	snapshot := client.Batch{Epoch: 2, After: "7f3a91c2-9@01", Changes: []api.Change{{ID: "7f3a91c2-9@0a", Item: "i2"}, {ID: "7f3a91c2-9@0b", Item: "i3"}}}
	recovered := client.Batch{Epoch: 1, After: "0b5e44d1-0", Changes: []api.Change{{ID: "0b5e44d1-1-0", Item: "i2"}, {ID: "0b5e44d1-2-0", Item: "i3"}}}
	for name, tc := range map[string]struct {
		runs [][]client.Batch
		want string
	}{
		"while it runs":    {[][]client.Batch{{span(1, 0, 3), running}}, "1: i1 i2 i3; partial: i2 i3"},
		"while it is down": {[][]client.Batch{{span(1, 0, 3)}, {span(2, 1, 3)}, {span(2, 1, 3)}}, "1: i1 i2 i3; partial: i2 i3"},
		"to a snapshot":    {[][]client.Batch{{span(1, 0, 3)}, {snapshot}, {snapshot}}, "1: i1 i2 i3; partial: i2 i3"},
		"after an upgrade": {[][]client.Batch{{span(0, 0, 3)}, {span(2, 1, 3)}}, "1: i1 i2 i3; partial: i2 i3"},
		"without epochs":   {[][]client.Batch{{span(0, 0, 3)}, {span(0, 1, 3)}}, "1: i1 i2 i3; partial: i2 i3"},
		"after a recovery": {[][]client.Batch{{span(1, 0, 3)}, {recovered}}, "1: i1 i2 i3; partial: i2 i3"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShelf(t)
			for _, batches := range tc.runs {
				must(t, s.run("f", stream{batches: batches, checkpoint: after(3)}))
			}
			s.want(tc.want)
		})
	}
}

func TestFiles_AnUpgradeIsNoRewind(t *testing.T) {
	t.Parallel()
	s := newShelf(t)
	s.forward(span(0, 0, 2))
	s.forward(span(1, 0, 3))
	s.want("partial: i1 i2 i3")
}

func TestFiles_BelongToOneFeed(t *testing.T) {
	t.Parallel()
	s := newShelf(t)
	refuse := func() error {
		for _, tc := range []struct{ feed, cluster, want string }{{"g", "a", `the feed "f"`}, {"f", "b", `the cluster "a"`}} {
			if err := s.run(tc.feed, stream{cluster: tc.cluster}); err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("feed %s of %s: %v, want %s", tc.feed, tc.cluster, err, tc.want)
			}
		}
		return nil
	}
	must(t, s.run("f", stream{cluster: "a", hold: refuse}))
	must(t, refuse())
}

func TestFiles_HaveOneWriter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, second := newShelf(t), make(chan error)
		must(t, s.run("f", stream{batches: []client.Batch{span(1, 0, 2)}, hold: func() error {
			go func() { second <- s.run("f", stream{batches: []client.Batch{span(1, 0, 3)}}) }()
			<-time.After(time.Minute)
			s.want("partial: i1 i2")
			return nil
		}}))
		must(t, <-second)
		s.want("partial: i1 i2 i3")
	})
}

func TestFiles_OfAnEarlierReleaseContinue(t *testing.T) {
	t.Parallel()
	s := newShelf(t)
	s.put("000000007.ndjson", someChanges(2), "")
	s.put(partialFile, someChanges(3)[2:], `{"id":`)
	s.forward(span(1, 1, 2))
	s.forward(span(1, 1, 4))
	s.now = s.now.Add(maxFileAge)
	s.forward(span(1, 4, 4))
	s.want("7: i1 i2; 8: i3 i4")

	other := newShelf(t) // Nothing says which feed has written such files, so their last line must not hide changes.
	other.put(partialFile, []api.Change{{ID: "7f3a91c2-9-0", Item: "x"}}, "")
	other.forward(span(1, 0, 1))
	other.forward(span(1, 0, 2))
	other.want("partial: x i1 i2")
}

func TestPositions_AreOrderedAsInAFeed(t *testing.T) {
	t.Parallel()
	ordered := []string{"7f3a91c2-9-2", "7f3a91c2-9-10", "7f3a91c2-9@01", "7f3a91c2-9@0100", "7f3a91c2-9@ff", "7f3a91c2-9", "7f3a91c2-10-0"}
	for i, a := range ordered {
		for j, b := range ordered {
			if reaches(a, b) != (i >= j) {
				t.Errorf("reaches(%s, %s) is %v", a, b, i < j)
			}
		}
	}
	if slices.ContainsFunc([]string{"", "0b5e44d1-1", "7f3a91c2-x"}, func(id string) bool { return reaches("7f3a91c2-9", id) || reaches(id, "7f3a91c2-0") }) {
		t.Error("a position of another history, or none, has an order")
	}
}
