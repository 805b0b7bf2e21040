//go:build unix

package forward

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

var errKilled = errors.New("killed")

// world is a feed, a target and their faults, all decided by one seed.
type world struct {
	t    *testing.T
	rand *rand.Rand
	dir  string
	kill context.CancelCauseFunc // ends the current forwarder

	changes    fed
	checkpoint int // how many changes it has passed
	// arrived returns the items that the target has stored, in the order of their arrival.
	arrived func() []string
}

func (w *world) oneIn(n int) bool { return w.rand.IntN(n) == 0 }

func (w *world) mayKill() {
	if w.oneIn(8) {
		w.kill(errKilled)
	}
}

// Follow cuts batches anywhere, and loses half of the checkpoints. Each accepted batch could become one, so each is checked.
func (w *world) Follow(ctx context.Context, _ client.FeedQuery, handle func(client.Batch) error) error {
	for at := w.checkpoint; w.checkpoint < len(w.changes); {
		to := min(at+w.rand.IntN(8), len(w.changes))
		b := span(1, at, to)
		b.Failing = func(error) error { w.mayKill(); return nil }
		b.Accepted = func(n int) { w.check(at + n) }
		if err := handle(b); err != nil {
			return err
		}
		w.check(to)
		if w.mayKill(); ctx.Err() != nil {
			return context.Cause(ctx)
		}
		at = to
		if w.oneIn(2) {
			w.checkpoint = at
		}
	}
	return nil
}

// check fails unless the first n changes have arrived, each for the first time after all before it.
func (w *world) check(n int) {
	var first []string
	for _, item := range w.arrived() {
		if !slices.Contains(first, item) {
			first = append(first, item)
		}
	}
	if len(first) < n || !slices.EqualFunc(first, w.changes[:len(first)], func(item string, c api.Change) bool { return item == c.Item }) {
		w.t.Fatalf("%d changes are confirmed, and the target has %v", n, first)
	}
}

type answering func(*http.Request) (*http.Response, error)

func (a answering) RoundTrip(r *http.Request) (*http.Response, error) { return a(r) }

// webhooks answer with any status, or not at all. One that fails may have stored the changes.
func (w *world) webhooks() (start func() Target) {
	secret := filepath.Join(w.dir, "key")
	must(w.t, os.WriteFile(secret, []byte("0123456789abcdef01234567"), 0o600))
	var stored []string
	w.arrived = func() []string { return stored }
	answer := func(r *http.Request) (*http.Response, error) {
		statuses := []int{0, 301, 302, 304, 307, 308, 400, 401, 404, 410, 413, 429, 500, 503, 504}
		if w.oneIn(2) {
			statuses = []int{200, 202, 204}
		}
		status := statuses[w.rand.IntN(len(statuses))]
		if status/100 == 2 || w.oneIn(4) {
			var events []struct{ Data api.Change }
			must(w.t, json.NewDecoder(r.Body).Decode(&events))
			for _, e := range events {
				stored = append(stored, e.Data.Item)
			}
		}
		if w.mayKill(); status == 0 || r.Context().Err() != nil {
			return nil, io.ErrUnexpectedEOF
		}
		return &http.Response{StatusCode: status, Header: http.Header{"Location": {"/moved"}}, Body: http.NoBody}, nil
	}
	return func() Target {
		to, err := Webhook("f", "http://hook.invalid/", WebhookOptions{SecretFiles: []string{secret}, BatchSize: 3})
		must(w.t, err)
		to.(*webhook).transport = answering(answer)
		return to
	}
}

// moody is a command whose script changes with each batch.
type moody struct {
	*command
	w *world
}

func (m moody) send(ctx context.Context, changes []api.Change) error {
	scripts := []string{`cat >>"$1"`}
	if m.w.oneIn(2) {
		scripts = []string{"exit 0", "exit 1", `cat >>"$1"; exit 1`, `head -n 1 >>"$1"; kill -9 $$`, `read -r l; printf '%s\n' "$l" >>"$1"`}
	}
	m.argv[2] = scripts[m.w.rand.IntN(len(scripts))]
	m.w.mayKill()
	return m.command.send(ctx, changes)
}

func (w *world) commands() (start func() Target) {
	file := filepath.Join(w.dir, "got")
	w.arrived = func() []string { return itemsIn(w.t, file) }
	return func() Target { return moody{script(w.t, CommandOptions{BatchSize: 3}, "", file).(*command), w} }
}

// fragile are files that age, are shipped, cannot store their state, and are killed within a write.
type fragile struct {
	*files
	w    *world
	ship func()
}

func (f fragile) send(ctx context.Context, changes []api.Change) error {
	w := f.w
	if w.oneIn(3) {
		<-time.After(maxFileAge)
	}
	if w.oneIn(2) {
		f.ship()
	}
	if w.oneIn(4) {
		obstacle := filepath.Join(f.dir, stateFile+".new")
		must(w.t, os.Mkdir(obstacle, 0o755))
		defer func() { must(w.t, os.Remove(obstacle)) }()
	}
	if !w.oneIn(5) {
		return f.files.send(ctx, changes)
	}
	lines, err := encodeLines(changes)
	must(w.t, err)
	must(w.t, f.out.write(lines[:w.rand.IntN(len(lines)+1)]))
	w.kill(errKilled)
	return errKilled
}

func (w *world) directories() (start func() Target) {
	var shipped, names []string
	finished := func() []string {
		all, err := filepath.Glob(filepath.Join(w.dir, "*.ndjson"))
		must(w.t, err)
		return all
	}
	ship := func() {
		for _, name := range finished() {
			names = append(names, name)
			if filepath.Base(name) != fmt.Sprintf("%09d.ndjson", len(names)) {
				w.t.Fatalf("the shipped files are %v", names)
			}
			shipped = append(shipped, itemsIn(w.t, name)...)
			must(w.t, os.Remove(name))
		}
	}
	w.arrived = func() []string {
		all := slices.Clone(shipped)
		for _, name := range append(finished(), filepath.Join(w.dir, partialFile)) {
			all = append(all, itemsIn(w.t, name)...)
		}
		if len(slices.Compact(slices.Sorted(slices.Values(all)))) != len(all) {
			w.t.Fatalf("the files have a change twice: %s", strings.Join(all, " "))
		}
		return all
	}
	return func() Target { return fragile{&files{dir: w.dir, now: time.Now}, w, ship} }
}

// With kills at any point and any answers of the target, nothing is lost, and the checkpoint never passes what has not arrived.
func TestForward_LosesNothing(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, kind := range []struct {
		name  string
		seeds uint64
		build func(*world) func() Target
	}{{"webhook", 50, (*world).webhooks}, {"files", 15, (*world).directories}, {"command", 5, (*world).commands}} {
		for seed := range kind.seeds {
			t.Run(fmt.Sprint(kind.name, "/", seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := &world{t: t, rand: rand.New(rand.NewPCG(seed, 0)), dir: t.TempDir(), changes: someChanges(30)}
					for start := kind.build(w); w.checkpoint < len(w.changes); {
						ctx, kill := context.WithCancelCause(t.Context())
						w.kill = kill
						err := Forwarder{Feed: "f", Target: start(), Pause: time.Second}.Run(ctx, w)
						if kill(nil); err != nil && !errors.Is(err, errKilled) && !errors.Is(err, ErrGone) {
							t.Fatal(err)
						}
					}
					w.check(len(w.changes))
				})
			})
		}
	}
}
