package operator

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// The metrics on which alerts page.
const (
	isLeader         = "tidal_replica_is_leader"
	spareVoters      = "tidal_membership_spare_voters"
	otherCluster     = "tidal_peer_other_cluster_members"
	unresolved       = "tidal_replica_divergence_unresolved"
	diskFull         = "tidal_member_disk_full"
	shardUnavailable = "tidal_shard_unavailable"
)

// replicaTerm is the metric with a member's Raft term.
const replicaTerm = "tidal_replica_term"

// checkMetrics checks that the alerts would page if the verdict calls for it, and not in a healthy cluster. An alert has to hold
// for a while, so a disagreement counts only if it lasts.
func (c *cluster) checkMetrics() {
	c.expectAgreement(5*time.Second, time.Second, func(pages map[string]string, _, after kit.Judged) string {
		return compareMetrics(highestValues(pages), after)
	})

	// Apart from TidalNoLeader, the alerts that these faults raise are pending for at least twice as long.
	c.expectAgreement(30*time.Second, 3*time.Second, func(pages map[string]string, before, after kit.Judged) string {
		observed := observe(pages, before, after)
		if c.nonVotersAreCut(after) {
			// The status leaves these links out, but one of them is all that Prometheus may have without the leader.
			for _, o := range observed[1:] {
				delete(o.fires, "unreachable")
			}
		}
		hasThinLink := slices.ContainsFunc(c.machines, func(m *machine) bool { return m.sickness == ThinLink })
		if hasThinLink {
			// Such a member may report its shards to the leader although it cannot respond to a status request in time.
			maps.DeleteFunc(observed[0].fires, func(check string, fires bool) bool {
				return fires && check == "shard_short"
			})
		}
		return c.compareAlerts(observed)
	})
}

// nonVotersAreCut reports whether the incident has cut a link between two non-voters.
func (c *cluster) nonVotersAreCut(s kit.Judged) bool {
	isNonVoter := func(m *machine) bool {
		return slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == m.name && r.Role == api.RoleNonVoter })
	}
	for ends, isCut := range c.cuts {
		if isCut && isNonVoter(ends[0]) && isNonVoter(ends[1]) {
			return true
		}
	}
	return false
}

// expectAgreement scrapes the members between two statuses at intervals, and fails if compare finds a disagreement every time
// until limit has passed.
func (c *cluster) expectAgreement(limit, interval time.Duration, compare func(pages map[string]string, before, after kit.Judged) string) {
	var disagreement string
	agrees := func() bool {
		before := c.status()
		pages := c.scrapePages()
		after := c.status()
		disagreement = ""
		if sameVerdict(before, after) {
			disagreement = compare(pages, before, after)
		}
		return disagreement == ""
	}
	if !within(limit, interval, agrees) {
		c.fail("%s", disagreement)
	}
}

// compareMetrics returns how the highest values of the metrics contradict a status; empty if they do not.
func compareMetrics(highest map[string]int, s kit.Judged) string {
	spare := highest[spareVoters]
	if spare > s.Verdict.CanLose || s.Verdict.Healthy && spare != s.Verdict.CanLose {
		return spareVoters + " is " + strconv.Itoa(spare) + ", and the verdict says can lose " + strconv.Itoa(s.Verdict.CanLose)
	}
	if !s.Verdict.Healthy {
		return ""
	}

	if highest[isLeader] == 0 {
		return "the cluster is healthy, and no member has " + isLeader
	}
	for _, name := range []string{otherCluster, unresolved, diskFull, shardUnavailable} {
		if highest[name] > 0 {
			return "the cluster is healthy, and " + name + " pages"
		}
	}
	return ""
}

// scrape returns the highest value of each metric on the members that the operator can reach.
func (c *cluster) scrape() map[string]int { return highestValues(c.scrapePages()) }

// scrapePages returns the metrics of the members that the operator can reach, by member name. It fails if one of them does not
// respond, because the metrics of a sick member matter most.
func (c *cluster) scrapePages() map[string]string {
	pages := map[string]string{}
	for _, m := range c.visible() {
		r := c.request(http.MethodGet, "http://"+m.Metrics+"/metrics", nil)
		if !r.succeeded() {
			c.fail("%s runs, and a scrape of its metrics gives %d", m.name, r.status)
		}
		pages[m.name] = string(r.body)
	}
	return pages
}

func highestValues(pages map[string]string) map[string]int {
	highest := map[string]int{}
	for _, page := range pages {
		for line := range strings.Lines(page) {
			fields := strings.Fields(line)
			if len(fields) < 2 {
				continue
			}
			name, _, _ := strings.Cut(fields[0], "{")
			if value, err := strconv.Atoi(fields[len(fields)-1]); err == nil {
				highest[name] = max(highest[name], value)
			}
		}
	}
	return highest
}
