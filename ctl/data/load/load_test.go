package load_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/cluster"
)

const (
	items = 10
	// Every badEvery-th line is refused: alternately by the decoder and by the state.
	badEvery = 1000
)

// views yields the lines from first to last, which count from 1.
func views(collection string, first, last int) iter.Seq2[load.Line, error] {
	return func(yield func(load.Line, error) bool) {
		var text []byte
		for n := first; n <= last; n++ {
			signal := "view"
			if n%badEvery == 0 {
				signal = []string{"", "sneeze"}[n/badEvery%2]
			}
			text = fmt.Appendf(text[:0], `{"kind":"signal","collection":%q,"item":"i%d","signal":%q,"ts":%d}`, collection, n%items, signal, 1_700_000_000_000+n)
			if !yield(load.Line{Text: text, Number: uint64(n), Raw: text[len(text)-14:], Cursor: fmt.Sprint(n)}, nil) {
				return
			}
		}
	}
}

func connect(t testing.TB, endpoints ...string) *client.Client {
	t.Helper()
	c, err := client.New(client.Options{Endpoints: endpoints})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// target is a collection of a running cluster.
type target struct {
	*cluster.Cluster
	t         testing.TB
	name      string
	endpoints []string
}

func newTarget(t testing.TB, c *cluster.Cluster, name string, sharded bool) target {
	t.Helper()
	x := target{Cluster: c, t: t, name: name}
	for _, m := range c.Members {
		x.endpoints = append(x.endpoints, m.HTTP)
	}
	var all []map[string]string
	for i := range items {
		all = append(all, map[string]string{"collection": name, "id": fmt.Sprint("i", i)})
	}
	c.Until("the collection", func() error {
		_, err := c.Do("PUT", c.Members[0], "/collections/"+name, map[string]any{"sharded": sharded}, nil)
		if err == nil {
			_, err = c.Do("POST", c.Members[0], "/items", all, nil)
		}
		return err
	})
	return x
}

func (x target) job() load.Job { return load.Job{Collection: x.name, Source: load.ByContent} }

// run loads the first lines, which must succeed.
func (x target) run(job load.Job, lines int) load.Result {
	x.t.Helper()
	r, err := load.Run(x.t.Context(), connect(x.t, x.endpoints...), job, views(x.name, 1, lines))
	if err != nil || r.Lines != uint64(lines) || r.Lines != r.Skipped+r.Applied+r.Refused {
		x.t.Errorf("the load of %d lines came to %+v, %v", lines, r, err)
	}
	return r
}

// wantViews checks on every member that the items have the views of so many lines.
func (x target) wantViews(lines int) {
	x.t.Helper()
	for _, m := range x.Members {
		var have uint64
		for i := range items {
			var item api.ItemAnswer
			x.Until("an item", func() error {
				return x.Get(m, fmt.Sprintf("/items/i%d?collection=%s&consistency=linearizable", i, x.name), &item)
			})
			have += item.Signals["view"].Count
		}
		if want := uint64(lines - lines/badEvery); have != want {
			x.t.Errorf("%s has %d views, want %d", m.Name, have, want)
		}
	}
}

// proxy starts a reverse proxy that buffers both bodies and takes 1 MiB, as nginx does. tamper may replace the response; it gets a
// function that forwards the request.
func (x target) proxy(tamper func(w http.ResponseWriter, r *http.Request, forward func(http.ResponseWriter))) []string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
		if err != nil {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		tamper(w, r, func(w http.ResponseWriter) {
			var resp *http.Response
			req, err := http.NewRequest(r.Method, x.endpoints[0]+r.RequestURI, bytes.NewReader(body))
			if err == nil {
				resp, err = http.DefaultClient.Do(req)
			}
			if err == nil {
				body, err = io.ReadAll(resp.Body)
				_ = resp.Body.Close()
			}
			if err != nil {
				w.WriteHeader(http.StatusBadGateway)
				return
			}
			for name, values := range resp.Header {
				w.Header()[name] = values
			}
			w.WriteHeader(resp.StatusCode)
			_, _ = w.Write(body)
		})
	}))
	x.t.Cleanup(s.Close)
	return []string{s.URL}
}

