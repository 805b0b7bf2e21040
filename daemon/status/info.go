package status

import "github.com/prometheus/client_golang/prometheus"

// info exports the names and the version that queries join to the other metrics, which have only addresses and ids.
type info struct {
	self         *Self
	member, peer *prometheus.Desc
}

func newInfo(s *Self) *info {
	return &info{
		self: s,
		member: prometheus.NewDesc("tidal_member_info", "Always 1. The labels are the name and the version of this member, and its ids once it has joined a cluster.",
			[]string{"member", "version", "member_id", "cluster_id"}, nil),
		peer: prometheus.NewDesc("tidal_peer_info", "Always 1. The labels are the id and the name of another member.", []string{"peer", "peer_name"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (c *info) Describe(to chan<- *prometheus.Desc) {
	to <- c.member
	to <- c.peer
}

// Collect implements prometheus.Collector.
func (c *info) Collect(to chan<- prometheus.Metric) {
	send := func(desc *prometheus.Desc, labels ...string) {
		m, err := prometheus.NewConstMetric(desc, prometheus.GaugeValue, 1, labels...)
		if err != nil {
			m = prometheus.NewInvalidMetric(desc, err)
		}
		to <- m
	}
	m, cluster := c.self.opts.Member.Status(), ""
	if !m.Cluster.IsZero() {
		cluster = m.Cluster.String()
	}
	send(c.member, m.Name, m.Version, IDText(m.ID), cluster)
	for _, other := range m.Roster.Members {
		if other.ID != m.ID {
			send(c.peer, other.ID.String(), other.Name)
		}
	}
}
