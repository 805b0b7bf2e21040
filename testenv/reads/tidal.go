package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/tidaldb/tidal/daemon/index/vector/vectortest"
	"github.com/tidaldb/tidal/testenv/site/shop"
)

// ingestBytes is the size of each bulk load request.
const ingestBytes = 4 << 20

// tidal is a single-member cluster with default settings, except that scrubbing is disabled.
type tidal struct {
	process
	endpoint
	metrics endpoint
	data    *catalogue // the catalogue that was loaded
}

func (t *tidal) load(ctx context.Context, program string, c *catalogue) error {
	addrs, loaded, err := t.prepare(3)
	if err != nil {
		return err
	}
	t.endpoint, t.metrics, t.data = endpoint(addrs[0]), endpoint(addrs[2]), c
	config := filepath.Join(t.dir, "tidal.yaml")
	settings := fmt.Appendf(nil, "members:\n  - {name: %s, http_addr: %q, grpc_addr: %q}\n", shop.Member, addrs[0], addrs[1])
	// Disable the daily scrub, whose CPU time would be charged to whichever row was being measured.
	settings = append(settings, "replication: {scrub_every: 0s}\n"...)
	if err := os.WriteFile(config, settings, 0o600); err != nil {
		return err
	}
	dataDir := filepath.Join(t.dir, "data")
	if c.kept != "" {
		if err := shop.Copy(ctx, program, c.kept, dataDir); err != nil {
			return err
		}
	}
	ready := func() error { return t.send(ctx, request{path: "/readyz"}) }
	if err := t.start(ctx, ready, program, "serve", "--config", config, "--name", shop.Member, "--data-dir", dataDir, "--metrics", addrs[2]); err != nil {
		return err
	}
	if c.kept != "" {
		return t.awaitKept(ctx)
	}
	if loaded {
		return t.indexed(ctx)
	}
	// Search the same two attributes as the peer. Retry, because older releases report ready shortly before
	// they accept this setting.
	if err := until(ctx, time.Minute, func() error {
		_, err := t.do(ctx, http.MethodPut, "/collections/default", "application/json", bytes.NewReader([]byte(
			`{"half_life":"168h","signals":{"view":{"weight":1}},"search":{"fields":{"title":3,"about":1}}}`)))
		return err
	}); err != nil {
		return err
	}
	if err := t.ingest(ctx, len(c.items), func(i int) string { return `{"kind":"item",` + encode(c.items[i])[1:] }); err != nil {
		return err
	}
	if err := t.ingest(ctx, len(c.views), func(i int) string {
		return fmt.Sprintf(`{"kind":"signal","item":%q,"signal":"view","user":"u%d"}`, c.items[c.views[i].item].ID, c.views[i].user)
	}); err != nil {
		return err
	}
	if err := t.indexed(ctx); err != nil {
		return err
	}
	return t.markLoaded(addrs)
}

// once calls load unless an earlier row, or an earlier run with -reuse, has already loaded the named data.
func (t *tidal) once(ctx context.Context, name string, load func(context.Context) error) error {
	marker := filepath.Join(t.dir, "loaded-"+name)
	if _, err := os.Stat(marker); !errors.Is(err, os.ErrNotExist) {
		return err
	}

	if err := load(ctx); err != nil {
		return err
	}
	return os.WriteFile(marker, nil, 0o600)
}

// loadVectors gives every item an embedding, and waits until the centroids are trained.
func (t *tidal) loadVectors(ctx context.Context) error {
	items := t.data.items
	space := vectortest.NewSpace(dimension)
	if err := t.ingest(ctx, len(items), func(i int) string {
		return fmt.Sprintf(`{"kind":"embedding","item":%q,"vector":%s}`, items[i].ID, literal(space.Vector(i)))
	}); err != nil {
		return err
	}

	if err := t.indexed(ctx); err != nil {
		return err
	}
	return settle(ctx, t, centresWithin)
}

// ingest writes n lines, and fails unless all were accepted.
func (t *tidal) ingest(ctx context.Context, n int, line func(i int) string) error {
	for i := 0; i < n; {
		var body bytes.Buffer
		for ; i < n && body.Len() < ingestBytes; i++ {
			body.WriteString(line(i) + "\n")
		}
		// Writes can time out on a busy machine. A retry may count some signals twice, which does not affect
		// read cost.
		if err := until(ctx, 5*time.Minute, func() error { return t.ingestOnce(ctx, body.Bytes()) }); err != nil {
			return err
		}
	}
	return nil
}

func (t *tidal) ingestOnce(ctx context.Context, lines []byte) error {
	answer, err := t.do(ctx, http.MethodPost, "/ingest", "application/x-ndjson", bytes.NewReader(lines))
	if err != nil {
		return err
	}
	answer = bytes.TrimSpace(answer)
	var last struct {
		Done    bool
		Refused int
	}
	switch err := json.Unmarshal(answer[bytes.LastIndexByte(answer, '\n')+1:], &last); {
	case err != nil || last.Refused > 0:
		return fatal{fmt.Errorf("not all lines were ingested: %.500s", answer)}
	case !last.Done:
		return fmt.Errorf("the stream ended early: %.500s", answer)
	}
	return nil
}

func (t *tidal) indexed(ctx context.Context) error {
	return until(ctx, time.Hour, func() error {
		var answer struct{ Degraded bool }
		if err := t.get(ctx, request{path: "/search?limit=0"}, &answer); err != nil {
			return fatal{err}
		}
		if answer.Degraded {
			return errors.New("items are still not indexed")
		}
		return nil
	})
}

// writeSignals writes up to rate signals per second until done is closed, and returns how many it wrote.
func (t *tidal) writeSignals(ctx context.Context, c *catalogue, rate int, done <-chan struct{}) (n int, err error) {
	tick := time.NewTicker(time.Second / time.Duration(rate))
	defer tick.Stop()
	random := rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	for ; ; n++ {
		select {
		case <-done:
			return n, nil
		case <-tick.C:
		}
		if err := t.send(ctx, request{path: "/signals", body: encode(c.signal(random))}); err != nil {
			return n, err
		}
	}
}
