//go:build soak

package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/runbooks"
)

// An operator follows the runbook for a lost majority in a cluster with shards. The shards of the survivor keep all items. The
// others are rebuilt from a whole log. After a compaction they refuse writes until they are reset, and keep the latest writes.
func TestSoak_RecoverAMajorityWithShards(t *testing.T) {
	books := runbooks.Books()
	book := books[slices.IndexFunc(books, func(b runbooks.Runbook) bool { return b.Name == "recover-a-lost-majority" })]
	for name, compacted := range map[string]bool{"whole log": false, "compacted log": true} {
		t.Run(name, func(t *testing.T) {
			binary := Binary(t)
			c := Start(t, binary, Options{Args: []string{"--restart", "off", "--set", "replication.log_keep=256KiB", "--set", "replication.log_segment=64KiB"}})
			survivor := c.Members[0]
			o := &operator{c: c, binary: binary, path: filepath.Dir(Ctl(t)), endpoints: []string{survivor.HTTP}}
			const items = 40
			index := clips(c, items)
			all := c.shards(survivor, 2)
			if compacted {
				c.compactPast(survivor, index)
			}
			put := func(id string) error {
				_, err := c.Do("POST", survivor, "/items", map[string]string{"id": id, "collection": "clips"}, nil)
				return err
			}
			has := func(id string) error {
				return c.Get(survivor, "/items/"+id+"?collection=clips&consistency=linearizable", &api.ItemAnswer{})
			}
			var late []string // items that are acknowledged after the compaction
			for i := range items {
				late = append(late, fmt.Sprint("late", i))
				c.Until("a write", func() error { return put(late[i]) })
			}
			c.Until("the survivor to have the last write", func() error { return has(late[items-1]) })
			var orphans []int // the shards of which the survivor has no copy
			for _, s := range all {
				if !slices.ContainsFunc(s.Copies, func(x api.ShardCopy) bool { return x.Member == survivor.Name }) {
					orphans = append(orphans, s.Shard)
				}
			}
			orphaned := func(id string) bool {
				slot := int(shard.SlotOf("clips", id))
				return slices.ContainsFunc(orphans, func(n int) bool { return all[n-1].Slots[0] <= slot && slot <= all[n-1].Slots[1] })
			}
			if len(orphans) == 0 {
				t.Fatalf("%s has a copy of each shard: %+v", survivor.Name, all)
			}
			probes := 0
			probe := func() string { // returns a new item of such a shard
				for {
					probes++
					if id := fmt.Sprint("probe", probes); orphaned(id) {
						return id
					}
				}
			}

			for _, m := range c.Members[1:] {
				c.Signal(m.Name, syscall.SIGKILL)
			}
			var s api.Status
			c.Until("the loss to be known", func() error {
				if err := c.Get(survivor, "/cluster/status", &s); err != nil || s.Quorum.Up > 1 || s.Leader != nil {
					return fmt.Errorf("%d voters are up, the leader is %v: %v", s.Quorum.Up, s.Leader, err)
				}
				return nil
			})
			steps, err := book.Plan(s, runbooks.Args{Start: o.start, Stop: o.stop, New: []string{"eu-west", "eu-north"}})
			if err != nil {
				t.Fatal(err)
			}
			var applied string // the output of recover apply
			resets := 0
			for _, step := range steps {
				if command, _, _ := strings.Cut(step.Command, " --confirm"); strings.HasPrefix(command, "tidalctl shards reset") {
					if !strings.Contains(applied, command) {
						continue
					}
					resets++
					if resets == 1 {
						// The leader decides once a second which shards take writes. The reset must keep those that it accepts before.
						c.Until("a shard without a copy to refuse writes", func() error {
							id := probe()
							err := put(id)
							if err == nil {
								late = append(late, id)
							} else if strings.Contains(err.Error(), string(api.CodeShardUnavailable)) {
								return nil
							}
							return fmt.Errorf("the write of %s: %v", id, err)
						})
					}
				}
				out := o.run(step.Command)
				if t.Logf("%s\n%s", step.Command, out); strings.Contains(step.Command, "recover apply") {
					applied = out
				}
				if len(step.Until) > 0 {
					o.run(fmt.Sprintf("tidalctl wait --for=%s --timeout %s", strings.Join(step.Until, " --for="), Budget()))
				}
			}

			var plan api.RecoverPlan
			raw, err := os.ReadFile(filepath.Join(c.Dir, "plan.json"))
			if err == nil {
				err = json.Unmarshal(raw, &plan)
			}
			fromLog, toReset := orphans, []int(nil)
			if compacted {
				fromLog, toReset = nil, orphans
			}
			if err != nil || !slices.Equal(plan.ShardsFromLog, fromLog) || !slices.Equal(plan.ShardsToReset, toReset) || resets != len(toReset) {
				t.Errorf("the plan rebuilds %v and resets %v (%v), and %d were reset; want %v and %v", plan.ShardsFromLog, plan.ShardsToReset, err, resets, fromLog, toReset)
			}
			for i := range items {
				if early := fmt.Sprint("c", i); (has(early) != nil) != (compacted && orphaned(early)) {
					t.Errorf("%s, written before the compaction: %v; its shard had no copy: %t", early, has(early), orphaned(early))
				}
			}
			last := probe()
			if err := put(last); err != nil {
				t.Errorf("a write after the recovery: %v", err)
			}
			for _, id := range append(late, last) {
				if err := has(id); err != nil {
					t.Errorf("%s, which the log still had: %v", id, err)
				}
			}
		})
	}
}

// compactPast writes to the default collection until the log of m begins after index.
func (c *Cluster) compactPast(m api.DevMember, index uint64) {
	c.t.Helper()
	c.Until("the log to be compacted", func() error {
		var s api.LocalStatus
		if _, err := c.Do("POST", m, "/items", map[string]string{"id": "filler", "text": strings.Repeat("x", 16<<10)}, nil); err != nil {
			return err
		}
		if err := c.Get(m, "/cluster/status/local", &s); err != nil {
			return err
		}
		if first := s.Groups[0].FirstIndex; first <= index {
			return fmt.Errorf("it begins at index %d", first)
		}
		return nil
	})
}
