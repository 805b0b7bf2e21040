//go:build soak && linux

package cluster

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/tidaldb/tidal/daemon/api"
)

// limitFiles sets the size up to which a process may write files.
func limitFiles(t *testing.T, pid int, size uint64) {
	t.Helper()
	if err := unix.Prlimit(pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: size, Max: unix.RLIM_INFINITY}, nil); err != nil {
		t.Fatal(err)
	}
}

// No file can be written on two of three members. The status names their disks instead of an election, and they are alive but not
// ready. When the disks work again, the same processes continue, and nothing is lost.
func TestSoak_DisksOfAMajorityFail(t *testing.T) {
	c := Start(t, Binary(t), Options{})
	ctl, l := Ctl(t), NewLedger(c, 4)
	pids := map[string]int{}
	l.During(func() {
		l.WaitAcked(100)
		leader := c.Member(c.Leader())
		for _, m := range c.Members {
			if m.Name != leader.Name {
				pids[m.Name] = c.pid(m.Name)
			}
		}
		for _, pid := range pids {
			limitFiles(t, pid, 0)
		}
		c.Until("advice about the disks", func() error {
			out, _ := exec.Command(ctl, "--endpoint", leader.HTTP, "status").CombinedOutput() // its exit code is the health
			if !bytes.Contains(out, []byte("Repair the disk on")) {
				return errors.New(string(out))
			}
			return nil
		})
		for name, pid := range pids {
			until(c, c.Member(name), "a quarantine that ends automatically", func(s api.LocalStatus) bool {
				q := s.Groups[0].Quarantine
				return !s.Ready && q != nil && q.EndsWith == api.EndsWithReopen
			})
			if err := c.Get(c.Member(name), "/healthz", &api.Alive{}); err != nil {
				t.Errorf("%s is not alive: %v", name, err)
			}
			limitFiles(t, pid, unix.RLIM_INFINITY)
		}
		l.WaitAcked(100)
	})
	healthy(c)
	for name, pid := range pids {
		if g := group(c, name); c.pid(name) != pid || g.Reseeds != 0 {
			t.Errorf("%s has process %d, had %d, and was reseeded %d times", name, c.pid(name), pid, g.Reseeds)
		}
	}
	c.Audit(l)
}

// Items fill the disk of a member until it refuses more. They can be deleted, their space comes back, and writes continue.
func TestSoak_FullDiskIsEmptied(t *testing.T) {
	// The blobs are not searched: the index of random texts is several times as large as they are.
	titles := map[string]any{"fields": map[string]int{"title": 1}}
	for name, schema := range map[string]map[string]any{"replicated": {"search": titles}, "sharded": {"search": titles, "sharded": true}} {
		t.Run(name, func(t *testing.T) {
			dir, _ := smallDisk(t)
			c := Start(t, Binary(t), Options{Dir: dir, Nodes: 1})
			m := c.Members[0]
			c.Until("a collection", func() error {
				_, err := c.Do(http.MethodPut, m, "/collections/bulk", schema, nil)
				return err
			})
			random, blob := rand.NewChaCha8([32]byte{}), make([]byte, 6<<10)
			write := func(n int) error {
				_, _ = random.Read(blob) // never fails
				item := map[string]any{"id": itemID(n), "collection": "bulk", "blob": map[string]string{"b": base64.StdEncoding.EncodeToString(blob)}}
				_, err := c.Do(http.MethodPost, m, "/items", item, nil)
				return err
			}
			items := 0
			for ; ; items++ {
				err := write(items)
				if p, ok := errors.AsType[*api.Problem](err); ok && p.Code == api.CodeDiskFull {
					break
				} else if err != nil {
					t.Fatalf("item %d: %v", items, err)
				}
			}
			t.Logf("full after %d items", items)
			if _, err := c.Do(http.MethodDelete, m, "/items/"+itemID(0)+"?collection=bulk", nil, nil); err != nil {
				t.Errorf("delete an item: %v", err)
			}
			var lines strings.Builder
			for n := range items {
				if n%10 != 1 {
					fmt.Fprintf(&lines, `{"kind":"delete","collection":"bulk","item":%q}`+"\n", itemID(n))
				}
			}
			if err := ingest(m, lines.String()); err != nil {
				t.Fatal(err)
			}
			until(c, m, "free space", func(s api.LocalStatus) bool { return s.Disk.FreeBytes >= 2*s.Disk.ReserveBytes && !s.Disk.Full })
			for n := range items * 8 / 10 { // more than fits beside the deleted items
				c.Until("a write", func() error { return write(items + n) })
			}
			if err := c.Get(m, "/items/"+itemID(1)+"?collection=bulk", &api.ItemAnswer{}); err != nil {
				t.Errorf("an item that was not deleted: %v", err)
			}
		})
	}
}

// itemID spreads consecutive numbers over all keys.
func itemID(n int) string { return fmt.Sprintf("%08x", uint32(n)*2654435761) }

// ingest sends lines to /ingest, and returns an error unless all are accepted.
func ingest(m api.DevMember, lines string) error {
	res, err := http.Post(m.HTTP+"/ingest", api.NDJSONType, strings.NewReader(lines))
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return err
	}
	all := bytes.Split(bytes.TrimSpace(body), []byte("\n"))
	var end api.StreamEnd
	if err := json.Unmarshal(all[len(all)-1], &end); err != nil || !end.Done || *end.Refused != 0 {
		return fmt.Errorf("the stream ends with %s: %v", all[len(all)-1], err)
	}
	return nil
}
