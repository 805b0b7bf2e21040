//go:build unix

package query_test

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

var (
	personalStore  = flag.String("personal.store", "", "directory that keeps the store of BenchmarkPersonal between runs")
	personalItems  = flag.Int("personal.items", 100_000, "the number of items in BenchmarkPersonal")
	personalOthers = flag.Int("personal.others", 0, "the number of further users in BenchmarkPersonal, with 2 to 6 items each")
)

const personalUsers = 4000

// popularItem returns the id of an item. The popular ones are spread over the order of creation.
func popularItem(rng *rand.Rand) string {
	return fmt.Sprint("i", skewed(rng, *personalItems)*7919%*personalItems)
}

func someView(rng *rand.Rand) command.Record {
	return command.Signal{User: userName(rng.IntN(personalUsers)), Item: popularItem(rng), Type: "view", Milli: 1000}
}

// personalGroup returns a store in which each user has about 50 items. Every tenth user dislikes one.
func personalGroup(b *testing.B, dir string) *group {
	opts := state.Options{FS: vfs.Default, Dir: filepath.Join(dir, "state")}
	_, err := os.Stat(opts.Dir)
	empty := errors.Is(err, fs.ErrNotExist)
	if empty {
		genesis := membership.Genesis{Members: []membership.Member{{ID: 1, Name: "a", Incarnation: ident.Incarnation{1}, Role: membership.RoleVoter}}}
		pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: genesis.ConfState()}
		err = state.Create(opts, pos, func(b *state.Batch) error { return apply.Bootstrap(b, genesis.Roster()) })
	}
	g := &group{t: b}
	if err == nil {
		g.store, err = state.Open(opts)
	}
	if err == nil {
		g.m, err = apply.New(g.store)
	}
	if err != nil {
		b.Fatal(err)
	}
	g.next = g.store.Position().Applied.Index + 1
	if !empty {
		return g
	}
	for _, feature := range []ident.Capabilities{ident.CapSearch, ident.CapInteractions, ident.CapFinding} {
		g.add(command.EncodeFeature(feature))
	}
	g.declareDislikes()
	rng := rand.New(rand.NewPCG(1, 2))
	words := func(n int) string {
		var all []string
		for range n {
			w := skewed(rng, 26*26*26)
			all = append(all, fmt.Sprintf("w%c%c%co", 'a'+w%26, 'a'+w/26%26, 'a'+w/26/26))
		}
		return strings.Join(all, " ")
	}
	load := func(n int, record func(i int) command.Record) {
		const batch = 200
		for from := 0; from < n; from += batch {
			var records []command.Record
			for i := range batch {
				records = append(records, record(from+i))
			}
			if g.write(records...); len(g.batch) == 20 {
				g.apply()
			}
		}
		g.index(256)
	}
	load(*personalItems, func(i int) command.Record {
		if i >= 100_000 { // Indexing a million texts would take minutes.
			return command.Item{ID: fmt.Sprint("i", i), Attrs: []byte("{}")}
		}
		return command.Item{ID: fmt.Sprint("i", i), Attrs: fmt.Appendf(nil, `{"about":%q,"title":%q}`, words(12), words(4))}
	})
	user, left := personalUsers, 0
	load(4**personalOthers, func(int) command.Record {
		if left == 0 {
			user, left = user+1, 2+rng.IntN(5)
		}
		left--
		return command.Signal{User: userName(user), Item: popularItem(rng), Type: "view", Milli: 1000}
	})
	load(50*personalUsers, func(int) command.Record { return someView(rng) })
	load(personalUsers/10, func(i int) command.Record {
		return command.Signal{User: userName(10 * i), Item: popularItem(rng), Type: "no", Milli: 1000}
	})
	if _, err := g.store.Flush(); err != nil {
		b.Fatal(err)
	}
	return g
}

// BenchmarkPersonal measures feeds while a signal is written after every tenth one. The figures include these writes.
func BenchmarkPersonal(b *testing.B) {
	g, rng := personalGroup(b, cmp.Or(*personalStore, b.TempDir())), rand.New(rand.NewPCG(3, 4))
	defer g.close()
	for _, kind := range []string{"user", "dislike", "like"} {
		b.Run(kind, func(b *testing.B) {
			feed := func(i int) {
				if i%10 == 0 {
					g.write(someView(rng))
					g.apply()
				}
				r := query.FeedRequest{Collection: "default", Limit: 20, Now: now, Personal: true, Unseen: true}
				switch user := 10 * rng.IntN(personalUsers/10); kind {
				case "user":
					r.User = userName(user + 1 + rng.IntN(9))
				case "dislike":
					r.User = userName(user)
				default:
					r.Like = []string{popularItem(rng)}
				}
				g.personalFeed(b, r)
			}
			for i := range 300 { // until the caches are made
				feed(i)
			}
			b.ReportAllocs()
			before := processTime(b)
			for i := 0; b.Loop(); i++ {
				feed(i)
			}
			b.ReportMetric(float64((processTime(b)-before).Microseconds())/float64(b.N), "cpu-µs/op")
		})
	}
}

// BenchmarkPersonalWrites measures what a panel adds to the processor time of applying a signal, its background task included. The
// two cases take turns, and each begins with a store that was just opened.
func BenchmarkPersonalWrites(b *testing.B) {
	const batches, signals = 1000, 32
	dir, rng := cmp.Or(*personalStore, b.TempDir()), rand.New(rand.NewPCG(5, 6))
	measure := func(withPanel bool) float64 {
		g := personalGroup(b, dir)
		defer g.close()
		feed := query.FeedRequest{Collection: "default", Limit: 20, Now: now, Personal: withPanel, Exact: true, User: userName(1)}
		g.personalFeed(b, feed)
		runtime.GC()
		before := processTime(b)
		for range batches {
			for range signals {
				g.write(command.Signal{User: userName(rng.IntN(personalUsers + *personalOthers)), Item: popularItem(rng), Type: "view", Milli: 1000})
			}
			g.apply()
		}
		g.personalFeed(b, feed) // which does what the task has left
		return float64((processTime(b) - before).Microseconds()) / (batches * signals)
	}
	var without, added []float64
	for b.Loop() {
		base := measure(false)
		without, added = append(without, base), append(added, measure(true)-base)
	}
	slices.Sort(without)
	slices.Sort(added)
	b.ReportMetric(without[len(without)/2], "cpu-µs/signal")
	b.ReportMetric(added[0], "least-added-µs")
	b.ReportMetric(added[len(added)/2], "added-µs")
	b.ReportMetric(added[len(added)-1], "most-added-µs")
}

// personalFeed reads a feed, and waits for the panel if that is being built.
func (g *group) personalFeed(b *testing.B, r query.FeedRequest) {
	for ; ; runtime.Gosched() {
		view := g.store.NewView()
		got, err := querytest.Feed(view, r)
		if err := errors.Join(err, view.Close()); err != nil || r.Personal && !got.Building && got.Order == query.ByScore {
			b.Fatalf("feed by %s, %v", got.Order, err)
		}
		if !got.Building {
			return
		}
	}
}

// processTime returns the processor time that all threads have used.
func processTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
