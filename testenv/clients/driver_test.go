//go:build soak && linux

package clients

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// patience bounds each call of a client. No scenario is about it.
const patience = 5 * time.Minute

// task is what a scenario asks of a client. The programs in the directory drivers get it as JSON.
type task struct {
	// Do is "write", which adds signals and then reads the item i0; "follow", which reads that many signals from the change feed;
	// "sync", which replaces all items; "multi", which writes an item and then reads three collections in one call; "rules",
	// which changes merchandising rules and reads with and without them; or "sign", which makes a token for the items of a brand.
	Do         string   `json:"do"`
	Endpoints  []string `json:"endpoints"`
	Key        string   `json:"key"`
	Authority  string   `json:"authority"` // the path of its certificate
	Collection string   `json:"collection"`

	Signals        int    `json:"signals"`    // The signal at position n is by the user un.
	Items          int    `json:"items"`      // The signals go to i0, i1 and so on in turn.
	Misspelled     int    `json:"misspelled"` // the position of a signal of an unknown type; 0: there is none
	IdempotencyKey string `json:"idempotency_key"`
	After          string `json:"after"`
	Brand          string `json:"brand"`

	Catalogue  string   `json:"catalogue"` // the path of a JSON array of items
	MaxMissing *float64 `json:"max_missing,omitempty"`
}

// report is the result of a task.
type report struct {
	Error, Message, Effect string
	IdempotencyKey         string `json:"idempotency_key"`
	Accepted               int
	Refused                []int
	Seconds                float64 // for the signals
	Read                   int     // the views of i0 that the client has read after its write
	Users                  []string
	Position, Token        string
	Outcomes               []string // of several reads: the id of each one's first result, or its error code
	Rules                  []string // the sorted names of the collection's rules

	counts        // of a sync
	Index  uint64 // of a sync, or of the write before a multi call
}

// driver carries out tasks with one of the clients.
type driver struct {
	name string
	run  func(testing.TB, task) report
}

func (in installation) drivers() []driver {
	return []driver{
		{"go", runInGo},
		{"python", in.program(in.python, filepath.Join(in.project, "driver.py"), "blocking")},
		{"asyncio", in.program(in.python, filepath.Join(in.project, "driver.py"), "asyncio")},
		{"typescript", in.program("node", "driver.ts")},
	}
}

func (in installation) program(command ...string) func(testing.TB, task) report {
	return func(t testing.TB, k task) (r report) {
		t.Helper()
		argument, err := json.Marshal(k)
		must(t, err)
		out := run(t, in.project, []string{"NODE_EXTRA_CA_CERTS=" + k.Authority}, slices.Concat(command, []string{string(argument)})...)
		must(t, json.Unmarshal([]byte(out), &r))
		return r
	}
}

func trusting(t testing.TB, authority string) *tls.Config {
	t.Helper()
	if authority == "" {
		return nil
	}
	certificate, err := os.ReadFile(authority)
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	return &tls.Config{RootCAs: roots}
}

func runInGo(t testing.TB, k task) (r report) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c, err := client.New(client.Options{Endpoints: k.Endpoints, Token: k.Key, TLS: trusting(t, k.Authority)})
	must(t, err)
	defer c.CloseIdleConnections()

	switch k.Do {
	case "write":
		err = writeInGo(ctx, c, k, &r)
	case "follow":
		err = followInGo(ctx, c, k, &r)
	case "sync":
		err = syncInGo(ctx, t, c, k, &r)
	case "multi":
		err = multiInGo(ctx, c, k, &r)
	case "rules":
		err = rulesInGo(ctx, c, k, &r)
	case "sign":
		scope := api.Scope{Collections: []string{k.Collection}, User: "ann", Filter: "brand:" + client.Quote(k.Brand)}
		r.Token, err = client.ScopedToken("shop", k.Key, scope, time.Now().Add(time.Hour))
	}
	if err != nil {
		r.describe(err)
	}
	return r
}

