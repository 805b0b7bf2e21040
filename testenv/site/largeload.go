package site

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/tidaldb/tidal/testenv/ports"
	"github.com/tidaldb/tidal/testenv/site/shop"
)

// completeSearch is a query that fails until all of the shop's items are indexed.
var completeSearch = shop.Path("/search", "limit", "0", "require", "complete", "consistency", "linearizable")

// generate loads the shop into a temporary member and then kills it. The data directory is only renamed to
// kept once it is complete.
func (l *large) generate(kept string) {
	partial, err := filepath.Abs(kept + ".partial")
	l.must(err)
	l.must(os.RemoveAll(partial))

	addr := ports.Addr(l.t)
	l.writeFile("loader.yaml", fmt.Sprintf("members:\n  - {name: %s, http_addr: %q, grpc_addr: %q}\n", shop.Member, addr, ports.Addr(l.t)))
	kill := l.startService("loader", "tidald", "serve", "--config", "loader.yaml", "--name", shop.Member, "--data-dir", partial)

	loader := "http://" + addr
	awaitIndex := func() {
		l.until("the index of the loader", func(ctx context.Context) error {
			_, err := callLoader(ctx, http.MethodGet, loader+completeSearch, nil)
			return err
		})
	}

	awaitIndex()
	l.ingest(loader, "item", l.shop.Items, func(n int) string { return shop.ItemAt(n).Fields() })
	awaitIndex()
	whole, now := shop.Shop{Items: l.shop.Items}, time.Now()
	l.ingest(loader, "signal", whole.Views(), func(n int) string { return whole.View(n, now) })

	kill()
	l.must(os.Rename(partial, kept))
}

// ingest writes the given number of records to the loader. If a stream is cut short, it resumes after the
// last acknowledged line.
func (l *large) ingest(loader, kind string, records int, fields func(n int) string) {
	const linesAtOnce = 50_000
	for done := 0; done < records; {
		l.until("the loader to accept records", func(ctx context.Context) error {
			var lines []byte
			for n := done; n < min(done+linesAtOnce, records); n++ {
				lines = fmt.Appendf(lines, "{\"kind\":%q,%s}\n", kind, fields(n))
			}
			response, err := callLoader(ctx, http.MethodPost, loader+"/ingest", lines)
			if err != nil {
				return err
			}

			var progress struct{ Acked, Refused int }
			lastLine := response[bytes.LastIndexByte(bytes.TrimSpace(response), '\n')+1:]
			l.must(json.Unmarshal(lastLine, &progress))
			if progress.Refused > 0 {
				l.fatalf("the loader has refused records: %.500s", response)
			}
			if progress.Acked == 0 {
				return fmt.Errorf("no line was acknowledged: %s", lastLine)
			}
			done += progress.Acked
			return nil
		})
	}
}

// callLoader sends an NDJSON request to the loader, which runs without TLS or API keys.
func callLoader(ctx context.Context, method, url string, lines []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(lines))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/x-ndjson")

	status, body, err := roundTrip(http.DefaultTransport, req)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("%s %s: status %d: %.500s", method, url, status, body)
	}
	return body, err
}
