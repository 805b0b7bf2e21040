package apply

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sys/unix"

	"github.com/tidaldb/tidal/daemon/command"
)

const benchItems = 1 << 20

// BenchmarkApply applies signals to a million items, in memory. A run is one entry of so many signals. To see
// what the digest of the state costs, apply testenv/cluster/testdata/undigested.patch and run it again.
func BenchmarkApply(b *testing.B) {
	for _, keys := range []string{"uniform", "zipf"} {
		for _, n := range []int{1, 256, 2048} {
			b.Run(fmt.Sprintf("keys=%s/signals=%d", keys, n), func(b *testing.B) {
				rng := rand.New(rand.NewPCG(1, 2))
				draw := func() uint64 { return rng.Uint64N(benchItems) }
				if keys == "zipf" {
					draw = rand.NewZipf(rng, 1.1, 1, benchItems-1).Uint64
				}
				benchApply(b, n, draw)
			})
		}
	}
}

func benchApply(b *testing.B, n int, draw func() uint64) {
	g := newGroup(b)
	defer g.close()
	next := func() *Run {
		encoded := make([][]byte, n)
		for i := range encoded {
			encoded[i] = command.EncodeWrite(command.Write{Records: []command.Record{view(fmt.Sprintf("item-%07d", draw()))}})
		}
		return &Run{Entries: []*pb.Entry{g.next(command.EncodeWrites(stamp, encoded))}}
	}
	b.ReportAllocs()
	signals := 0
	for b.Loop() {
		b.StopTimer()
		run := next()
		b.StartTimer()
		if err := g.m.Apply([]*Run{run}); err != nil {
			b.Fatal(err)
		}
		signals += n
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(signals), "ns/signal")
}

// BenchmarkApply_Users compares signals that name a user with signals that do not: 10,000 users, 20,000 items. Each run is
// one entry of 256 signals. Compare the CPU times, which include the work of the store in the background.
func BenchmarkApply_Users(b *testing.B) {
	const items, signals = 20_000, 256
	for _, users := range []int{0, 10_000} {
		b.Run(fmt.Sprintf("users=%d", users), func(b *testing.B) {
			g := newGroup(b)
			defer g.close()
			g.numbered(b)
			for i := 0; i < items; i += 1000 {
				var w command.Write
				for j := range 1000 {
					w.Records = append(w.Records, doc(fmt.Sprintf("item-%07d", i+j), `{}`))
				}
				g.write(w.Records...)
			}
			rng := rand.New(rand.NewPCG(1, 2))
			index := g.store.Position().Applied.Index
			draw := func(runs int) (all []*Run) {
				for range runs {
					encoded := make([][]byte, signals)
					for i := range encoded {
						s := view(fmt.Sprintf("item-%07d", rng.IntN(items)))
						if users > 0 {
							s.User = fmt.Sprintf("user-%07d", rng.IntN(users))
						}
						encoded[i] = command.EncodeWrite(command.Write{Records: []command.Record{s}})
					}
					index++
					all = append(all, &Run{Entries: []*pb.Entry{entry(index, command.EncodeWrites(stamp, encoded))}})
				}
				return all
			}
			apply := func(runs []*Run) {
				for _, r := range runs {
					if err := g.m.Apply([]*Run{r}); err != nil {
						b.Fatal(err)
					}
				}
			}
			apply(draw(1000)) // users have some 25 items each
			runs := draw(b.N)
			b.ResetTimer()
			start := cpuTime(b)
			apply(runs)
			b.ReportMetric(float64(cpuTime(b)-start)/float64(b.N*signals), "cpu-ns/signal")
		})
	}
}

// cpuTime returns the CPU time that the process has used, in nanoseconds.
func cpuTime(b *testing.B) int64 {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t); err != nil {
		b.Fatal(err)
	}
	return t.Nano()
}

// BenchmarkApply_Items writes new items, 100 per entry, and indexes them: films with a title and some attributes, abstracts
// of 200 words from a vocabulary as large as that of a language, and texts that consist of random characters.
func BenchmarkApply_Items(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 2))
	frequent := rand.NewZipf(rng, 1.2, 4, 200_000)
	words := func(n int) string {
		var s strings.Builder
		for range n {
			fmt.Fprintf(&s, "%s ", strconv.FormatUint(frequent.Uint64()*0x9e3779b1%1e9, 36))
		}
		return s.String()
	}
	random := func(n int) string {
		s := make([]byte, n)
		for i := range s {
			s[i] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_"[rng.IntN(64)]
		}
		return string(s)
	}
	const entryItems = 100
	for _, kind := range []struct {
		name  string
		attrs func() string
	}{
		{"films", func() string {
			return fmt.Sprintf(`{"director":%q,"genre":"g%d","rating":%d,"title":%q}`, words(2), rng.IntN(20), rng.IntN(100), words(3))
		}},
		{"abstracts", func() string { return fmt.Sprintf(`{"text":%q,"title":%q}`, words(200), words(10)) }},
		{"random", func() string { return fmt.Sprintf(`{"text":%q}`, random(10_000)) }},
	} {
		for _, indexed := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/indexed=%t", kind.name, indexed), func(b *testing.B) {
				g := newGroup(b)
				defer g.close()
				if indexed {
					g.numbered(b)
				}
				n, bytes := 0, 0
				draw := func(runs int) (writes [][]command.Record) {
					bytes = 0
					for range runs {
						var w []command.Record
						for range entryItems {
							d := doc(fmt.Sprintf("item-%07d", n), kind.attrs())
							n++
							bytes += len(d.Attrs)
							w = append(w, d)
						}
						writes = append(writes, w)
					}
					return writes
				}
				apply := func(writes [][]command.Record) {
					for _, w := range writes {
						g.write(w...)
						for indexed && g.unindexed() > 0 {
							g.write(command.Index{Most: 256})
						}
					}
				}
				apply(draw(20))
				writes := draw(b.N)
				b.ResetTimer()
				start := cpuTime(b)
				apply(writes)
				b.ReportMetric(float64(cpuTime(b)-start)/float64(b.N*entryItems), "cpu-ns/item")
				b.ReportMetric(float64(bytes)/float64(b.N*entryItems), "bytes/item")
			})
		}
	}
}

// unindexed returns about how many items are not indexed yet.
func (g *group) unindexed() uint64 {
	view := g.store.NewView()
	items, err := Unindexed(view)
	if err := errors.Join(err, view.Close()); err != nil {
		g.t.Fatal(err)
	}
	return items
}
