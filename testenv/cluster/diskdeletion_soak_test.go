//go:build soak && linux

package cluster

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// A collection grows beyond the disk of one follower. That member recovers without an operator once the data is deleted.
func TestSoak_FullMemberRecoversAfterADeletion(t *testing.T) {
	const items, itemsPerWrite = 2000, 16 // about 80 MB, for a disk of 64 MiB
	type object = map[string]any

	deleteCollection := func(c *Cluster, at api.DevMember) error {
		_, err := c.Do(http.MethodDelete, at, "/collections/files", nil, nil)
		return err
	}
	deleteItems := func(c *Cluster, at api.DevMember) error {
		var response struct{ Matched int }
		_, err := c.Do(http.MethodPost, at, "/deletions", object{"collection": "files", "filter": "id:*"}, &response)
		if err == nil && response.Matched > 0 {
			return fmt.Errorf("%d items were left", response.Matched)
		}
		return err
	}
	for name, tc := range map[string]struct {
		sharded bool
		remove  func(*Cluster, api.DevMember) error
	}{
		"collection":    {false, deleteCollection},
		"sharded items": {true, deleteItems},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			mountDisk(t, filepath.Join(dir, "ap-south"))
			c := Start(t, Binary(t), Options{Dir: dir, Args: append(patient(), "--set", "shards.recopy_after=5s")})
			east, south := c.Member("us-east"), c.Member("ap-south")
			t.Cleanup(func() {
				if t.Failed() {
					logMember(c, south, filepath.Join(dir, south.Name+".log"))
				}
			})
			send := func(method, path string, body any) {
				t.Helper()
				c.Until(method+" "+path, func() error {
					_, err := c.Do(method, east, path, body, nil)
					return err
				})
			}
			c.Until("the leader", func() error {
				_, err := c.promote(east, api.PromoteRequest{Region: east.Name})
				return err
			})

			send(http.MethodPut, "/collections/files", object{"sharded": tc.sharded, "search": object{"fields": object{"title": 1}}})
			for first := 0; first < items; first += itemsPerWrite {
				var batch []object
				for n := range itemsPerWrite {
					content := make([]byte, 30_000)
					_, _ = rand.Read(content) // It never fails.
					batch = append(batch, object{"collection": "files", "id": strconv.Itoa(first + n), "content": content})
				}
				send(http.MethodPost, "/items", batch)
			}
			until(c, south, "a lack of room", func(s api.LocalStatus) bool { return s.Disk.Full || s.Groups[0].ReseedRequired })

			if !tc.sharded { // A backup leaves a snapshot with all the data on offer.
				send(http.MethodGet, "/cluster/snapshot", nil)
			}

			c.Until("the deletion", func() error { return tc.remove(c, east) })
			send(http.MethodPost, "/items", object{"id": "last"})
			c.Until("the last item on the small disk", func() error { return c.Get(south, "/items/last", new(api.ItemAnswer)) })
			until(c, south, "room", func(s api.LocalStatus) bool { return !s.Disk.Full })
			healthy(c)
		})
	}
}

// logMember shows the status and the log of a member, which say what it waits for.
func logMember(c *Cluster, m api.DevMember, logFile string) {
	var status json.RawMessage
	err := c.Get(m, "/cluster/status/local", &status)
	c.t.Logf("the status of %s (error: %v): %s", m.Name, err, status)

	log, err := os.ReadFile(logFile)
	c.t.Logf("the log of %s (error: %v):\n%s", m.Name, err, log)
}
