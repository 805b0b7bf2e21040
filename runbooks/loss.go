package runbooks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	lostCollection        = "drills-lost"
	lostShardedCollection = "drills-lost-sharded"
	// lossItems is how many items each of these collections gets before the full backup, and again after it.
	lossItems = 100
	lossUsers = 5
)

// RestoreCollection returns the drill that restores an accidentally deleted collection. It requires Args.Loss
// and is not part of `drill run all`.
func RestoreCollection() Runbook {
	return Runbook{
		Name: "restore-a-collection", Goal: "Show that a deleted collection can be restored intact without losing writes to other collections",
		Runs: "tidalctl drill run restore-a-collection --local", Drill: true, Sharded: true,
		Plan: func(_ api.Status, a Args) ([]Step, error) {
			l := a.Loss
			if l == nil {
				return nil, errors.New("this drill needs its own local cluster")
			}
			restore := func(name string) func(context.Context) error {
				return func(ctx context.Context) error { return l.Restore(ctx, name, l.index) }
			}
			return []Step{
				{Name: "fill two collections", Do: l.fill, Within: time.Minute},
				{Name: "save a full backup", Do: l.Archive.Save, Writes: enough, Within: time.Minute},
				{Name: "follow the log", Do: l.Archive.Follow, Within: time.Minute},
				{Name: "write more to both collections", Do: l.fill, Within: time.Minute},
				{Name: "delete both collections by mistake", Do: l.delete, Writes: enough, Within: time.Minute},
				{Name: "the store has their last write", Do: func(ctx context.Context) error { return l.Archive.Reached(ctx, l.index) }, Within: time.Minute},
				{Name: "restore the replicated collection", Do: restore(lostCollection), Writes: enough, Within: 2 * time.Minute},
				{Name: "restore the sharded collection", Do: restore(lostShardedCollection), Writes: enough, Within: 2 * time.Minute},
				{Name: "both collections are as they were", Do: l.compare, Within: time.Minute},
			}, nil
		},
	}
}

// Loss manages the collections that the restore-a-collection drill deletes. It can be used for only one run.
type Loss struct {
	Client  *client.Client
	Archive Archive
	// Restore restores collection as of the given log index, from Archive's store into Client's cluster.
	Restore func(ctx context.Context, collection string, index uint64) error

	items  int      // number of items in each collection
	index  uint64   // log index of the last write to either collection
	before []string // what describe returned before the deletion
}

// fill adds lossItems items to both collections, with all kinds of data.
func (l *Loss) fill(ctx context.Context) error {
	var items []client.Item[map[string]int]
	var embeddings []client.Embedding
	var signals []client.Signal
	for n := l.items; n < l.items+lossItems; n++ {
		id := fmt.Sprint("item-", n)
		items = append(items, client.Item[map[string]int]{ID: id, Attrs: map[string]int{"number": n}})
		embeddings = append(embeddings, client.Embedding{Item: id, Vector: []float32{1, float32(n)}})
		signals = append(signals, client.Signal{Item: id, Type: signal, User: fmt.Sprint("user-", n%lossUsers), Weight: float64(1 + n)})
	}
	l.items += lossItems
	for _, name := range []string{lostCollection, lostShardedCollection} {
		c := client.NewCollection[map[string]int](l.Client, name)
		schema := api.Schema{HalfLife: "24h", Signals: map[string]api.SignalType{signal: {Weight: 2}}, Attributes: map[string]string{"number": "number"},
			Dimension: 2, Sharded: name == lostShardedCollection}
		for _, write := range []func() (client.Written, error){
			func() (client.Written, error) { return c.Declare(ctx, schema) },
			func() (client.Written, error) { return c.PutItems(ctx, items) },
			func() (client.Written, error) { return c.PutEmbeddings(ctx, embeddings) },
			func() (client.Written, error) { return c.AddSignals(ctx, signals) },
			func() (client.Written, error) { return c.Hide(ctx, "user-0", items[lossItems-1].ID) },
		} {
			written, err := write()
			if err != nil {
				return fmt.Errorf("write to %s: %w", name, err)
			}
			l.index = max(l.index, written.Index)
		}
	}
	return nil
}

