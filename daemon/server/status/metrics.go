package status

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/metric"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

// export registers the metrics that describe this member and, on the leader, the cluster.
func (s *Self) export() {
	set := metric.Set{Registerer: s.opts.Metrics}
	set.Register(newInfo(s))
	set.GaugeFunc("tidal_member_clock_max_drift_seconds", "Value of the clock.max_drift setting.",
		func() float64 { return s.opts.Member.Status().MaxDrift.Seconds() })
	set.GaugeFunc("tidal_peer_other_cluster_members",
		"Members of other clusters that share this cluster's peer key and were found at a roster address.",
		func() float64 { return float64(len(s.opts.Member.Status().Identity.Others)) })
	set.GaugeFunc("tidal_member_has_leader", "1 while this member is the leader, or follows one and has had contact with it in the last five seconds.",
		func() float64 {
			r, err := s.opts.Replica()
			return metric.Truth(err == nil && hasLeader(r.Status(), s.opts.Now()))
		})
	set.GaugeFunc("tidal_member_outage_seconds",
		"How long the cluster has been unable to commit writes: 0 if it can, and NaN if this member does not know. While there is a leader, only the leader's value is reliable.",
		s.outageSeconds)
	set.GaugeFunc("tidal_membership_spare_voters",
		"Members that can fail before writes stop or a shard loses its last replica. Reported by the leader; 0 on other members.", func() float64 {
			r, err := s.opts.Replica()
			if err != nil {
				return 0
			}
			now, judged := r.Status(), s.opts.Progress.Judge()
			voters := spareVoters(s.opts.Member.Status().ID, now.Progress, judged)
			return float64(api.CanLose(voters, s.reportedCopies(judged.Late)))
		})
	set.GaugeFunc("tidal_shard_unavailable", "Shards with no responding replica. Reported by the leader; 0 on other members.", func() float64 {
		unavailable, _ := s.countShards()
		return float64(unavailable)
	})
	set.GaugeFunc("tidal_shard_short", "Shards that are available but under-replicated. Reported by the leader; 0 on other members.", func() float64 {
		_, short := s.countShards()
		return float64(short)
	})
	set.GaugeFunc("tidal_shard_differs", "Shard replicas on this member that differ from another replica of the same shard.", func() float64 {
		if s.opts.Copies == nil {
			return 0
		}
		_, own := copies.Status(s.opts.Copies)
		return float64(len(slices.DeleteFunc(own, func(o copies.Own) bool { return !o.Differs })))
	})
}

// hasLeader reports whether the replica is the leader or in contact with it. The leader's id alone is not enough: a
// non-voter never campaigns, so it keeps the id of a leader that has failed.
func hasLeader(s replica.Status, now time.Time) bool {
	_, age := LastContact(s, now)
	return s.Leader != 0 && age != nil && *age <= contactLost.Milliseconds()
}