// lossy loses the response to every third write, and refuses every seventh one.
func lossy() func(http.ResponseWriter, *http.Request, func(http.ResponseWriter)) {
	var writes atomic.Int64
	return func(w http.ResponseWriter, r *http.Request, forward func(http.ResponseWriter)) {
		if r.Method == http.MethodGet {
			forward(w)
			return
		}
		switch n := writes.Add(1); {
		case n%3 == 1:
			forward(httptest.NewRecorder())
			w.WriteHeader(http.StatusGatewayTimeout)
		case n%7 == 0:
			w.WriteHeader(http.StatusTooManyRequests)
		default:
			forward(w)
		}
	}
}

// TestLoaderProcess is the loader that TestRun kills. It prints its progress, and its input never ends.
func TestLoaderProcess(t *testing.T) {
	args := strings.Fields(os.Getenv("TIDAL_TEST_LOADER"))
	if len(args) == 0 {
		t.Skip("TestRun runs it in a process of its own")
	}
	job := load.Job{Collection: args[0], Source: load.ByContent, Progress: func(r load.Result) { fmt.Println(r.Lines) }}
	_, err := load.Run(t.Context(), connect(t, args[1:]...), job, views(args[0], 1, 1<<30))
	t.Fatalf("the load has ended: %v", err)
}

// killDuringLoad kills the leader and then the loader, each while parts are under way.
func (x target) killDuringLoad() {
	loader := exec.CommandContext(x.t.Context(), os.Args[0], "-test.run=^TestLoaderProcess$")
	loader.Env = append(os.Environ(), "TIDAL_TEST_LOADER="+x.name+" "+strings.Join(x.endpoints, " "))
	out, err := loader.StdoutPipe()
	if err == nil {
		err = loader.Start()
	}
	if err != nil {
		x.t.Fatal(err)
	}
	defer func() { _, _ = loader.Process.Kill(), loader.Wait() }()
	progress := bufio.NewScanner(out)
	await := func(lines uint64) {
		for n := uint64(0); n < lines; {
			progress.Scan()
			if _, err := fmt.Sscan(progress.Text(), &n); err != nil {
				rest, _ := io.ReadAll(out)
				x.t.Fatalf("the loader says %q %s", progress.Text(), rest)
			}
		}
	}
	await(10_000)
	x.Signal(x.Leader(), syscall.SIGKILL)
	await(x.stored().Lines + 10_000)
}

// stored returns the only source of the collection.
func (x target) stored() api.Source {
	var page api.Sources
	x.Until("the source", func() error {
		return x.Get(x.Members[0], "/sources?consistency=linearizable&collection="+x.name, &page)
	})
	if len(page.Sources) != 1 {
		x.t.Fatalf("the sources are %+v", page)
	}
	return page.Sources[0]
}