func (l *Loss) delete(ctx context.Context) (err error) {
	l.before, err = l.describe(ctx)
	if err != nil {
		return err
	}
	for _, name := range []string{lostCollection, lostShardedCollection} {
		var seen api.CollectionAnswer
		err := client.Retry(ctx, func(ctx context.Context) (err error) {
			if seen.Name == "" {
				seen, _, err = l.Client.CurrentCollection(ctx, name)
			}
			if err == nil {
				_, _, err = l.Client.DeleteCollectionIf(ctx, seen)
			}
			return err
		})
		if err != nil && !client.IsNotFound(err) { // It is missing if an earlier attempt has deleted it.
			return fmt.Errorf("delete %s: %w", name, err)
		}
	}
	return nil
}

func (l *Loss) compare(ctx context.Context) error {
	after, err := l.describe(ctx)
	if err != nil {
		return err
	}
	if difference := firstDifference(l.before, after); difference != "" {
		return &CommandError{Exit: exitcode.DrillFailed, Why: difference}
	}
	return nil
}

// firstDifference describes the first line that appears in only one of two sorted lists. It returns "" if
// they are equal.
func firstDifference(before, after []string) string {
	for i := range max(len(before), len(after)) {
		switch {
		case i == len(after), i < len(before) && before[i] < after[i]:
			return "missing after the restore: " + before[i]
		case i == len(before), before[i] != after[i]:
			return "new after the restore: " + after[i]
		}
	}
	return ""
}

// describe returns both collections' settings, rows and feeds as sorted lines, omitting timestamps and log
// positions.
func (l *Loss) describe(ctx context.Context) (all []string, err error) {
	for _, name := range []string{lostCollection, lostShardedCollection} {
		var lines []string
		err := client.Retry(ctx, func(ctx context.Context) (err error) {
			lines, err = l.describeOne(ctx, name)
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
		all = append(all, lines...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil // A snapshot that resumes may repeat interactions.
}

func (l *Loss) describeOne(ctx context.Context, name string) (lines []string, err error) {
	var applied uint64
	for _, user := range []string{"", "user-0", "user-1"} {
		query := url.Values{"collection": {name}, "limit": {"50"}, "consistency": {api.ConsistencyLinearizable}, "require": {"complete"}}
		if user != "" {
			query.Set("user", user)
			query.Set("order", "score") // Personalized ranking uses a panel that is built in the background. Its rows are compared below.
		}
		feed, _, err := l.Client.Ranking(ctx, query)
		if err != nil {
			return nil, err
		}
		applied = feed.AppliedIndex
		for i, item := range feed.Results {
			lines = append(lines, fmt.Sprintf("%s has %s at position %d of the feed for %q", name, item.ID, i+1, user))
		}
	}
	q := client.FeedQuery{Feed: api.DefaultFeed, After: api.AfterSnapshot, Only: url.Values{"collection": {name}, "include": {api.IncludeAll}}}
	for behind := true; behind; { // Another member may respond, and may not have applied the last writes yet.
		var rows []string
		err = l.Client.Follow(ctx, q, func(b client.Batch) error {
			for _, row := range b.Changes {
				behind = row.AsOf < applied
				if behind || row.Phase == "end" {
					return io.EOF
				}
				row.ID, row.At, row.AsOf = "", nil, 0
				text, err := json.Marshal(row)
				if err != nil {
					return err
				}
				rows = append(rows, string(text))
			}
			return nil
		})
		if !errors.Is(err, io.EOF) {
			return nil, err
		}
		if !behind {
			lines = append(lines, rows...)
		}
	}
	return lines, nil
}
