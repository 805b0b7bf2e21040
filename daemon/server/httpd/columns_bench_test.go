//go:build unix

package httpd_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// BenchmarkIngest_Columns sends the same lines in turns to a member that has no columns, and to one that keeps them for a reader.
// It reports the ratio of their processor times: of the writes alone, and with the reads that bring the columns up to date after
// each round. Use -benchtime 50x or more, so that both have their share of compactions.
func BenchmarkIngest_Columns(b *testing.B) {
	const items, round = 20_000, 5000
	rng := rand.New(rand.NewPCG(1, 2))
	id := func(i int) string { return fmt.Sprintf("%016x", uint64(i)*0x9e3779b97f4a7c15) }
	item := func(i int) string {
		return fmt.Sprintf(`{"kind":"item","id":%q,"title":"word%dx","brand":"b%d","price":%d}`, id(i), rng.IntN(500), rng.IntN(100), rng.IntN(1000))
	}
	for _, kind := range []string{"signals", "items"} {
		b.Run(kind, func(b *testing.B) {
			plain, read := start(b, options{}, "a")[0], start(b, options{}, "a")[0]
			load := linesOf(items, item)
			for _, n := range []*node{plain, read} {
				n.member.Activate(b, ident.CapSearch)
				spend(b, n, "/ingest", load)
			}
			const search = "/search?q=word7x&filter=price:100..&facets=brand&sort=price:asc"
			spend(b, read, search, "")
			var without, with, reading time.Duration
			for b.Loop() {
				lines := linesOf(round, func(int) string {
					if kind == "items" {
						return item(rng.IntN(items))
					}
					return fmt.Sprintf(`{"kind":"signal","item":%q,"signal":"view"}`, id(rng.IntN(items)))
				})
				without += spend(b, plain, "/ingest", lines)
				with += spend(b, read, "/ingest", lines)
				reading += spend(b, read, search, "")
			}
			b.ReportMetric(float64(without.Nanoseconds())/float64(b.N*round), "ns/line")
			b.ReportMetric(float64(with)/float64(without), "writes/plain")
			b.ReportMetric(float64(with+reading)/float64(without), "all/plain")
		})
	}
}

func linesOf(n int, line func(i int) string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(line(i) + "\n")
	}
	return b.String()
}

// spend returns the processor time of this process during a GET or, with a body, a POST.
func spend(b *testing.B, n *node, path, body string) time.Duration {
	used := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	runtime.GC() // so that no request pays for the garbage of another
	before := used()
	var resp *http.Response
	var err error
	if body == "" {
		resp, err = n.http.Get("http://" + n.addr + path)
	} else {
		resp, err = n.http.Post("http://"+n.addr+path, "application/x-ndjson", strings.NewReader(body))
	}
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK || body != "" && !strings.HasSuffix(string(answer), "\"refused\":0}\n") {
		b.Fatalf("%s: status %d, %.500s, error %v", path, resp.StatusCode, answer, err)
	}
	return used() - before
}
