package status

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
)

// info exports the names and the version that queries join to the other metrics, which have only addresses and ids.
type info struct {
	self               *Self
	member, role, peer *prometheus.Desc
}

func newInfo(s *Self) *info {
	return &info{
		self: s,
		member: prometheus.NewDesc("tidal_member_info", "Always 1. The labels give this member's name and version, and its member and cluster ids once it has joined.",
			[]string{"member", "version", "member_id", "cluster_id"}, nil),
		role: prometheus.NewDesc("tidal_member_role", "Always 1. The label gives this member's role, such as voter, learner or non_voter, or its requested role until it has joined.",
			[]string{"role"}, nil),
		peer: prometheus.NewDesc("tidal_peer_info", "Always 1. The labels give a peer's id and name.", []string{"peer", "peer_name"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (c *info) Describe(to chan<- *prometheus.Desc) {
	to <- c.member
	to <- c.role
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
	m := c.self.opts.Member.Status()
	send(c.member, m.Name, m.Version, IDText(m.ID), ClusterText(m.Cluster))
	send(c.role, cmp.Or(roleOf(m), joinsAs(m), api.RoleRemoved))
	for _, other := range m.Roster.Members {
		if other.ID != m.ID {
			send(c.peer, other.ID.String(), other.Name)
		}
	}
}
