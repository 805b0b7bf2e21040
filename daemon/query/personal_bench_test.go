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
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/state"
)

var personalStore = flag.String("personal.store", "", "directory that keeps the store of BenchmarkPersonal between runs")

const personalItems, personalUsers = 100_000, 4000

// popularItem returns the id of an item. The popular ones are spread over the order of creation.
func popularItem(rng *rand.Rand) string {
	return fmt.Sprint("i", skewed(rng, personalItems)*7919%personalItems)
}

func someView(rng *rand.Rand) command.Record {
	return command.Signal{User: userName(rng.IntN(personalUsers)), Item: popularItem(rng), Type: "view", Milli: 1000}
}

// personalGroup returns a store in which each user has about 50 items. Every tenth user dislikes one.
func personalGroup(b *testing.B) *group {
	opts := state.Options{FS: vfs.Default, Dir: filepath.Join(cmp.Or(*personalStore, b.TempDir()), "state")}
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
	b.Cleanup(g.close)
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
	load(personalItems, func(i int) command.Record {
		return command.Item{ID: fmt.Sprint("i", i), Attrs: fmt.Appendf(nil, `{"about":%q,"title":%q}`, words(12), words(4))}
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
	g, rng := personalGroup(b), rand.New(rand.NewPCG(3, 4))
	spent := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			b.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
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
				view := g.store.NewView()
				got, err := querytest.Feed(view, r)
				if err := errors.Join(err, view.Close()); err != nil || got.Order == query.ByScore {
					b.Fatalf("feed by %s, %v", got.Order, err)
				}
			}
			for i := range 300 { // until the caches are made
				feed(i)
			}
			b.ReportAllocs()
			before := spent()
			for i := 0; b.Loop(); i++ {
				feed(i)
			}
			b.ReportMetric(float64((spent()-before).Microseconds())/float64(b.N), "cpu-µs/op")
		})
	}
}
