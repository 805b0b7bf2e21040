package snapshot

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/base/metric"
)

// metrics are the metrics of a stager. The label group has at most as many values as the cluster has groups.
type metrics struct {
	staged        prometheus.Counter
	stageFailures prometheus.Counter
	sent          prometheus.Counter
	capHits       prometheus.Counter

	unregister func() // so that the group can be opened again
}

func newMetrics(reg prometheus.Registerer, group ident.GroupID, s *Stager) (*metrics, error) {
	set := &metric.Set{Labels: prometheus.Labels{"group": group.String()}}
	set.GaugeFunc("tidal_snapshot_transfers", "Snapshot transfers in progress.", func() float64 {
		s.mu.Lock()
		defer s.mu.Unlock()
		return float64(s.mu.transfers)
	})
	set.GaugeFunc("tidal_snapshot_pinned_index", "Lowest log index retained for members that are fetching a snapshot, or 0 if there are none.",
		func() float64 { return float64(s.Announce()) })
	m := &metrics{
		staged:        set.Counter("tidal_snapshot_staged_total", "Snapshots staged for transfer."),
		stageFailures: set.Counter("tidal_snapshot_stage_failures_total", "Snapshots that could not be staged."),
		sent:          set.Counter("tidal_snapshot_sent_bytes_total", "Snapshot bytes sent."),
		capHits:       set.Counter("tidal_snapshot_pin_cap_hits_total", "Log pins released because they reached their limit. The recipient may have to fetch a new snapshot."),
		unregister:    set.Unregister,
	}
	if err := set.Export(reg); err != nil {
		return nil, fmt.Errorf("register metrics of snapshots: %w", err)
	}
	return m, nil
}
