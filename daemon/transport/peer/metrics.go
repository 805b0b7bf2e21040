package peer

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/base/metric"
	"github.com/tidaldb/tidal/daemon/transport/accept"
)

// metrics of all links. The label peer is a member id, bounded by the roster; all others are enums.
type metrics struct {
	connected        *prometheus.GaugeVec
	rtt              *prometheus.GaugeVec
	skew             *prometheus.GaugeVec
	sentMessages     *prometheus.CounterVec
	sentBytes        *prometheus.CounterVec
	sentFrames       *prometheus.CounterVec
	sendDropped      *prometheus.CounterVec
	receivedMessages prometheus.Counter
	receivedFrames   prometheus.Counter
	receiveDropped   *prometheus.CounterVec
	failures         *prometheus.CounterVec
	refusals         *prometheus.CounterVec
	duplicates       prometheus.Counter
	connections      accept.Metrics
}

func newMetrics(reg prometheus.Registerer) *metrics {
	set := metric.Set{Registerer: reg}
	return &metrics{
		connected: set.Gauges("tidal_peer_connected", "1 while the stream to the peer is open.", "peer"),
		rtt:       set.Gauges("tidal_peer_rtt_seconds", "Round-trip time of the last ping to the peer.", "peer"),
		skew: set.Gauges("tidal_peer_clock_skew_seconds",
			"How far the peer's clock is ahead of this member's, as measured by the last ping.", "peer"),
		sentMessages: set.Counters("tidal_peer_sent_messages_total", "Raft messages written to the peer's stream.", "peer"),
		sentBytes:    set.Counters("tidal_peer_sent_bytes_total", "Estimated bytes of raft messages written to the peer's stream.", "peer"),
		sentFrames:   set.Counters("tidal_peer_sent_frames_total", "Frames that carried raft messages to the peer.", "peer"),
		sendDropped: set.Counters("tidal_peer_send_dropped_total",
			"Raft messages that were not sent to the peer, by reason.", "peer", "reason"),
		receiveDropped: set.Counters("tidal_peer_receive_dropped_total",
			"Raft messages or frames that arrived and were dropped, by reason.", "reason"),
		failures: set.Counters("tidal_peer_failures_total",
			"Failed connection attempts and broken streams to the peer, by type of failure.", "peer", "failure"),
		refusals: set.Counters("tidal_peer_refusals_total",
			"Refused handshakes, by this member or by a peer, by reason.", "side", "reason"),
		duplicates: set.Counter("tidal_peer_duplicate_identities_total",
			"Times that two processes used the same member identity concurrently. Both are rejected."),
		receivedMessages: set.Counter("tidal_peer_received_messages_total", "Raft messages that arrived from peers."),
		receivedFrames:   set.Counter("tidal_peer_received_frames_total", "Frames that arrived from peers."),
		connections: accept.Metrics{
			Open:    set.Gauge("tidal_peer_connections", "Open connections to the peer port."),
			Refused: set.Counter("tidal_peer_connections_refused_total", "Connections to the peer port rejected because the connection limit was reached."),
		},
	}
}

func (m *metrics) sent(peer string, messages int, bytes int64) {
	m.sentFrames.WithLabelValues(peer).Inc()
	m.sentMessages.WithLabelValues(peer).Add(float64(messages))
	m.sentBytes.WithLabelValues(peer).Add(float64(bytes))
}

func (m *metrics) dropped(peer, reason string, n int) {
	m.sendDropped.WithLabelValues(peer, reason).Add(float64(n))
}

// forget removes the series of a member that left.
func (m *metrics) forget(id ident.MemberID) {
	peer := prometheus.Labels{"peer": id.String()}
	m.connected.DeletePartialMatch(peer)
	m.rtt.DeletePartialMatch(peer)
	m.skew.DeletePartialMatch(peer)
	m.sentMessages.DeletePartialMatch(peer)
	m.sentBytes.DeletePartialMatch(peer)
	m.sentFrames.DeletePartialMatch(peer)
	m.sendDropped.DeletePartialMatch(peer)
	m.failures.DeletePartialMatch(peer)
}
