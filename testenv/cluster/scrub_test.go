package cluster

import (
	"context"
	"crypto/rand"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// slowScrubs returns the flags with which a scrub begins a second after each start, and takes over three minutes for 400 fillers.
func slowScrubs() []string {
	return append(patient(), "--set", "replication.scrub_every=1s", "--set", "replication.scrub_rate=64KiB")
}

// storeFillers stores the items f0, f1 and so on, each with 30 KB that hardly compress.
func (c *Cluster) storeFillers(collection string, items int) {
	for n := range items {
		var filler strings.Builder
		for filler.Len() < 30_000 {
			filler.WriteString(rand.Text())
		}
		c.insist("POST", "/items", fmt.Sprintf(`{"collection":%q,"id":"f%d","filler":%q}`, collection, n, filler.String()))
	}
}

// restartIntoScrubs restarts one member after the other, and returns once each of them scrubs what it has stored so far. A member
// that is stopped flushes its state, whereas one that is killed could begin to scrub before it has applied its log again.
func (c *Cluster) restartIntoScrubs() {
	for _, m := range c.Members {
		stopped := c.pid(m.Name)
		c.Signal(m.Name, syscall.SIGTERM)
		c.Until("a scrub on "+m.Name, func() error {
			var s api.LocalStatus
			if err := c.Get(m, "/cluster/status/local", &s); err != nil {
				return err
			}
			if s.PID == stopped || len(s.Groups) == 0 {
				return fmt.Errorf("process %d has %d groups", s.PID, len(s.Groups))
			}
			if scrub := s.Groups[0].Scrub; scrub == nil || !scrub.Running || scrub.Bytes == 0 {
				return fmt.Errorf("the scrub is %+v", scrub)
			}
			return nil
		})
	}
}

func TestBackup_DoesNotWaitForScrubs(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	users := []string{"zoe.k7qz@mail.example", "ada.w3xv@mail.example"}
	c := Start(t, Binary(t), Options{Args: append(slowScrubs(), "--set", "shards.count=1")})
	c.insist("PUT", "/collections/parts", `{"sharded":true}`)
	for _, collection := range []string{"default", "parts"} {
		c.storeFillers(collection, 400)
		for _, user := range users {
			c.insist("POST", "/hardnegs", fmt.Sprintf(`{"collection":%q,"item":"f0","op":"hide","user":%q}`, collection, user))
		}
	}
	c.restartIntoScrubs()
	c.shards(c.Members[0], 2)

	tidalctl := Ctl(t)
	for _, user := range users {
		c.insist("DELETE", "/users/"+user+"?collection=*", "{}")

		// The limit only ends a test that has failed: the scrubs take longer.
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		store := filepath.Join(t.TempDir(), "store")
		out, err := exec.CommandContext(ctx, tidalctl, "backup", "save", store, "--endpoint", c.Members[0].HTTP).CombinedOutput()
		cancel()
		if err != nil {
			t.Fatalf("backup save: %v\n%s", err, out)
		}

		if paths, err := filesWith(user, store); paths != nil || err != nil {
			t.Errorf("the backup has %s in %q, %v", user, paths, err)
		}
	}
}