func TestRun(t *testing.T) {
	testenv.Long(t)
	// On a busy machine, the default limits would cause elections and missing shards that no test has asked for.
	c := cluster.Start(t, cluster.Binary(t), cluster.Options{Args: []string{
		"--set", "election.election_ticks=150", "--set", "status.member=2s", "--set", "shards.deadline=8s",
	}})

	t.Run("a repeated, a grown and a different input", func(t *testing.T) {
		x := newTarget(t, c, "repeated", false)
		x.run(x.job(), 5000)
		var named []uint64
		repetition := x.job()
		repetition.RefusedEarlier = func(r load.Refusal) error {
			named = append(named, r.Number)
			return nil
		}
		if r := x.run(repetition, 5000); r.Skipped != 5000 || r.RefusedEarlier != 5 || fmt.Sprint(named) != "[1000 2000 3000 4000 5000]" {
			t.Errorf("the repetition came to %+v, and names the refused lines %v", r, named)
		}
		if r := x.run(x.job(), 9000); r.Skipped != 5000 || r.Refused != 4 {
			t.Errorf("the grown input came to %+v", r)
		}
		edited := func(yield func(load.Line, error) bool) {
			for l, err := range views(x.name, 1, 12_000) {
				if l.Number != 17 && !yield(l, err) {
					return
				}
			}
		}
		for name, lines := range map[string]iter.Seq2[load.Line, error]{"edited": edited, "shorter": views(x.name, 1, 100)} {
			r, err := load.Run(t.Context(), connect(t, x.endpoints...), x.job(), lines)
			if _, differs := errors.AsType[*load.DiffersError](err); !differs || r.Applied != 0 {
				t.Errorf("the %s input came to %+v, %v", name, r, err)
			}
		}
		x.wantViews(9000)
		again := x.job()
		again.Again = true
		x.run(again, 2000)
		x.wantViews(11_000)
	})

	t.Run("a cluster that is too slow for a full part", func(t *testing.T) {
		const mostInTime = 100 << 10
		x := newTarget(t, c, "overloaded", false)
		slow := x
		slow.endpoints = x.proxy(func(w http.ResponseWriter, r *http.Request, forward func(http.ResponseWriter)) {
			if r.ContentLength > mostInTime {
				w.WriteHeader(http.StatusGatewayTimeout)
				return
			}
			forward(w)
		})

		job := x.job()
		job.Patience = cluster.Budget()
		if r := slow.run(job, 9000); r.Applied != 8991 || r.Refused != 9 {
			t.Errorf("the load came to %+v", r)
		}
		x.wantViews(9000)

		// The marks of the smaller parts are those of the whole input.
		if r := x.run(x.job(), 9000); r.Skipped != 9000 {
			t.Errorf("the repetition came to %+v", r)
		}
	})

	t.Run("two loads at the same time", func(t *testing.T) {
		x := newTarget(t, c, "twice", false)
		x.run(x.job(), 123)
		var loads sync.WaitGroup
		for range 2 {
			loads.Go(func() { x.run(x.job(), 30_000) })
		}
		loads.Wait()
		x.wantViews(30_000)
	})

	t.Run("a load that another one overtakes", func(t *testing.T) {
		x := newTarget(t, c, "overtaken", false)
		var other load.Result
		var parts atomic.Int64
		var underWay sync.WaitGroup // the second and the third part, which travel together
		underWay.Add(2)
		overtake := sync.OnceFunc(func() { other = x.run(x.job(), 30_000) })
		slow := x
		slow.endpoints = x.proxy(func(w http.ResponseWriter, r *http.Request, forward func(http.ResponseWriter)) {
			if r.Method == http.MethodPost {
				if n := parts.Add(1); n == 2 || n == 3 {
					second := r.URL.Query().Get("from") == fmt.Sprint(x.stored().Lines)
					underWay.Done()
					underWay.Wait()
					if overtake(); !second { // a load that gives this response up has time to do so
						select {
						case <-r.Context().Done():
						case <-time.After(300 * time.Millisecond):
						}
					}
				}
			}
			forward(w)
		})
		r := slow.run(x.job(), 30_000)
		if overtake(); r.Applied+other.Applied != 29_970 {
			t.Errorf("the loads came to %+v and %+v", r, other)
		}
	})

	t.Run("a proxy that loses responses", func(t *testing.T) {
		x := newTarget(t, c, "lossy", false)
		x.endpoints = x.proxy(lossy())
		var refused, want []string
		job := x.job()
		job.Refused = func(r load.Refusal) error {
			refused = append(refused, fmt.Sprintf("%d %s %s", r.Number, r.Code, r.Raw))
			return nil
		}
		for n := 1; n <= 30; n++ {
			code := []api.Code{api.CodeBadRequest, api.CodeUnknownSignal}[n%2]
			want = append(want, fmt.Sprintf("%d %s %d}", n*badEvery, code, 1_700_000_000_000+n*badEvery))
		}
		if r := x.run(job, 30_000); r.Applied != 29_970 || r.Unlisted != 0 || !slices.Equal(refused, want) {
			t.Errorf("the load came to %+v and refused\n%q, want\n%q", r, refused, want)
		}
		x.wantViews(30_000)
	})

	t.Run("a cursor", func(t *testing.T) {
		x := newTarget(t, c, "cursor", false)
		to := connect(t, x.proxy(lossy())...)
		job := load.Job{Collection: x.name, Source: "copy/of ..", From: &load.Position{}}
		for _, last := range []int{5000, 11_000} {
			stored, err := to.StoredSource(t.Context(), x.name, job.Source)
			from := stored.SourcePosition
			if err != nil || from.Lines > 0 && from.Mark != fmt.Sprint(from.Lines) {
				t.Fatalf("the position is %+v, %v", from, err)
			}
			job.From = &from
			if r, err := load.Run(t.Context(), to, job, views(x.name, int(from.Lines)+1, last)); err != nil || r.Cursor != fmt.Sprint(last) {
				t.Errorf("the load came to %+v, %v", r, err)
			}
		}
		_, err := load.Run(t.Context(), to, job, views(x.name, 5001, 12_000))
		if _, moved := errors.AsType[*load.MovedError](err); !moved {
			t.Errorf("a load from an old position came to %v", err)
		}
		x.wantViews(11_000)
	})

	t.Run("a slow input that fails", func(t *testing.T) {
		x := newTarget(t, c, "slow", false)
		job, stored, broken := x.job(), make(chan struct{}, 3), errors.New("broken")
		job.Progress = func(load.Result) { stored <- struct{}{} }
		r, err := load.Run(t.Context(), connect(t, x.endpoints...), job, func(yield func(load.Line, error) bool) {
			for l, err := range views(x.name, 1, 2) {
				if !yield(l, err) {
					return
				}
				<-stored
			}
			_ = yield(load.Line{Text: bytes.Repeat([]byte("x"), 2<<20)}, nil) && yield(load.Line{}, broken)
		})
		if !errors.Is(err, broken) || r.Applied != 2 || r.Refused != 1 {
			t.Errorf("the load came to %+v, %v", r, err)
		}
	})

	t.Run("bad requests", func(t *testing.T) {
		for request, code := range map[string]api.Code{
			"POST /sources/s?from=1":                            api.CodeSourceMoved,
			"POST /sources/s?from=-1":                           api.CodeBadRequest,
			"POST /sources/s?collection=none":                   api.CodeUnknownCollection,
			"POST /sources/s?collection=__feeds":                api.CodeBadRequest,
			"POST /sources/s?mark=" + strings.Repeat("m", 2049): api.CodeBadRequest,
			"GET /sources/s":                                    api.CodeNotFound,
		} {
			method, path, _ := strings.Cut(request, " ")
			var body any
			if method == http.MethodPost {
				body = map[string]string{"kind": "signal", "item": "a", "signal": "view"}
			}
			_, err := c.Do(method, c.Members[1], path, body, nil)
			if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != code {
				t.Errorf("%.50s: %v, want %s", request, err, code)
			}
		}
	})

	for name, sharded := range map[string]bool{"replicated": false, "sharded": true} {
		t.Run("the leader and the loader are killed, "+name, func(t *testing.T) {
			x := newTarget(t, c, "killed-"+name, sharded)
			x.killDuringLoad()
			lines := int(x.stored().Lines) + 20_000 // more than the parts that were under way
			if r := x.run(x.job(), lines); r.Skipped == 0 || r.Applied == 0 {
				t.Errorf("the resumed load came to %+v", r)
			}
			x.wantViews(lines)
		})
	}
}

