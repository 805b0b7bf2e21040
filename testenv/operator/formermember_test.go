//go:build full || soak

package operator

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
)

// rescueTime covers a former member's reconnection, and a few attempts to hand over its queue.
const rescueTime = time.Minute

// queueViews sends count views of an item to m with ack=local.
func (c *cluster) queueViews(m *machine, item string, count int) {
	for range count {
		body := map[string]string{"item": item, "signal": "view"}
		if r := c.request(http.MethodPost, c.url(m)+"/signals?ack=local", body); !r.succeeded() {
			c.fail("%s does not queue a view: %d %s", m.name, r.status, r.body)
		}
	}
}

// wantHandedOver fails unless reader counts exactly the given views of an item, and the outboxes of both members are empty.
func (c *cluster) wantHandedOver(former, reader *machine, item string, views uint64) {
	var answer api.ItemAnswer
	if !c.get(reader, "/items/"+item).decode(&answer) || answer.Signals["view"].Count != views {
		c.fail("%s has %d views, want %d", item, answer.Signals["view"].Count, views)
	}

	for _, m := range []*machine{former, reader} {
		var s api.LocalStatus
		if !c.get(m, "/cluster/status/local").decode(&s) || s.Outbox.Pending > 0 {
			c.fail("%s does not report an empty outbox: %+v", m.name, s.Outbox)
		}
	}
}

func TestRemovedMember_HandsOverItsQueueOnce(t *testing.T) {
	for name, restarts := range map[string]bool{"when the link heals": false, "after a restart": true} {
		t.Run(name, func(t *testing.T) {
			scenario(t, Incident{Voters: 3}, func(c *cluster) {
				leader := c.machines[0]
				m := c.machines[2]
				c.request(http.MethodPost, c.url(leader)+"/items", map[string]string{"id": "lamp"})
				c.isolate(m, true, true)
				c.queueViews(m, "lamp", 7)
				hides := c.queueOn(m, 1) // These are the user ann's.

				c.want(exitcode.OK, "users delete ann --all-collections --confirm=ann")
				c.want(exitcode.OK, "members remove {2} --confirm={2} --override=last_copy")
				if restarts {
					// The member receives the notice of its removal, but cannot dial the others.
					c.setCut(leader, m, false)
					pass(rescueTime)
					c.restart(m, func() {})
				}

				c.reconnect(m)
				pass(rescueTime)
				c.wantHandedOver(m, leader, "lamp", 7)
				if _, exported := c.tidalctl("export"); strings.Contains(exported, hides.acknowledged[0]) {
					c.fail("the queued writes have brought back a deleted user:\n%s", exported)
				}
			})
		})
	}
}

func TestRecovery_DeliversAQueueThatContinuesLostWrites(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		leader := c.machines[0]
		lost := c.machines[1]
		survivor := c.machines[2]
		c.request(http.MethodPost, c.url(leader)+"/items", map[string]string{"id": "lamp"})
		pass(settleTime)

		c.kill(survivor)
		c.queueViews(lost, "lamp", 1)
		pass(settleTime)
		c.kill(leader)
		pass(settleTime)
		c.queueViews(lost, "lamp", 9)
		c.kill(lost)

		c.mustStart(survivor)
		pass(rescueTime)
		plan := filepath.Join(c.dir, "plan.json")
		c.want(exitcode.OK, "recover plan --out "+plan)
		c.want(exitcode.OK, "recover apply "+plan+" --confirm={2}")

		c.mustStart(lost)
		pass(rescueTime)
		c.wantHandedOver(lost, survivor, "lamp", 9)
	})
}
