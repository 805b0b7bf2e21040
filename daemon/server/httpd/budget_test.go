package httpd_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

func TestRates_RefuseAKeyWhereItsRequestEnters(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{peerKey: []byte("secret"), keys: keysByRole(), rates: map[string]int{keysByRole()["search"].Name: 1}}, "a", "b")
	var g got
	for range 100 {
		g = nodes[1].get("/feed?region=a", "Authorization", "Bearer search")
		if g.status != http.StatusOK {
			break
		}
	}
	wantProblem(t, g, api.CodeOverloaded)
	if g.header.Get("Retry-After") != "1" {
		t.Errorf("Retry-After is %q, want 1", g.header.Get("Retry-After"))
	}
	if g := nodes[1].get("/feed", "Authorization", "Bearer read"); g.status != http.StatusOK {
		t.Errorf("another key: %d %s", g.status, g.body)
	}
	if g := nodes[0].get("/feed", "Authorization", "Bearer search"); g.status != http.StatusOK {
		t.Errorf("the member that the requests were forwarded to has counted them: %d %s", g.status, g.body)
	}
}

func TestServer_SendsALargePageInPieces(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{}, "a", "b")
	const items = 15
	for i := range items {
		nodes[0].do("POST", "/items", fmt.Sprintf(`{"id":"i%d","body":%q}`, i, strings.Repeat("x", 60_000)))
	}
	if g := nodes[0].do("HEAD", "/feed", ""); g.status != http.StatusOK {
		t.Errorf("HEAD: %d", g.status)
	}
	for i, path := range []string{"/feed", "/feed?region=a"} {
		g := nodes[i].get(path)
		feed := decode[api.FeedAnswer](t, g)
		if len(feed.Results) != items || feed.Order != api.OrderScore || g.header.Get("Content-Type") != "application/json" {
			t.Errorf("%s: %d results in the order %q, header %v", path, len(feed.Results), feed.Order, g.header)
		}
	}
}

// expensiveSearch returns request number i of a client that wants to hurt. Its attributes are new, so no cache has them.
func expensiveSearch(i int64) string {
	list := func(n int, separator, format string) string {
		all := make([]string, n)
		for j := range all {
			all[j] = fmt.Sprintf(format, i*1000+int64(j))
		}
		return url.QueryEscape(strings.Join(all, separator))
	}
	long := strings.Repeat("w", 240)
	return "/search?limit=1000&" + []string{
		"filter=" + list(16, ",", "-"+strings.Repeat(long, 4)+"%d:1.."),
		"facets=" + list(16, ",", long+"%d") + "&bounds=" + list(16, ",", "b%d") + "&sort=" + list(4, ",", "s%d:asc"),
		"explain&highlight=title,body&offset=10000&q=common+" + list(63, " ", "wodr%dx"),
		"q=%22common+text%22&highlight=body&facets=brand&selectable&filter=brand:*,price:" + list(256, "|", "0.%[1]d..9%[1]d"),
	}[i%4]
}

// BenchmarkSearch_BesideAnExpensiveKey reports the 99th percentile of the time of ordinary searches, alone and while 16 clients
// with another key send the most expensive ones. Their ratio is to stay below 2. Use -benchtime 2000x or more.
func BenchmarkSearch_BesideAnExpensiveKey(b *testing.B) {
	n := start(b, options{keys: keysByRole()}, "a")[0]
	n.member.Activate(b, ident.CapSearch|ident.CapFinding|ident.CapCatalog)
	for first := 0; first < 20_000; first += 1000 {
		items := make([]string, 1000)
		for i := range items {
			id := first + i
			items[i] = fmt.Sprintf(`{"id":"i%d","title":"common word%dx","body":%q,"brand":"b%d","price":%d}`, id, id%500, strings.Repeat("common text ", 20), id%97, id)
		}
		if g := n.do("POST", "/items", "["+strings.Join(items, ",")+"]", "Authorization", "Bearer write"); g.status != http.StatusOK {
			b.Fatalf("load: %d %s", g.status, g.body)
		}
	}
	for n.get("/search?require=complete", "Authorization", "Bearer read").status != http.StatusOK {
		wait, err := n.member.Replica().Begin(command.EncodeWrite(command.Write{Records: []command.Record{command.Index{Most: 256}}}), consensus.AckQuorum)
		if err == nil {
			_, err = wait(b.Context())
		}
		if err != nil {
			b.Fatal(err)
		}
	}
	search := func(i int) time.Duration {
		<-time.After(time.Millisecond) // The requests of users do not follow each other without a gap.
		began := time.Now()
		g := n.get(fmt.Sprintf("/search?q=word%dx&filter=price:100..&facets=brand&require=complete", i%500), "Authorization", "Bearer read")
		if g.status != http.StatusOK {
			b.Fatalf("an ordinary search: %d %s", g.status, g.body)
		}
		return time.Since(began)
	}
	for i := range 500 {
		search(i)
	}

	ctx, cancel := context.WithCancel(b.Context())
	var clients sync.WaitGroup
	var sent atomic.Int64
	greedy := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}}
	for range 16 {
		clients.Go(func() {
			for ctx.Err() == nil {
				req, _ := http.NewRequestWithContext(ctx, "GET", "http://"+n.addr+expensiveSearch(sent.Add(1)), nil)
				req.Header.Set("Authorization", "Bearer search")
				if resp, err := greedy.Do(req); err == nil {
					_, _ = io.Copy(io.Discard, resp.Body)
					_ = resp.Body.Close()
					if resp.StatusCode == http.StatusBadRequest {
						b.Errorf("%.100s is beyond the limits", req.URL)
						return
					}
				}
			}
		})
	}
	var beside, alone []time.Duration
	for b.Loop() {
		beside = append(beside, search(len(beside)))
	}
	cancel()
	clients.Wait()
	greedy.CloseIdleConnections()
	for i := range beside {
		alone = append(alone, search(i))
	}
	// The control is a core that only computes, which shows what the schedulers of the runtime and the system cost on this machine.
	var done atomic.Bool
	clients.Go(func() {
		for !done.Load() {
			sent.Add(1)
		}
	})
	var control []time.Duration
	for i := range beside {
		control = append(control, search(i))
	}
	done.Store(true)
	clients.Wait()
	slices.Sort(control)
	slices.Sort(beside)
	slices.Sort(alone)
	p50, p99 := len(alone)/2, len(alone)*99/100
	b.ReportMetric(float64(alone[p50].Microseconds()), "p50-alone-µs")
	b.ReportMetric(float64(beside[p50].Microseconds()), "p50-beside-µs")
	b.ReportMetric(float64(alone[p99].Microseconds()), "p99-alone-µs")
	b.ReportMetric(float64(beside[p99].Microseconds()), "p99-beside-µs")
	b.ReportMetric(float64(beside[p99])/float64(alone[p99]), "p99-ratio")
	b.ReportMetric(float64(control[p99])/float64(alone[p99]), "p99-control-ratio")
}
