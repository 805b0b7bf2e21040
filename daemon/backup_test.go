package daemon

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/testenv"
)

// beforeParts is a network that calls a function before each request for a part of a backup. An error fails the request.
type beforeParts func(part string) error

func (f beforeParts) RoundTrip(r *http.Request) (*http.Response, error) {
	if part := r.URL.Query().Get("of"); part != "" {
		if err := f(part); err != nil {
			return nil, err
		}
	}
	return httpClient.Transport.RoundTrip(r)
}

func (r *regions) save(to backup.Store, before beforeParts) (backup.Backup, error) {
	c, err := client.New(client.Options{Endpoints: []string{"http://" + r.at[r.names[0]].http}, Transport: before})
	if err != nil {
		return backup.Backup{}, err
	}
	s, err := c.Snapshot(r.t.Context())
	if err != nil {
		return backup.Backup{}, err
	}
	return backup.Save(r.t.Context(), to, s.Snapshot, s, time.Now(), func(backup.Progress) {})
}

// viewed is the number of items that viewAll gives a signal.
const viewed = 24

// viewAll gives a signal to items in all shards and to a replicated one, in one log entry, and returns its index.
func (r *regions) viewAll(key int) (index uint64) {
	body := `[{"item":"f0","signal":"view"}`
	for i := range viewed {
		body += fmt.Sprintf(`,{"item":"f%d","collection":"parts","signal":"view"}`, i)
	}
	r.until("a write", func() error {
		req, err := http.NewRequestWithContext(r.t.Context(), "POST", "http://"+r.at[r.names[0]].http+"/signals", strings.NewReader(body+"]"))
		if err != nil {
			return err
		}
		req.Header.Set("Idempotency-Key", fmt.Sprint("write-", key))
		resp, err := httpClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if index, err = strconv.ParseUint(resp.Header.Get(api.HeaderIndex), 10, 64); err != nil || resp.StatusCode != http.StatusOK {
			return fmt.Errorf("status %d", resp.StatusCode)
		}
		return nil
	})
	return index
}

// Each part of the backup is at another index. A cluster with another number of members has exactly the writes up to the index of
// the backup, in every shard.
func TestBackup_OfShardsBesideWritesIsRestoredAtOneIndex(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	old := startRegions(t, "us-east", "us-west", "ap-south")
	old.must(old.names[0], "PUT", "/collections/parts", `{"sharded":true}`, nil)
	items, paths := `[{"id":"f0"}`, []string{"f0?"}
	for i := range viewed {
		items += fmt.Sprintf(`,{"id":"f%d","collection":"parts"}`, i)
		paths = append(paths, fmt.Sprintf("f%d?collection=parts&", i))
	}
	old.must(old.names[0], "POST", "/items", items+"]", nil)
	store, other, quiet := backup.Dir{Path: t.TempDir()}, backup.Dir{Path: t.TempDir()}, func(backup.Progress) {}
	var b backup.Backup
	writes := 0
	old.until("a backup", func() (err error) {
		b, err = old.save(store, func(string) error {
			writes++
			old.viewAll(writes)
			old.viewAll(writes) // has no effect
			return nil
		})
		return err
	})
	if index := old.viewAll(0); index <= b.Index {
		t.Errorf("the backup has index %d, and a later write %d", b.Index, index)
	}
	old.until("a backup to fail for shard 1", func() error {
		_, err := old.save(store, func(part string) error {
			if part == "shard-1" {
				return http.ErrServerClosed
			}
			return nil
		})
		if err == nil {
			t.Fatal("a backup was saved without shard 1")
		}
		if e, ok := errors.AsType[*client.UnreachableError](err); ok && e.Member != "" { // The shard has its copies, so it is not blamed.
			return nil
		}
		return err
	})
	for _, name := range old.names {
		old.stops[name]()
	}
	if p, err := (&backup.Pruner{Store: store, Keep: 1}).Prune(t.Context(), time.Now().Add(48*time.Hour)); err != nil || len(p.Backups) > 0 {
		t.Fatalf("Prune = %+v, %v", p, err)
	}
	if _, err := backup.Copy(t.Context(), other, store, b, quiet); err != nil {
		t.Fatal(err)
	}

	r := startRestored(t, other.Path, "eu-west")
	r.viewAll(writes) // the key was restored, too
	index := r.viewAll(writes + 1)
	for _, path := range paths {
		var item api.ItemAnswer
		r.until(path, func() error {
			_, err := r.do("eu-west", "GET", fmt.Sprintf("/items/%smin_index=%d", path, index), "", &item)
			return err
		})
		if got := item.Signals["view"].Count; got != uint64(writes+1) {
			t.Errorf("%s has %d signals, want %d", path, got, writes+1)
		}
	}
}

// Requests for all data include the shards, or are refused.
func TestShards_SnapshotsLeaveOutNothing(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startRegions(t, "us-east")
	r.must("us-east", "PUT", "/collections/parts", `{"sharded":true}`, nil)
	r.viewAll(1)
	for _, tc := range []struct {
		path   string
		status int
		has    string
	}{
		{"/feeds/default/events?after=snapshot&collection=default", 200, `"kind":"totals"`},
		{"/feeds/default/events?after=snapshot&collection=default", 200, `"phase":"end"`},
		{"/feeds/default/events?after=snapshot", 200, `"collection":"parts","item":"f23"`},
		{"/cluster/snapshot", 409, "several parts"},
		{"/cluster/snapshot?of=all", 400, "expected state"},
		{"/cluster/snapshot?of=shard-9", 400, "has 8 shards"},
		{"/cluster/snapshot?of=log-0", 404, "from index 0"},
		{"/cluster/snapshot?of=log-999999", 404, "from index 999999"},
		{"/cluster/snapshot/" + strings.Repeat("0", 32) + "/entries-2-3", 404, "snapshot"},
	} {
		if st, body := request(t, "GET", "http://"+r.at["us-east"].http+tc.path, ""); st != tc.status || !strings.Contains(body, tc.has) {
			t.Errorf("GET %s = %d %s, want %d with %s", tc.path, st, body, tc.status, tc.has)
		}
	}
}
