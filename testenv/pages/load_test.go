//go:build soak

package pages

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/testenv"
)

const writeEvery = 20 * time.Millisecond

// item has no attributes.
type item struct{}

// application returns the source of the credentials in the directory app.
func (o *operator) application() func() client.Credentials {
	env := map[string]string{"TIDALCTL_CA_FILE": o.Path("app/ca.pem"), "TIDALCTL_TOKEN_FILE": o.Path("app/gateway.key")}
	f := &ctl.Factory{Env: func(name string) string { return env[name] }}
	return func() client.Credentials {
		credentials, _ := f.Selection().Credentials() // The test may be copying a file.
		return credentials
	}
}

// items returns the application's client, which retries on any host.
func (o *operator) items() *client.Collection[item] {
	options := client.Options{Credentials: o.application()}
	for _, name := range []string{"us-east", "us-west", "ap-south", "eu-west", "eu-north", "sa-east"} {
		options.Endpoints = append(options.Endpoints, "https://"+name+".example:9500")
	}

	c, err := client.New(options)
	if err != nil {
		o.t.Fatal(err)
	}
	return client.NewCollection[item](c, "default")
}

// writer writes the items PREFIX0, PREFIX1, … with put.
type writer struct {
	prefix string
	put    func(ctx context.Context, id string) error
}

// retrying is an application that uses the Go client.
func (o *operator) retrying() []writer {
	items := o.items()
	return []writer{{"item", func(ctx context.Context, id string) error {
		_, err := items.PutItems(ctx, []client.Item[item]{{ID: id}})
		return err
	}}}
}

// unforgiving is an application that writes to each of the first members, never retries, and opens a connection for each request.
func (o *operator) unforgiving() (writers []writer) {
	credentials := o.application()
	for _, member := range []string{"us-east", "us-west", "ap-south"} {
		writers = append(writers, writer{member, func(ctx context.Context, id string) error {
			return post(ctx, "https://"+member+".example:9500/items", fmt.Sprintf(`{"id":%q}`, id), credentials())
		}})
	}
	return writers
}

func post(ctx context.Context, url, body string, credentials client.Credentials) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+credentials.Token)
	req.Header.Set("Content-Type", "application/json")

	resp, err := (&http.Transport{TLSClientConfig: credentials.TLS.Clone(), DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()

	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s: %s", resp.Status, text)
	}
	return err
}

// during runs do while the writers write. No write may fail, and the cluster must have all of them afterwards.
func (o *operator) during(writers []writer, do func()) {
	o.t.Helper()
	running, stop := context.WithCancel(o.t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop()

	written := make([][]string, len(writers))
	for i, w := range writers {
		writing.Go(func() { written[i] = o.write(running, w) })
	}
	do()
	stop()
	writing.Wait()

	for _, ids := range written {
		o.expectItems(ids...)
	}
}

// write writes at least one item, and returns the ids that were acknowledged.
func (o *operator) write(running context.Context, w writer) (ids []string) {
	for n := 0; n == 0 || client.Sleep(running, writeEvery) == nil; n++ {
		id := fmt.Sprint(w.prefix, n)
		ctx, cancel := context.WithTimeout(o.t.Context(), testenv.Budget())
		err := w.put(ctx, id)
		cancel()
		if err != nil {
			o.t.Errorf("at %s, the write of %s has failed: %v", time.Now().UTC().Format(time.TimeOnly), id, err)
			continue
		}
		ids = append(ids, id)
	}
	return ids
}

func (o *operator) expectItems(ids ...string) {
	o.t.Helper()
	items := o.items().Linearizable()
	for _, id := range ids {
		if _, err := items.Item(o.t.Context(), id); err != nil {
			o.t.Fatalf("the acknowledged item %s: %v", id, err)
		}
	}
}
