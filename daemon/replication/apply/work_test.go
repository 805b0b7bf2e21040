package apply

import (
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/testenv"
)

// withArticles writes and indexes items of 49 KB, each with 7,000 different words. It returns the records that delete them.
func (g *group) withArticles(count int) (deletions []command.Record) {
	var text strings.Builder
	for word := range 7000 {
		fmt.Fprintf(&text, "w%05d ", word)
	}
	for i := range count {
		id := fmt.Sprint("a", i)
		g.write(doc(id, `{"body":"`+text.String()+`"}`))
		deletions = append(deletions, command.Delete{ID: id})
	}
	return deletions
}

func (g *group) defaultIndex() entity.Index { return g.m.indexes[entity.DefaultCollection().ID].Index }

func TestEntry_TakesABoundedNumberOfTermsOutOfTheIndex(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const articles = 100
	g := newCurrentGroup(t)
	defer g.close()
	g.write(g.withArticles(articles)...)

	steps := 0
	for left := uint32(articles); left > 0; steps++ {
		pending := g.defaultIndex().Pending
		if removed := left - pending; removed == 0 || removed > articles/2 {
			t.Fatalf("step %d has removed %d of %d articles from the index", steps, removed, left)
		}
		left = pending
		g.write(command.Index{Most: StepItems})
	}
	if err := g.scrub(); err != nil || g.defaultIndex().Items != 0 {
		t.Errorf("%d items are left in the index; error %v", g.defaultIndex().Items, err)
	}
}

// Members of release 0.4.0 may still take part, and must reach the same state.
func TestEntry_TakesAllTermsOutOfTheIndexUntilTheLogAllowsTheBound(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	feature := g.next(command.EncodeFeature(ident.Eager &^ ident.CapWork))
	if err := g.m.Apply([]*Run{{Entries: []*pb.Entry{feature}}}); err != nil {
		t.Fatal(err)
	}

	g.write(g.withArticles(60)...)
	if x := g.defaultIndex(); x.Pending != 0 || x.Items != 0 {
		t.Errorf("%d items are pending, and %d in the index", x.Pending, x.Items)
	}
}

func TestBatch_EndsAfterItHasReadEnoughFormerItems(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()
	const items, itemBytes = 300, 60_000
	for i := range items {
		g.write(doc(fmt.Sprint(i), `{"blank":"`+strings.Repeat(" ", itemBytes)+`"}`))
	}

	run := &Run{}
	for i := range items {
		e := g.next(payload(command.Write{Records: []command.Record{command.Delete{ID: fmt.Sprint(i)}}}))
		*e.Index += uint64(i)
		run.Entries = append(run.Entries, e)
	}
	more, err := g.m.batch([]*Run{run})
	if read := len(run.Outcomes) * itemBytes; err != nil || !more || read > maxReplacedBytes+itemBytes {
		t.Errorf("the first batch has %d of %d deletions; error %v", len(run.Outcomes), items, err)
	}
}

func TestReplaced_EstimatesTheBytesOfTheFormerItems(t *testing.T) {
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()
	var deletions, shrinks, creations, signals []command.Record
	for i := range 64 {
		id := fmt.Sprint(i)
		g.write(doc(id, `{"blank":"`+strings.Repeat(" ", 10_000)+`"}`))
		deletions = append(deletions, command.Delete{ID: id})
		shrinks = append(shrinks, doc(id, `{}`))
		creations = append(creations, doc("new"+id, `{}`))
		signals = append(signals, view(id))
	}

	for name, c := range map[string]struct {
		records []command.Record
		want    int
	}{
		"deletions": {deletions, 640_000}, "smaller items": {shrinks, 640_000}, "new items": {creations, 0}, "signals": {signals, 0},
		"deletions among signals": {append(signals, deletions...), 640_000},
	} {
		got := Replaced(g.store.NewView, command.EncodeWrite(command.Write{Records: c.records}))
		if got < c.want || got > c.want*11/10 {
			t.Errorf("%s replace %d bytes, want about %d", name, got, c.want)
		}
	}
}
