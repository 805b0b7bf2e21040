//go:build soak

package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/compat"
)

// threeMemberFixtures contain dev, the directories of three members that were killed one after another:
//
//   - The first lacks acknowledged writes, so this version applies entries that the release applied on the other two.
//   - The second has every committed entry.
//   - The leader also has an uncommitted entry, and a write in its outbox that no other member has.
var threeMemberFixtures = fixtureKind{suffix: "-members", since: compat.Prerelease, record: recordThreeMembers}

// An operator can skip releases by stopping all members, however far each of them had got.
func TestSoak_UpgradeOpensStoredMembers(t *testing.T) {
	// The members get new ports, but also dial the ones in their stored roster, which any program on this machine may be using.
	if *recordStored == "" && !enterNamespaces(t) {
		return
	}

	threeMemberFixtures.forEachRelease(t, func(t *testing.T, fixture storedFixture) {
		dataDirs, err := filepath.Glob(fixture.path("dev", "*"))
		failOn(t, err)
		for _, dataDir := range dataDirs {
			adopt(t, dataDir)
		}
		expectThreeLastIndexes(t, dataDirs)

		c := Start(t, Binary(t), Options{Dir: fixture.path("dev")})
		delivered(c, c.Members...)
		expectWhole(c, fixture)
		for _, m := range c.Members {
			if _, hidden := historyOf(c, m, "plain", "queued"); !slices.Equal(hidden, []string{"i2"}) {
				t.Errorf("the write from the outbox hides %q at %s, want i2", hidden, m.Name)
			}
		}

		for _, name := range collectionsOf(fixture.release) {
			expectWritable(c, name)
		}
		expectEqualStates(c)
	})
}

// expectThreeLastIndexes fails the test unless there are three data directories, whose logs end at different indexes.
func expectThreeLastIndexes(t *testing.T, dataDirs []string) {
	t.Helper()
	var indexes []uint64
	for _, dataDir := range dataDirs {
		var inspection struct {
			Last struct{ Index uint64 }
		}
		failOn(t, json.Unmarshal(runProgram(t, Binary(t), "inspect", "-o", "json", dataDir), &inspection))
		indexes = append(indexes, inspection.Last.Index)
	}

	slices.Sort(indexes)
	if len(slices.Compact(slices.Clone(indexes))) != 3 {
		t.Fatalf("the logs end at %d, want three different indexes", indexes)
	}
	t.Logf("the logs end at %d", indexes)
}

// expectWritable writes an item through each member, and reads it from the next one.
func expectWritable(c *Cluster, collection string) {
	c.t.Helper()
	for i, writer := range c.Members {
		c.sendOnce(writer, http.MethodPost, "/items", jsonObject{"collection": collection, "id": "new", "title": writer.Name})

		reader := c.Members[(i+1)%len(c.Members)]
		var item storedItem
		c.Until("the new item", func() error {
			return c.Get(reader, "/items/new?consistency=linearizable&collection="+collection, &item)
		})
		if item.Attrs["title"] != writer.Name {
			c.t.Errorf("%s has %v in %s after a write through %s", reader.Name, item.Attrs, collection, writer.Name)
		}
	}
}

func recordThreeMembers(t *testing.T, release, dir string) (storedFixture, []string) {
	c := startRelease(t, release, dir, 3)
	if compat.AtLeast(release, compat.Release010) {
		(&refusals{c: c, release: release}).send()
	}

	leader := c.Member(c.Leader())
	followers := slices.DeleteFunc(names(c.Members), func(name string) bool { return name == leader.Name })
	c.Signal(followers[0], syscall.SIGKILL)
	writeWithoutOneMember(c, leader, release)
	fixture := storedFixture{Responses: recordResponses(c, leader, release, storedReads(release))}

	// A paused follower keeps its connections, so the leader still appends an entry. That entry may be lost, so no read covers it.
	secondPID := c.pid(followers[1])
	c.Pause(followers[1])
	c.sendOnce(leader, http.MethodPost, "/items?ack=leader", jsonObject{"collection": "tuned", "id": "uncommitted"})
	c.sendOnce(leader, http.MethodPost, "/hardnegs?ack=local", jsonObject{"collection": "plain", "user": "queued", "item": "i2", "op": "hide"})
	failOn(t, syscall.Kill(secondPID, syscall.SIGKILL))
	c.Signal(leader.Name, syscall.SIGKILL)
	c.Stop()

	var paths, dataDirs []string
	for _, m := range c.Members {
		paths = append(paths, filepath.Join("dev", m.Name))
		dataDirs = append(dataDirs, m.Dir)
	}
	expectThreeLastIndexes(t, dataDirs)
	return fixture, paths
}

// writeWithoutOneMember sends the writes that the first killed member misses. The refusal is among them because its receipt is
// part of the state that members compare.
func writeWithoutOneMember(c *Cluster, leader api.DevMember, release string) {
	c.t.Helper()
	for _, name := range collectionsOf(release) {
		for i := 20; i < 26; i++ {
			id := fmt.Sprint("i", i)
			c.sendOnce(leader, http.MethodPost, "/items", jsonObject{"collection": name, "id": id, "title": "quartz, later", "genre": []string{"g2"}})
			c.sendOnce(leader, http.MethodPost, "/signals", jsonObject{"collection": name, "item": id, "signal": "view", "user": "u2"})
		}

		// The item i59 returns and is deleted again, so a member that stops halfway through these entries would have it.
		c.sendOnce(leader, http.MethodPost, "/items", jsonObject{"collection": name, "id": "i59", "title": "quartz"})
		c.sendOnce(leader, http.MethodPost, "/embeddings", jsonObject{"collection": name, "item": "i59", "vector": []int{1, 2, 3, 1}})
		c.sendOnce(leader, http.MethodDelete, "/items/i59?collection="+name, nil)
	}

	refused := &refusals{c: c, release: release}
	refused.expect(leader, "POST /items", "late", `{"collection":"tuned","id":"heat","year":"1995"}`, api.CodeAttributeMismatch)
}
