package daemon

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/testenv"
)

// chartDisk is a disk of 20 GiB, whose reserve is 1 GiB, with constant free space.
type chartDisk struct {
	vfs.FS
	free uint64
}

func (d chartDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{TotalBytes: 20 << 30, AvailBytes: d.free, UsedBytes: 20<<30 - d.free}, nil
}

// startOnDisk starts a single voter on a chartDisk, with a clock that is ahead.
func startOnDisk(t *testing.T, c *config.Config, free uint64, ahead time.Duration) (_ *Daemon, stop func()) {
	t.Helper()
	d, err := New(Options{Config: c, Version: "test", FS: chartDisk{vfs.Default, free}, Now: func() time.Time { return time.Now().Add(ahead) }})
	if err != nil {
		t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		if err := d.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	if err := d.Start(); err != nil {
		t.Fatal(err)
	}
	return d, stop
}

func sendKeyedSignal(t *testing.T, c *config.Config, n int) {
	t.Helper()
	body := fmt.Sprintf(`{"item":"sku-%07d","user":"user-%07d","signal":"view"}`, n, n)
	req, err := http.NewRequestWithContext(t.Context(), "POST", "http://"+c.HTTPBind+"/signals", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Idempotency-Key", fmt.Sprint("event-", n))
	resp, err := httpClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	if err := resp.Body.Close(); err != nil || resp.StatusCode != http.StatusNoContent {
		t.Fatalf("POST /signals = %s, %v", resp.Status, err)
	}
}

func TestGrowth_KeysExpireOnAFullDisk(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := load(t, filepath.Join(t.TempDir(), "data"), "")
	d, stop := startOnDisk(t, c, 10<<30, 0)
	sendKeyedSignal(t, c, 1)
	stores := func(want uint64) bool {
		r, err := d.member.Replica()
		if err != nil {
			return false
		}
		view := r.View()
		defer func() { _ = view.Close() }()
		stored, _, err := apply.Keys(view, 0)
		return err == nil && stored == want
	}
	eventually(t, "the receipt to be stored", func() bool { return stores(1) })
	stop()

	d, _ = startOnDisk(t, c, 512<<20, 25*time.Hour)
	eventually(t, "the receipt to be deleted", func() bool { return stores(0) })
}

func TestGrowth_TheDefaultLogOfFeedsLastsAWeekend(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const (
		sample      = 50
		signals     = 200 * 64 * 3600 // from Friday at 17:00 to Monday at 9:00
		importBytes = 3 * 3_000_000 * 300
	)
	c := load(t, filepath.Join(t.TempDir(), "data"), "")
	d, _ := startOnDisk(t, c, 16<<30, 0)
	sendKeyedSignal(t, c, sample)
	before := d.member.LogBytes()
	for n := range sample {
		sendKeyedSignal(t, c, n)
	}

	need := (d.member.LogBytes()-before)/sample*signals + importBytes
	if kept := d.member.Disk().FeedLogBytes(0, c.Feeds.RetainBytes); kept < need {
		t.Errorf("%d MiB of log are kept, and a weekend takes %d MiB", kept>>20, need>>20)
	}
}

func TestGrowth_AFeedWarnsBeforeTheDiskEndsIt(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for room, warns := range map[uint64]bool{16 << 10: true, 1 << 30: false} {
		c := load(t, filepath.Join(t.TempDir(), "data"), "")
		c.Replication.LogSegment = 64 << 10
		c.Replication.LogKeep = 64 << 10
		startOnDisk(t, c, 2<<30+room, 0)
		send := func(method, path, body string) string {
			status, response := request(t, method, "http://"+c.HTTPBind+path, body)
			if status >= 300 {
				t.Fatalf("%s %s = %d %s", method, path, status, response)
			}
			return response
		}

		sendKeyedSignal(t, c, 1)
		send("PUT", "/feeds/away", `{}`)
		for range 30 {
			send("POST", "/items", fmt.Sprintf(`{"id":"a","pad":"%30000s"}`, ""))
		}
		eventually(t, fmt.Sprintf("the warning to be %t with %d bytes of room", warns, room), func() bool {
			return strings.Contains(send("GET", "/feeds/away", ""), `"expiring"`) == warns
		})
	}
}

func TestGrowth_LimitsAreInTheStatusAndTheMetrics(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	d := started(t)
	eventually(t, "the limits to be reported", func() bool {
		_, status := request(t, "GET", "http://"+d.HTTPAddr().String()+"/cluster/status", "")
		return strings.Contains(status, `{"name":"collections","used":1,"limit":1024}`)
	})
	if want := `tidal_member_limit_used_ratio{limit="collections"} 0.0009765625`; !strings.Contains(scrape(t, d), want) {
		t.Errorf("the metrics lack %s", want)
	}
}
