//go:build soak

package shapes

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/testenv/compat"
)

var items = flag.Int("items", 0, "the number of items in each run; 0: as few as each test needs")

const (
	mib = 1 << 20
	// slack is the counted work that says nothing about a shape: scrapes and polls.
	slack = 8 * mib
)

func planOf(s Shape, size int) Plan {
	return Plan{Shape: s, Items: cmp.Or(*items, 80), Size: size}
}

func shapeNamed(name string) Shape {
	return All[slices.IndexFunc(All, func(s Shape) bool { return s.Name == name })]
}

// atMost fails the test if work exceeds a multiple of a reference.
func atMost(t *testing.T, operation string, work Work, factor float64, reference Work, what string) {
	t.Helper()
	t.Logf("%s: %.2f of its limit", operation, work.Counted()/(factor*reference.Counted()+slack))
	if work.Counted() > factor*reference.Counted()+slack {
		t.Errorf("%s allocates %.1f MiB and commits %.1f MiB, which is more than %v times the %.1f and %.1f MiB %s",
			operation, work.Allocated/mib, work.Committed/mib, factor, reference.Allocated/mib, reference.Committed/mib, what)
	}
}

// eachAtMostTwice fails the test if an operation takes more than twice as much work as in reference.
func eachAtMostTwice(t *testing.T, report, reference Report, what string) {
	t.Helper()
	for _, operation := range report.Operations {
		charged := report.chargedTo(operation)
		atMost(t, strings.Join(charged, "+"), report.total(charged), 2, reference.total(charged), what)
	}
}

// byKind adds up the operations that change the index. Postings are merged once enough of them have gathered, so with small items one
// operation leaves work to the next, which it does itself with large ones.
func byKind(r Report) map[string]Work {
	kinds := map[string]Work{}
	for operation, work := range r.Work {
		switch operation {
		case "write", "replace", "write_one", "patch", "index":
			operation = "writing"
		case "delete", "delete_one", "delete_by_filter":
			operation = "deleting"
		}
		kinds[operation] = kinds[operation].plus(Work{}, work)
	}
	return kinds
}

func TestSoak_WorkFollowsTheBytesOfTheItems(t *testing.T) {
	current, cheapest, previous := thisVersion(t), release(t, withoutColumns), release(t, withAllColumns)
	for _, s := range All {
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			plan := planOf(s, s.Largest/10)
			released := Run(t, cheapest, plan)
			small := Run(t, current, plan)

			// A block cache miss allocates, so the large items must fit in the cache as well as the small ones do.
			largePlan := planOf(s, s.Largest)
			largePlan.Settings = "state: {cache: 320MiB}\n"
			large := Run(t, current, largePlan)

			eachAtMostTwice(t, small, released, "of "+cheapest.Name)
			smallByKind, largeByKind := byKind(small), byKind(large)
			for kind, work := range largeByKind {
				// This shape has so many terms that merging them is most of the work, which grows a little faster than their number.
				// So the reference is a release that has to merge as many.
				if s.Name == "different_names" && kind == "writing" {
					merging := Run(t, cheapest, largePlan)
					atMost(t, kind, work, 2, byKind(merging)[kind], "of "+cheapest.Name)
					continue
				}
				atMost(t, kind, work, 12, smallByKind[kind], "for a tenth of the size")
			}

			// A start reads the log again, and a conversion does a part of what a write does.
			reference := released.Work["write"].plus(Work{}, released.Work["restore"])
			for _, from := range []Build{cheapest, previous} {
				atMost(t, "the upgrade from "+from.Name, Upgrade(t, from, current, plan), 2, reference, "of a write and a restore")
			}
		})
	}
}

// Columns store values up to some sizes, and readers find larger ones in the items.
func TestSoak_NoSizeIsACliff(t *testing.T) {
	current := thisVersion(t)
	for _, threshold := range []struct {
		shape        string
		below, above int
	}{
		{"long_texts", 250, 270},
		{"similar_texts", 250, 270},
		{"nested_lists", 330, 360},
		{"shared_maps", 60, 70},
		{"shared_maps", 490, 530},
	} {
		t.Run(threshold.shape, func(t *testing.T) {
			t.Parallel()
			plan := Plan{Shape: shapeNamed(threshold.shape), Items: cmp.Or(*items, 300), Size: threshold.below}
			below := Run(t, current, plan)
			plan.Size = threshold.above
			above := Run(t, current, plan)
			eachAtMostTwice(t, above, below, "just below the threshold")
		})
	}
}

// A held upgrade can be rolled back to the last release. Each version then reads and changes the columns that the other one has stored.
func TestSoak_ResultsStayExactOnTheWayBack(t *testing.T) {
	current, previous := thisVersion(t), release(t, compat.Latest)
	for _, name := range []string{"user_maps", "similar_texts"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shape := shapeNamed(name)
			r := newRun(t, previous, planOf(shape, shape.Largest/40))
			r.start(previous)
			r.load()

			r.env = []string{config.EnvHoldUpgrade + "=true"}
			for revision, build := range []Build{current, previous, current} {
				r.end(syscall.SIGTERM)
				r.start(build)
				r.checkReads()
				r.write("replace", r.batches(0, r.Items/2, revision+1))
				r.checkReads()
			}

			r.build = current
			r.restore() // A restore scrubs the state.
		})
	}
}

// The release runs out of memory while it applies such a deletion, and again at each start.
func TestSoak_DeletionInTheLogOfTheReleaseIsAppliedInLittleMemory(t *testing.T) {
	current, previous := thisVersion(t), release(t, withAllColumns)
	plan := Plan{Shape: shapeNamed("user_maps"), Items: min(cmp.Or(*items, 200), api.MaxDeleted), Size: 2000}
	r := newRun(t, previous, plan)
	r.start(previous)
	r.load()

	// The entry is on the disk as soon as the applier has begun to collect its changes.
	var ids []string
	for id := range r.table {
		ids = append(ids, id)
	}
	body, err := json.Marshal(map[string]any{"ids": ids})
	r.must(err)
	r.awaitQuiet()
	before := r.work()
	sent := make(chan error, 1)
	go func() { sent <- r.send(http.MethodPost, "/deletions", body, nil) }()
	r.awaitAllocations(before.Allocated + 100*mib)
	r.end(syscall.SIGKILL)
	if err := <-sent; err == nil {
		t.Fatal("the release has completed the deletion before it was killed")
	}

	r.start(current)
	r.awaitQuiet()
	var left struct{ Matches int }
	r.must(r.send(http.MethodGet, "/search?filter=price:*&consistency=linearizable", nil, &left))
	peak := r.work().Peak / mib
	t.Logf("the member has started within %.0f MiB", peak)
	if left.Matches != 0 || peak > 512 {
		t.Errorf("%d items are left, and the member has taken %.0f MiB; want none, and at most 512 MiB", left.Matches, peak)
	}
}

// awaitAllocations waits until the process has allocated so many bytes since its start.
func (m *member) awaitAllocations(bytes float64) {
	m.t.Helper()
	m.poll(func() error {
		if allocated := m.work().Allocated; allocated < bytes {
			return fmt.Errorf("the member has allocated %.0f bytes, want %.0f", allocated, bytes)
		}
		return nil
	})
}
