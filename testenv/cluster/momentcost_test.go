//go:build soak

package cluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// BenchmarkRestoreOfTheLog compares the time in which /ingest writes records to one member with the time from the start of a
// member that restores them from the log until it is ready:
//
//	go test -tags soak -run none -bench RestoreOfTheLog -benchtime 1x ./testenv/cluster -figures
func BenchmarkRestoreOfTheLog(b *testing.B) {
	records := 200_000
	if *figures {
		records = 2_000_000
	}
	binary, ctl := Binary(b), Ctl(b)
	for name, sharded := range map[string]bool{"replicated": false, "sharded": true} {
		b.Run(name, func(b *testing.B) {
			for range b.N {
				store := filepath.Join(b.TempDir(), "store")
				ingested := ingestIntoStore(b, Start(b, binary, Options{Nodes: 1}), ctl, store, sharded, records)
				start := time.Now()
				c := Start(b, binary, Options{Nodes: 1, Args: []string{"--restore", store + "@latest"}})
				restored := time.Since(start)
				var item api.ItemAnswer
				if err := c.Get(c.Members[0], fmt.Sprintf("/items/i%d?collection=films", (records-1)/recordsPerItem), &item); err != nil {
					b.Fatalf("the last item: %v", err)
				}
				c.Stop()
				b.Logf("%d records: /ingest %s, the restore %s; a ratio of 1 is asked", records, ingested.Round(time.Millisecond), restored.Round(time.Millisecond))
				b.ReportMetric(float64(records)/restored.Seconds(), "records/s")
				b.ReportMetric(ingested.Seconds()/restored.Seconds(), "of-ingest")
			}
		})
	}
}

// recordsPerItem is one item and its signals.
const recordsPerItem = 10

// ingestIntoStore saves a backup, writes records and then copies the log to the store, so that the follower does not slow the writes
// down. It stops the cluster, and returns how long the writes took.
func ingestIntoStore(b *testing.B, c *Cluster, ctl, store string, sharded bool, records int) time.Duration {
	defer c.Stop()
	m := c.Members[0]
	schema := api.Schema{HalfLife: "24h", Signals: map[string]api.SignalType{"view": {Weight: 1}}, Sharded: sharded}
	c.Until("the collection is created", func() error {
		_, err := c.Do(http.MethodPut, m, "/collections/films", schema, new(json.RawMessage))
		return err
	})
	first := c.save(b.Context(), ctl, store)
	var lines bytes.Buffer
	for i := range records {
		if n := i / recordsPerItem; i%recordsPerItem == 0 {
			fmt.Fprintf(&lines, `{"kind":"item","collection":"films","id":"i%d","title":"film number %d"}`+"\n", n, n)
		} else {
			fmt.Fprintf(&lines, `{"kind":"signal","collection":"films","item":"i%d","signal":"view","user":"u%d"}`+"\n", i*7919%(n+1), i%5000)
		}
	}
	start := time.Now()
	res, err := http.Post(m.HTTP+"/ingest", api.NDJSONType, &lines)
	if err != nil {
		b.Fatal(err)
	}
	body, err := io.ReadAll(res.Body)
	_ = res.Body.Close()
	took := time.Since(start)
	all := bytes.Split(bytes.TrimSpace(body), []byte("\n"))
	var end api.StreamEnd
	if err != nil || json.Unmarshal(all[len(all)-1], &end) != nil || !end.Done || *end.Refused != 0 {
		b.Fatalf("the stream begins with %s and ends with %s: %v", all[0], all[len(all)-1], err)
	}

	written := archive.Target{Moment: time.Now()}
	follower := exec.Command(ctl, "--endpoint", m.HTTP, "backup", "follow", store)
	if err := follower.Start(); err != nil {
		b.Fatal(err)
	}
	defer func() {
		_ = follower.Process.Signal(syscall.SIGTERM) // it has ended if this fails
		_ = follower.Wait()
	}()
	c.Until("the store has the log", func() error {
		l, err := archive.Locate(b.Context(), backup.Dir{Path: store}, written)
		if err == nil && l.Backup.ID != first.ID {
			b.Fatal("the follower has saved a full backup, so a restore would not apply the log")
		}
		return err
	})
	return took
}
