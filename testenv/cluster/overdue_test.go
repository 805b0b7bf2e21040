package cluster

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// insist repeats a request to the first member until it succeeds.
func (c *Cluster) insist(method, path, body string) {
	c.Until(method+" "+path, func() error {
		_, err := c.Do(method, c.Members[0], path, json.RawMessage(body), nil)
		return err
	})
}

func TestOverdueErasure_IsReportedWithItsCauses(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := Start(t, Binary(t), Options{Args: append(patient(), "--set", "replication.erase_within=6s", "--set", "replication.log_segment=1MiB", "--set", "shards.count=2")})
	first, lost := c.Members[0], c.Members[2]
	reported := func() (holds []api.ErasureHold, err error) {
		var s api.Status
		err = c.Get(first, "/cluster/status", &s)
		for _, r := range s.Regions {
			if r.Upkeep != nil {
				holds = append(holds, r.Upkeep.OverdueErasures...)
			}
		}
		return holds, err
	}
	// expect keeps deleting users, which must not hide the earlier deletions.
	expect := func(cause, name string) {
		t.Helper()
		c.Until("the cause "+cause, func() error {
			c.insist("DELETE", "/users/"+rand.Text()+"?collection=default", "{}")
			holds, err := reported()
			if err == nil && !slices.Contains(holds, api.ErasureHold{Cause: cause, Name: name}) {
				return fmt.Errorf("the causes are %v", holds)
			}
			return err
		})
	}

	c.insist("PUT", "/feeds/slow", "{}")
	c.insist("PUT", "/collections/parts", `{"sharded":true}`)
	c.shards(first, 2)
	expect(api.HeldByFeed, "slow")

	kept := filepath.Join(first.Dir, "shards", "kept", "1-before-9")
	if err := os.MkdirAll(kept, 0o700); err != nil {
		t.Fatal(err)
	}
	expect(api.HeldByKept, kept)
	if err := os.Remove(kept); err != nil {
		t.Fatal(err)
	}

	if err := c.Get(first, "/cluster/snapshot?of=state", &api.Snapshot{}); err != nil {
		t.Fatal(err)
	}
	expect(api.HeldBySnapshot, "")

	c.KillAll()
	expect(api.HeldByFeed, "slow")

	resume := c.Pause(lost.Name)
	expect(api.HeldByMember, lost.Name)
	expect(api.HeldByShards, "")
	resume()

	c.insist("DELETE", "/feeds/slow", "{}")
	c.Until("the erasure to catch up", func() error {
		holds, err := reported()
		if len(holds) > 0 {
			return fmt.Errorf("the causes are %v", holds)
		}
		return err
	})
}

func TestBackup_LacksUsersWhoseErasureWasPutOff(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const gone = "zoe.k7qz@mail.example"
	c := Start(t, Binary(t), Options{Args: append(patient(), "--set", "shards.count=2")})
	filesOfBackup := func() []string {
		t.Helper()
		c.shards(c.Members[0], 2)
		store := filepath.Join(t.TempDir(), "store")
		if out, err := exec.Command(Ctl(t), "backup", "save", store, "--endpoint", c.Members[0].HTTP).CombinedOutput(); err != nil {
			t.Fatalf("backup save: %v\n%s", err, out)
		}
		paths, err := filesWith(gone, store)
		if err != nil {
			t.Fatal(err)
		}
		return paths
	}

	c.storeFillers("default", 400) // With 12 MB, an erasure waits for over a minute.
	c.insist("PUT", "/collections/parts", `{"sharded":true}`)

	for _, restart := range []bool{false, true} {
		for _, name := range []string{"default", "parts"} {
			c.insist("POST", "/items", fmt.Sprintf(`{"collection":%q,"id":"m"}`, name))
			c.insist("POST", "/hardnegs", fmt.Sprintf(`{"collection":%q,"item":"m","op":"hide","user":%q}`, name, gone))
		}
		if paths := filesOfBackup(); len(paths) < 2 {
			t.Fatalf("before the deletion the user is in %q, want the state and a shard", paths)
		}

		c.insist("DELETE", "/users/"+gone+"?collection=*", "{}")
		if restart {
			c.KillAll()
			c.insist("POST", "/items", `{"id":"later"}`)
		}
		if paths := filesOfBackup(); paths != nil {
			t.Errorf("restart %t: the backup has the user in %q", restart, paths)
		}
	}
}
