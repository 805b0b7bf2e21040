package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"strconv"
)

// users is the number of users who send signals.
const users = 50_000

// catalogue describes a cluster's items and generates signals for them.
type catalogue struct {
	name      string
	items     int
	anonymous bool   // its signals have no user
	binary    string // see tidal
}

// skewed returns a Zipf-distributed number k in [0, n), with probability proportional to 1/(k+10). As a
// result, the most active 1% of users send almost half of the signals.
func skewed(n int) int {
	return min(n-1, int(10*math.Pow(float64(n+10)/10, rand.Float64()))-10)
}

// itemID returns the id of the item with the given popularity rank. Popular items are scattered across the id
// space.
func itemID(rank int) string { return strconv.FormatUint(uint64(uint32(rank)*2654435761), 36) }

// someUser returns a random user id, skewed towards active users.
func someUser() string { return "user-" + strconv.Itoa(skewed(users)) }

// appendSignal appends the fields of a random signal, and closes its object.
func (c catalogue) appendSignal(b []byte) []byte {
	b = append(append(b, `"signal":"view","item":"`...), itemID(skewed(c.items))...)
	if !c.anonymous {
		b = strconv.AppendInt(append(b, `","user":"user-`...), int64(skewed(users)), 10)
	}
	return append(b, `"}`...)
}

// request returns a body for POST /signals.
func (c catalogue) request(signals int) []byte {
	b := make([]byte, 0, 96*signals)
	if signals == 1 {
		return c.appendSignal(append(b, '{'))
	}
	for range signals {
		b = c.appendSignal(append(b, ",{"...))
	}
	b[0] = '['
	return append(b, ']')
}

// signalLines returns a body for /ingest.
func (c catalogue) signalLines(n int) (b []byte) {
	for range n {
		b = append(c.appendSignal(append(b, `{"kind":"signal",`...)), '\n')
	}
	return b
}

// fill loads c's items and a signal history, and waits until the members are idle.
func (t *tidal) fill(ctx context.Context, c catalogue) error {
	var lines []byte
	for i := range c.items {
		lines = fmt.Appendf(lines, `{"kind":"item","id":%q,"price":%d}`+"\n", itemID(i), i%1000)
	}
	if err := t.ingest(ctx, append(lines, c.signalLines(history)...)); err != nil {
		return err
	}
	for i := range t.members {
		err := until("index the items", func() error {
			return call(ctx, http.DefaultClient, "GET", t.url(i)+"/search?limit=0&require=complete", nil, io.Discard)
		})
		if err != nil {
			return err
		}
	}
	quiet(t.pids())
	return nil
}

// ingest sends lines, and returns when every member has applied all of them.
func (t *tidal) ingest(ctx context.Context, lines []byte) error {
	var response bytes.Buffer
	if err := call(ctx, http.DefaultClient, "POST", t.leader+"/ingest", lines, &response); err != nil {
		return err
	}
	text := bytes.TrimSpace(response.Bytes())
	text = text[bytes.LastIndexByte(text, '\n')+1:]
	var last struct{ Acked, Refused int }
	if err := json.Unmarshal(text, &last); err != nil || last.Refused > 0 || last.Acked != bytes.Count(lines, []byte("\n")) {
		return fmt.Errorf("/ingest ended with %s", text)
	}
	return t.applied(ctx)
}

// applied returns when every member has applied all acknowledged writes.
func (t *tidal) applied(ctx context.Context) error {
	for i := range t.members {
		err := until("wait for a follower", func() error {
			return call(ctx, http.DefaultClient, "GET", t.url(i)+"/collections/default?consistency=linearizable", nil, io.Discard)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// newClient returns an HTTP client that keeps the given number of connections alive.
func newClient(connections int) *http.Client {
	return &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: connections, DisableCompression: true}}
}

// call sends a request, and copies the body of a successful response to response.
func call(ctx context.Context, client *http.Client, method, url string, body []byte, response io.Writer) error {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode/100 != 2 {
		text, _ := io.ReadAll(resp.Body) // Best effort: we report the status either way.
		return fmt.Errorf("%s %s: status %d: %s", method, url, resp.StatusCode, text)
	}
	_, err = io.Copy(response, resp.Body)
	return err
}