// describe reports an error of the Go client in the terms of the other clients.
func (r *report) describe(err error) {
	r.Error, r.Message, r.Effect = "UnreachableError", err.Error(), "none"
	if r.Accepted > 0 {
		r.Effect = "partial"
	}

	if lost, ok := errors.AsType[*client.LostError](err); ok {
		r.Error, r.Effect, r.IdempotencyKey = "LostError", "unknown", lost.Key
	} else if _, ok := errors.AsType[*client.RefusedError](err); ok {
		r.Error = "RefusedError"
	} else if _, ok := errors.AsType[*client.ProblemError](err); ok {
		r.Error = "ProblemError"
	} else if _, ok := errors.AsType[*client.TooManyMissingError](err); ok {
		r.Error = "TooManyMissingError"
	} else if _, ok := errors.AsType[*api.Problem](err); ok {
		r.Error = "InvalidError"
	}
}

// writeInGo divides the signals itself, because each call of the Go client is one request.
func writeInGo(ctx context.Context, c *client.Client, k task, r *report) error {
	shop := client.NewCollection[map[string]any](c, k.Collection)
	start := time.Now()
	var refusal error
	for first := 0; first < k.Signals; first += api.MaxRecords {
		batch := signalsOf(k, first, min(first+api.MaxRecords, k.Signals))
		written, err := shop.AddSignals(ctx, batch, client.WithKey(k.IdempotencyKey))
		refused, isRefusal := errors.AsType[*client.RefusedError](err)
		if err != nil && !isRefusal {
			return err
		}

		shop = shop.After(written.Index)
		r.Accepted += len(batch)
		if isRefusal {
			refusal = err
			r.Accepted -= len(refused.Refused)
			for _, record := range refused.Refused {
				r.Refused = append(r.Refused, first+record.Record)
			}
		}
	}
	if refusal != nil {
		return refusal
	}
	r.Seconds = time.Since(start).Seconds()

	item, err := shop.Item(ctx, "i0")
	r.Read = int(item.Signals["view"].Count)
	return err
}

func signalsOf(k task, first, end int) []client.Signal {
	signals := make([]client.Signal, 0, end-first)
	for i := first; i < end; i++ {
		signal := client.Signal{Item: "i" + strconv.Itoa(i%k.Items), Type: "view", User: "u" + strconv.Itoa(i)}
		if i != 0 && i == k.Misspelled {
			signal.Type = "veiw"
		}
		signals = append(signals, signal)
	}
	return signals
}

func syncInGo(ctx context.Context, t testing.TB, c *client.Client, k task, r *report) error {
	text, err := os.ReadFile(k.Catalogue)
	must(t, err)
	var items []client.Item[map[string]any]
	for _, attrs := range decodeExactly[[]map[string]any](t, text) {
		id, _ := attrs["id"].(string)
		delete(attrs, "id")
		items = append(items, client.Item[map[string]any]{ID: id, Attrs: attrs})
	}

	var options []client.ReplaceOption
	if k.MaxMissing != nil {
		options = append(options, client.MaxMissing(*k.MaxMissing))
	}
	result, err := client.NewCollection[map[string]any](c, k.Collection).ReplaceAll(ctx, slices.Values(items), options...)

	r.counts = counts{Created: result.Created, Updated: result.Updated, Unchanged: result.Unchanged, Withdrawn: result.Withdrawn}
	r.Index, r.Accepted = result.Index, result.Created+result.Updated+result.Withdrawn
	if refused, ok := errors.AsType[*client.RefusedError](err); ok {
		for _, record := range refused.Refused {
			r.Refused = append(r.Refused, record.Record)
		}
	}
	return err
}

func followInGo(ctx context.Context, c *client.Client, k task, r *report) error {
	enough := errors.New("all signals have arrived")
	query := client.FeedQuery{Feed: api.DefaultFeed, After: k.After, Only: url.Values{"collection": {k.Collection}, "kind": {"signal"}}}
	err := c.Follow(ctx, query, func(b client.Batch) error {
		for _, change := range b.Changes {
			r.Users = append(r.Users, change.User)
		}
		r.Position = b.Position
		if len(r.Users) >= k.Signals {
			return enough
		}
		return nil
	})
	if !errors.Is(err, enough) {
		return fmt.Errorf("follow: %w", err)
	}
	return nil
}
