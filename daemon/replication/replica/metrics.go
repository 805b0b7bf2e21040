package replica

import (
	"github.com/prometheus/client_golang/prometheus"
	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/base/metric"
)

// metrics are the replica's numbers. The label group is bounded by the groups of the cluster.
type metrics struct {
	proposals    prometheus.Counter
	batchWrites  prometheus.Histogram
	batchBytes   prometheus.Histogram
	applySeconds prometheus.Histogram
	applyEntries prometheus.Histogram
	dropped      prometheus.Counter
	refused      prometheus.Counter
	noRoom       prometheus.Counter

	unregister func() // so that the group can be opened again
}

func newMetrics(reg prometheus.Registerer, group ident.GroupID, r *Replica) *metrics {
	set := &metric.Set{Registerer: reg, Labels: prometheus.Labels{"group": group.String()}}
	gauge := func(name, help string, value func(Status) float64) {
		set.GaugeFunc(name, help, func() float64 { return value(r.Status()) })
	}
	m := &metrics{
		proposals: set.Counter("tidal_replica_proposals_total", "Entries proposed by this member."),
		batchWrites: set.Histogram("tidal_replica_batch_writes", "Client writes per log entry.",
			prometheus.ExponentialBuckets(1, 2, 12)), // to 2048
		batchBytes: set.Histogram("tidal_replica_batch_bytes", "Payload size of log entries that contain client writes.",
			prometheus.ExponentialBuckets(64, 4, 8)), // to 1 MiB
		applySeconds: set.Histogram("tidal_replica_apply_seconds", "Time taken to apply a batch of entries to the state.",
			prometheus.ExponentialBuckets(2e-5, 2, 16)), // 20 us to 0.65 s
		applyEntries: set.Histogram("tidal_replica_apply_entries", "Entries per applied batch.",
			prometheus.ExponentialBuckets(1, 2, 12)), // to 2048
		dropped: set.Counter("tidal_replica_receive_dropped_total", "Peer messages dropped because the receive queue was full."),
		refused: set.Counter("tidal_replica_receive_refused_total", "Peer messages rejected as protocol violations."),
		noRoom:  set.Counter("tidal_replica_receive_no_room_total", "Messages with entries dropped because the disk is full."),

		unregister: set.Unregister,
	}
	gauge("tidal_replica_queue_bytes", "Size of the client writes that are queued but not yet proposed.",
		func(s Status) float64 { return float64(s.QueueBytes) })
	gauge("tidal_replica_term", "Raft term.", func(s Status) float64 { return float64(s.Term) })
	gauge("tidal_replica_is_leader", "1 while this replica leads its group.",
		func(s Status) float64 { return metric.Truth(s.State == raft.StateLeader && s.Failed == nil) }) // A failed replica keeps its last state.
	gauge("tidal_replica_durable_index", "Highest index durable in the log.",
		func(s Status) float64 { return float64(s.Durable) })
	gauge("tidal_replica_commit_index", "Highest index known to be committed.",
		func(s Status) float64 { return float64(s.Commit) })
	gauge("tidal_replica_applied_index", "Highest index applied to the state.",
		func(s Status) float64 { return float64(s.Applied) })
	gauge("tidal_replica_failed", "1 after the replica failed closed.",
		func(s Status) float64 { return metric.Truth(s.Failed != nil || s.Stateless != nil) })
	return m
}
