package doctor

import (
	"fmt"
	"strings"
)

// PromQL expressions that several alerts share.
const (
	// leaderNotScraped selects the clusters that have a leader which Prometheus does not scrape. The metrics that only
	// the leader reports are meaningless there.
	leaderNotScraped = `(max by (namespace, job) (tidal_member_has_leader) == 1 unless max by (namespace, job) (tidal_replica_is_leader) == 1)`

	// peersNotScraped selects the members that are running, but that Prometheus does not scrape.
	peersNotScraped = `group by (namespace, job, peer) (tidal_peer_connected == 1)
		  unless on (namespace, job, peer) label_replace(tidal_member_info, "peer", "$1", "member_id", "(.+)")`

	// staleRosters selects the members that do not apply the log, and so may still list a peer that was removed. It
	// selects none in a cluster without a leader, because no member's roster is then known to be newer.
	staleRosters = `(
		    (tidal_member_has_leader == 0 or tidal_replica_quarantined == 1) and on (namespace, job) tidal_member_has_leader == 1)`

	// clockSkew is the skew that remains after subtracting the measurement error, and maxDrift is its limit.
	clockSkew = `abs(tidal_peer_clock_skew_seconds) - (tidal_peer_rtt_seconds / 2 or 0 * tidal_peer_clock_skew_seconds)`
	maxDrift  = `(max by (namespace, job) (tidal_member_clock_max_drift_seconds) or {limit} * group by (namespace, job) (tidal_peer_clock_skew_seconds))`
)

// A requestScope says whose requests an alert adds up.
type requestScope struct {
	labels string // that identify one result
	filter string // that selects the members
}

var (
	allVoters = requestScope{
		labels: "namespace, job",
		filter: `unless on (namespace, job, instance) tidal_member_role{role="non_voter"}`,
	}
	eachNonVoter = requestScope{
		labels: "namespace, job, instance",
		filter: `and on (namespace, job, instance) tidal_member_role{role="non_voter"}`,
	}
)

// failingExpr is failingMinutes in PromQL. The value of the expression is the error rate over all five minutes.
//
// The rule needs "for: 1m". It becomes pending one minute before the check can fail, when the newest minutes already
// reach the limit, so a lasting failure fires the alert when the check fails rather than a minute later.
func (s requestScope) failingExpr() string {
	badMinutes := func(selector string) string {
		return fmt.Sprintf(`count by ({labels}) (
		    100 * sum by ({labels}, minutes_ago) (tidal_member_recent_failed_requests%s {filter})
		    > %d * sum by ({labels}, minutes_ago) (tidal_member_recent_requests {filter}))`, selector, failedPercent)
	}
	newest := fmt.Sprintf(`{minutes_ago=~"[0-%d]"}`, failingMinutesLimit-1)
	return s.expand(fmt.Sprintf(`sum by ({labels}) (tidal_member_recent_failed_requests {filter})
		  / sum by ({labels}) (tidal_member_recent_requests {filter})
		and (
		  %[1]s > %[3]d
		  or %[2]s == %[3]d)`, badMinutes(""), badMinutes(newest), failingMinutesLimit))
}

func (s requestScope) expand(expr string) string {
	return strings.NewReplacer("{labels}", s.labels, "{filter}", s.filter).Replace(expr)
}

// AlertName returns the name of the symptom's alerts, such as TidalNoLeader for no_leader.
func (s Symptom) AlertName() string {
	name := "Tidal"
	for word := range strings.SplitSeq(s.Name, "_") {
		name += strings.ToUpper(word[:1]) + word[1:]
	}
	return name
}
