//go:build full || soak

package operator

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// compareWhy checks the answers about a member against the dry runs of their commands, and returns how many of those refuse.
func compareWhy(c *cluster, about *machine, source string, response []byte) (refusals int) {
	var why api.Why
	if err := json.Unmarshal(response, &why); err != nil {
		c.fail("%s: %v: %s", source, err, response)
	}

	for question, command := range map[string]string{api.WhyLeader: "promote", api.WhyRemove: "members remove"} {
		exit, output := c.tidalctl(append(strings.Fields(command), about.name, "--dry-run")...)
		i := slices.IndexFunc(why.Questions, func(q api.Question) bool { return q.Question == question })
		if i < 0 || why.Questions[i].OK != (exit == exitcode.OK) {
			c.fail("%s responds\n%s\nbut the dry run of %s %s exits with %d:\n%s", source, response, command, about.name, exit, output)
		}
		if exit != exitcode.OK {
			refusals++
		}
	}
	return refusals
}

func TestWhy_AgreesWithTheDryRunsOnEveryMember(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, NewSimulated(t), Incident{Voters: 3})
		c.setCut(c.machines[1], c.machines[2], true)
		c.setCut(c.machines[2], c.machines[1], true)
		pass(10 * time.Second)

		refusals := 0
		for _, via := range c.machines {
			for _, about := range c.machines {
				refusals += compareWhy(c, about, via.name, c.get(via, "/cluster/why/"+about.name).body)
			}
		}
		if refusals == 0 {
			c.fail("no dry run has refused, so the comparison shows nothing")
		}
	})
}

func TestWhy_HasAllAnswersOfADistantLeader(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		site := &farApart{Simulated: NewSimulated(t), roundTrip: 300 * time.Millisecond}
		c := newCluster(t, site, Incident{Voters: 3, Secure: true})
		for _, via := range c.machines {
			about := c.machines[1]
			compareWhy(c, about, via.name, []byte(runOnce(c, "--endpoint "+c.url(via)+" why -o json "+about.name)))
		}
	})
}