// BenchmarkRun loads signals into one member, in turns by Run and by one request to POST /ingest, and reports the ratio of the rates.
func BenchmarkRun(b *testing.B) {
	const lines = 200_000
	x := newTarget(b, cluster.Start(b, cluster.Binary(b), cluster.Options{Nodes: 1}), "views", false)
	job := x.job()
	job.Again = true
	x.run(job, 1)
	var loading, streaming float64
	for b.Loop() {
		start := b.Elapsed()
		x.run(job, lines)
		loaded := b.Elapsed()
		body, w := io.Pipe()
		go func() {
			buffered := bufio.NewWriterSize(w, 64<<10)
			for l, err := range views(x.name, 1, lines) {
				if err != nil {
					b.Error(err)
				}
				_, _ = buffered.Write(append(l.Text, '\n')) // Flush returns the error
			}
			_ = w.CloseWithError(buffered.Flush())
		}()
		resp, err := http.Post(x.endpoints[0]+"/ingest", api.NDJSONType, body)
		if err != nil {
			b.Fatal(err)
		}
		acks, err := io.ReadAll(resp.Body)
		if err := errors.Join(err, resp.Body.Close()); err != nil || !bytes.Contains(acks, []byte(`"done":true`)) {
			b.Fatalf("the stream has ended early: %v", err)
		}
		loading, streaming = loading+(loaded-start).Seconds(), streaming+(b.Elapsed()-loaded).Seconds()
	}
	b.ReportMetric(float64(b.N*lines)/loading, "lines/s")
	b.ReportMetric(streaming/loading, "of-ingest")
}
