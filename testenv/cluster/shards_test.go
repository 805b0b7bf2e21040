package cluster

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// clips writes items with one signal each to a sharded collection, each through another member, and returns the index of
// the last write.
func clips(c *Cluster, items int) (index uint64) {
	c.t.Helper()
	write := func(m api.DevMember, method, path string, body any) http.Header {
		c.t.Helper()
		h, err := c.Do(method, m, path, body, nil)
		if err != nil {
			c.t.Fatalf("%s %s on %s: %v", method, path, m.Name, err)
		}
		return h
	}
	write(c.Members[0], "PUT", "/collections/clips", map[string]any{"sharded": true})
	for i := range items {
		m := c.Members[i%len(c.Members)]
		write(m, "POST", "/items", map[string]any{"id": fmt.Sprint("c", i), "collection": "clips"})
		h := write(m, "POST", "/signals", map[string]any{"item": fmt.Sprint("c", i), "collection": "clips", "signal": "view", "weight": 1 + i%9, "ts": 1765000000000})
		index, _ = strconv.ParseUint(h.Get(api.HeaderIndex), 10, 64)
	}
	return index
}

// shards returns the shards once each has so many copies that are ready.
func (c *Cluster) shards(m api.DevMember, copies int) (all []api.Shard) {
	c.t.Helper()
	c.Until(fmt.Sprintf("each shard to have %d copies", copies), func() error {
		var s api.Status
		if err := c.Get(m, "/cluster/status", &s); err != nil {
			return err
		}
		if all = s.Shards; len(all) == 0 {
			return fmt.Errorf("%s reports no shards", m.Name)
		}
		for _, x := range all {
			ready := slices.DeleteFunc(slices.Clone(x.Copies), func(c api.ShardCopy) bool { return c.State != api.CopyReady })
			if len(ready) != copies || len(x.Copies) != copies {
				return fmt.Errorf("shard %d has the copies %+v", x.Shard, x.Copies)
			}
		}
		return nil
	})
	return all
}

// A sharded write lands on its owner, wherever it was sent: only the members that hold a shard have it on their disks,
// and every member finds the item.
func TestShards_AShardedWriteLandsOnItsOwnerWhereverItWasSent(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := Start(t, Binary(t), Options{Args: append(steady(), "--set", "shards.deadline=4s")})
	const items = 30
	index := clips(c, items)
	held := map[string][]string{}
	for _, s := range c.shards(c.Members[0], 2) {
		for _, x := range s.Copies {
			held[x.Member] = append(held[x.Member], fmt.Sprint(s.Shard))
		}
	}
	for _, m := range c.Members {
		for i := range items {
			var item api.ItemAnswer
			if err := c.Get(m, fmt.Sprintf("/items/c%d?collection=clips&min_index=%d", i, index), &item); err != nil || item.Signals["view"].Count != 1 {
				t.Fatalf("c%d on %s: %+v, %v", i, m.Name, item, err)
			}
		}
		var stored []string
		dirs, err := os.ReadDir(filepath.Join(m.Dir, "shards"))
		for _, d := range dirs {
			if _, err := strconv.Atoi(d.Name()); err == nil {
				stored = append(stored, d.Name())
			}
		}
		if err != nil || !slices.Equal(stored, held[m.Name]) {
			t.Errorf("%s stores the shards %v (%v), and holds %v", m.Name, stored, err, held[m.Name])
		}
	}
}

// A sharded feed degrades honestly when members stop: it is the same while a copy of each shard responds, then it names
// the missing shards, and it is complete again once they run.
func TestShards_AShardedFeedDegradesHonestlyWhenMembersStop(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := Start(t, Binary(t), Options{Nodes: 5, Args: append(steady(), "--set", "shards.deadline=4s")})
	index := clips(c, 60)
	lost := c.shards(c.Members[0], 3)[0]
	var holders []string
	for _, x := range lost.Copies {
		holders = append(holders, x.Member)
	}
	viewer := c.Members[slices.IndexFunc(c.Members, func(m api.DevMember) bool { return !slices.Contains(holders, m.Name) })]
	feed := func(query string) (f api.FeedAnswer, ids []string) {
		t.Helper()
		if err := c.Get(viewer, "/feed?limit=100&collection=clips"+query, &f); err != nil {
			t.Fatal(err)
		}
		for _, x := range f.Results {
			ids = append(ids, x.ID)
		}
		return f, ids
	}
	f, want := feed(fmt.Sprintf("&min_index=%d", index))
	if f.Degraded || len(want) != 60 {
		t.Fatalf("the feed has %d of 60 items, degraded %t", len(want), f.Degraded)
	}
	resume := []func(){c.Pause(holders[0])}
	if f, ids := feed(fmt.Sprintf("&min_index=%d", index)); f.Degraded || !slices.Equal(ids, want) {
		t.Errorf("without %s the feed is %v, degraded %t, want %v", holders[0], ids, f.Degraded, want)
	}
	resume = append(resume, c.Pause(holders[1]), c.Pause(holders[2]))
	f, ids := feed("")
	named := slices.ContainsFunc(f.UnavailableShards, func(s api.UnavailableShard) bool {
		return s.Shard == lost.Shard && slices.Equal(s.Members, holders)
	})
	if !f.Degraded || !named || len(ids) == 0 || len(ids) >= 60 {
		t.Errorf("without %v the feed has %d items, degraded %t, and names %+v", holders, len(ids), f.Degraded, f.UnavailableShards)
	}
	for _, do := range resume {
		do()
	}
	c.Until("a complete feed", func() error {
		if f, ids := feed(""); f.Degraded || !slices.Equal(ids, want) {
			return fmt.Errorf("it has %d items, degraded %t", len(ids), f.Degraded)
		}
		return nil
	})
	c.shards(viewer, 3)
}
