//go:build full || soak

package operator

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// firstUses are writes that need another log entry first, such as the activation of a capability, in a new cluster.
var firstUses = []struct {
	method, path string
	body         any
}{
	{http.MethodDelete, "/collections/big", nil},
	{http.MethodPatch, "/collections/big", map[string]any{}},
	{http.MethodPut, "/collections/parts", map[string]bool{"sharded": true}},
}

// wantFirstUsesRefused fails unless each of firstUses gets an error with the given code, and still has no effect after repair.
func (c *cluster) wantFirstUsesRefused(code string, harm, repair func()) {
	leader := c.machines[0]
	if r := c.request(http.MethodPut, c.url(leader)+"/collections/big", map[string]any{}); !r.succeeded() {
		c.fail("the collection is not created: %d %s", r.status, r.body)
	}
	harm()

	for _, w := range firstUses {
		if r := c.request(w.method, c.url(leader)+w.path, w.body); !strings.Contains(string(r.body), `"`+code+`"`) {
			c.fail("%s %s returns %d %s, want %s", w.method, w.path, r.status, r.body, code)
		}
	}

	repair()
	pass(time.Minute)
	if !c.get(leader, "/collections/big").succeeded() || c.get(leader, "/collections/parts").succeeded() {
		c.fail("a refused write has taken effect")
	}
	for _, w := range slices.Backward(firstUses) {
		if r := c.request(w.method, c.url(leader)+w.path, w.body); !r.succeeded() {
			c.fail("after the repair, %s %s returns %d %s", w.method, w.path, r.status, r.body)
		}
	}
}

func TestFirstUse_IsRefusedWithoutDiskSpace(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		exhaust := func() {
			c.fill(c.machines[2], reserveBytes/8)
			pass(settleTime)
			c.kill(c.machines[1])
			pass(settleTime)
		}
		c.wantFirstUsesRefused("disk_full", exhaust, func() { c.site.Fill(c.machines[2].name, 0) })
	})
}

// The follower still responds to heartbeats, so the leader does not step down.
func TestFirstUse_EndsWithinTheQuorumTimeout(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		hang := func() {
			c.kill(c.machines[1])
			pass(settleTime)
			c.site.SetDisk(c.machines[2].name, DiskFault{SyncsHang: true})
		}
		c.wantFirstUsesRefused("no_quorum", hang, func() { c.site.SetDisk(c.machines[2].name, DiskFault{}) })
	})
}
