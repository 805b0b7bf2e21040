//go:build soak

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

// Both members that hold a shard are killed while clients write, and stay away for longer than the log is usually kept. Feeds
// name the shard meanwhile, and no acknowledged write is lost.
func TestSoak_AllCopiesOfAShardAreKilled(t *testing.T) {
	binary := Binary(t)
	c := Start(t, binary, Options{Nodes: 5, Args: []string{
		"--restart", "off", "--set", "shards.copies=2", "--set", "shards.count=2", "--set", "replication.log_keep=64KiB", "--set", "replication.log_segment=64KiB",
	}})
	clips(c, 20)
	held := c.shards(c.Members[0], 2)[0].Copies
	holders := []string{held[0].Member, held[1].Member}
	viewer := c.others(holders...)[0]
	feed := func(missing ...string) {
		t.Helper()
		c.Until(fmt.Sprint("a feed that names ", missing), func() error {
			var f api.FeedAnswer
			err := c.Get(viewer, "/feed?limit=100&collection=clips", &f)
			var named []string
			for _, s := range f.UnavailableShards {
				named = append(named, s.Members...)
			}
			if err != nil || !slices.Equal(named, missing) || f.Degraded != (missing != nil) || f.Degraded == (len(f.Results) == 20) {
				return fmt.Errorf("%+v, %v", f, err)
			}
			return nil
		})
	}
	through, err := client.New(client.Options{Endpoints: []string{viewer.HTTP}})
	if err != nil {
		t.Fatal(err)
	}
	writes, err := runbooks.StartWrites(t.Context(), through, true)
	if err != nil {
		t.Fatal(err)
	}
	write := func() { // several times as much as the log keeps
		for range 20 {
			from := writes.Acknowledged()
			c.Until("more writes", func() error {
				if n := writes.Acknowledged() - from; n < 30 {
					return fmt.Errorf("%d were acknowledged", n)
				}
				_, err := c.Do("POST", viewer, "/items", map[string]string{"id": "filler", "text": strings.Repeat("x", 16<<10)}, nil)
				return err
			})
		}
	}
	write()
	c.Signal(holders[0], syscall.SIGKILL)
	write()
	feed()
	c.Signal(holders[1], syscall.SIGKILL)
	write()
	feed(holders...)
	o := &operator{c: c}
	for _, name := range holders {
		o.run(fmt.Sprintf("%s serve --config tidal.yaml --name %s --data-dir %[2]s >> %[2]s.log 2>&1 & echo $! > %[2]s.pid", binary, name))
		t.Cleanup(func() { o.run("kill -9 $(cat " + name + ".pid)") })
	}
	feed()
	c.shards(viewer, 2)
	ctx, cancel := context.WithTimeout(t.Context(), Budget())
	defer cancel()
	count, err := writes.Audit(ctx)
	if t.Log(count); err != nil || count.Lost+count.Extra > 0 {
		t.Errorf("the audit has failed: %v", err)
	}
}
