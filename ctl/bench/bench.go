// Package bench puts load on a cluster in a closed loop: so many clients, each of which sends its next
// request when the last one was answered, for so long.
//
// What it measures is what an application would see: whole requests over kept connections, from the
// first byte out to the last byte in. Clients are spread over the endpoints in turn, and every
// endpoint has its own row, so that a member and its leader are compared in one run. Absolute numbers
// say little on a shared machine; ratios of one run do.
//
// Start with Options and Run.
package bench

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/latency"
)

// Op is what a client does over and over.
type Op string

// The operations.
const (
	OpItems   Op = "items"   // POST /items, one a request
	OpSignals Op = "signals" // POST /signals, one a request
	OpIngest  Op = "ingest"  // one POST /ingest a client, window lines on their way
	OpFeed    Op = "feed"    // GET /feed?limit=20
)

// Ops lists them.
func Ops() []string {
	return []string{string(OpItems), string(OpSignals), string(OpIngest), string(OpFeed)}
}

// window is how many lines an ingest client has on their way.
const window = 256

// Options configures Run. All fields but Token, TLS, Transport, Progress and Collection are required.
type Options struct {
	Endpoints []string // URLs
	Token     string   // bearer key; empty: none

	Op      Op
	Clients int           // 1 to 10,000
	Size    int           // bytes of a record's filling; of a signal at most 256
	For     time.Duration // how long
	Ack     string        // quorum or leader
	Keys    string        // uniform or zipf
	Space   int           // how many different items
	// Collection of the items; empty: the default one.
	Collection string

	Transport http.RoundTripper // nil: the network, with a connection a client
	TLS       *tls.Config       // for the network; nil: the system's authorities and no certificate
	// Wrap, unless it is nil, is put around the transport.
	Wrap     func(http.RoundTripper) http.RoundTripper
	Progress func(sent uint64, of time.Duration) // called every second; nil: not called
}

// Validate says what cannot be, naming the flag.
func (o Options) Validate() error {
	switch {
	case !slices.Contains(Ops(), string(o.Op)):
		return fmt.Errorf("--op %q: expected %s", o.Op, strings.Join(Ops(), ", "))
	case o.Clients < 1 || o.Clients > 10_000:
		return fmt.Errorf("--clients %d: expected 1 to 10000", o.Clients)
	case o.Size < 0 || o.Size > api.MaxItemBytes/2:
		return fmt.Errorf("--size %d: expected 0 to %d bytes", o.Size, api.MaxItemBytes/2)
	case (o.Op == OpSignals || o.Op == OpIngest) && o.Size > api.MaxIDBytes:
		return fmt.Errorf("--size %d: a signal can be enlarged by at most %d bytes", o.Size, api.MaxIDBytes)
	case o.For <= 0:
		return fmt.Errorf("--for %s: expected a positive duration", o.For)
	case o.Ack != "quorum" && o.Ack != "leader":
		return fmt.Errorf("--ack %q: expected quorum or leader", o.Ack)
	case o.Keys != "uniform" && o.Keys != "zipf":
		return fmt.Errorf("--keys %q: expected uniform or zipf", o.Keys)
	case o.Space < 1:
		return fmt.Errorf("--items %d: expected at least 1", o.Space)
	}
	return nil
}

// Row is what came of the load on one endpoint, or of all of it.
type Row struct {
	Endpoint   string            `json:"endpoint"` // "all" for the sum
	Clients    int               `json:"clients"`
	Operations uint64            `json:"operations"` // answered as asked
	Errors     uint64            `json:"errors"`
	PerSecond  float64           `json:"per_second"`
	P50MS      float64           `json:"p50_ms"`
	P99MS      float64           `json:"p99_ms"`
	MaxMS      float64           `json:"max_ms"`
	ByError    map[string]uint64 `json:"by_error"` // by code of the problem, or kind of failure
}

// Report is what Run found. Rows has one an endpoint, then the sum where there are several.
type Report struct {
	Op     Op            `json:"op"`
	Keys   string        `json:"keys"`
	Ack    string        `json:"ack"`
	Size   int           `json:"size_bytes"`
	Took   time.Duration `json:"-"`
	TookMS int64         `json:"took_ms"`
	Rows   []Row         `json:"rows"`
}

// Run puts the load on and returns when the time is up or ctx ends, after the last client has
// stopped. Errors of requests are counted, not returned.
func Run(ctx context.Context, o Options) (Report, error) {
	if err := o.Validate(); err != nil {
		return Report{}, err
	}
	transport := o.Transport
	if transport == nil {
		t := &http.Transport{MaxIdleConns: o.Clients, MaxIdleConnsPerHost: o.Clients, DisableCompression: true, TLSClientConfig: o.TLS}
		defer t.CloseIdleConnections()
		transport = t
	}
	if o.Wrap != nil {
		transport = o.Wrap(transport)
	}
	ctx, cancel := context.WithTimeout(ctx, o.For)
	defer cancel()
	tallies := make([]tally, o.Clients)
	var sent atomic.Uint64
	start := time.Now()
	var wg sync.WaitGroup
	for i := range tallies {
		c := newClient(o, i, &http.Client{Transport: transport}, &tallies[i], &sent)
		wg.Go(func() { c.run(ctx) })
	}
	if o.Progress != nil {
		wg.Go(func() {
			for sleep(ctx, time.Second) {
				o.Progress(sent.Load(), time.Since(start))
			}
		})
	}
	wg.Wait()
	return o.report(tallies, time.Since(start)), nil
}

// sleep waits for d, and reports whether the run goes on.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func (o Options) report(tallies []tally, took time.Duration) Report {
	r := Report{Op: o.Op, Keys: o.Keys, Ack: o.Ack, Size: o.Size, Took: took, TookMS: took.Milliseconds()}
	all := tally{}
	for at, endpoint := range o.Endpoints {
		one, clients := tally{}, 0
		for i := at; i < len(tallies); i += len(o.Endpoints) {
			one.add(&tallies[i])
			clients++
		}
		all.add(&one)
		if clients > 0 {
			r.Rows = append(r.Rows, one.row(endpoint, clients, took))
		}
	}
	if len(r.Rows) > 1 {
		r.Rows = append(r.Rows, all.row("all", o.Clients, took))
	}
	return r
}

// tally is what one client saw. It is owned by its goroutine until Run has waited for it.
type tally struct {
	took   latency.Histogram
	errors map[string]uint64
}

func (t *tally) fail(kind string) {
	if t.errors == nil {
		t.errors = map[string]uint64{}
	}
	t.errors[kind]++
}

func (t *tally) add(o *tally) {
	t.took.Add(&o.took)
	for kind, n := range o.errors {
		for range n {
			t.fail(kind)
		}
	}
}

func (t *tally) row(endpoint string, clients int, took time.Duration) Row {
	r := Row{
		Endpoint: endpoint, Clients: clients, Operations: t.took.Count(),
		PerSecond: float64(t.took.Count()) / took.Seconds(),
		P50MS:     millis(t.took.Percentile(50)), P99MS: millis(t.took.Percentile(99)), MaxMS: millis(t.took.Max()),
		ByError: map[string]uint64{},
	}
	for kind, n := range t.errors {
		r.ByError[kind], r.Errors = n, r.Errors+n
	}
	return r
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// Unreached is the failure of a request that no member answered.
const Unreached = "connection"

// kindOf names a failure by what an operator would look for.
func kindOf(err error) string {
	if p, ok := errors.AsType[*api.Problem](err); ok {
		return string(p.Code)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return "timeout"
	}
	return Unreached
}
