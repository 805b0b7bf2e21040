package load

import "time"

const (
	// requestTime is the target time for the cluster to process the requests in flight. Other clients' writes
	// queue behind them, and time out after three seconds by default.
	requestTime = 300 * time.Millisecond
	// leastBytes is the size below which a request costs little more than its round trip.
	leastBytes = 8 << 10
	// silence is how much longer than expected an endpoint may take to respond. By default, a live member
	// times out a write sooner than this.
	silence = 5 * time.Second
)

// pace adapts a load's request size to the latency of recent requests.
type pace struct {
	bytes   int
	fastest time.Duration // lowest latency of a successful request, or 0 if there was none

	waited time.Duration // time spent on failed requests since the last success
}

// newPace starts with small requests (slow start), because size is a poor predictor of cost: a deletion is a
// short line but a lot of work.
func newPace() *pace { return &pace{bytes: leastBytes} }

// goal returns the target latency. The fastest request was small, so it approximates the network round trip,
// which smaller requests cannot shorten.
func (p *pace) goal() time.Duration { return p.fastest + requestTime }

// timeout returns the next request's timeout. It grows with each failed attempt, in case the cluster or the
// network is slow rather than hung.
func (p *pace) timeout() time.Duration { return min(silence+4*p.goal()+p.waited, requestTimeout) }

// fitting returns the size at which a request would have met the goal.
func (p *pace) fitting(sent int, took time.Duration) int {
	bytes := float64(sent) * p.goal().Seconds() / max(took, time.Microsecond).Seconds()
	return int(min(bytes, plainBytes))
}

// succeeded records a successful request of sent bytes. The request size changes by at most a factor of two,
// because one quick response from a busy cluster may be luck, and a small request may have queued behind
// larger ones.
func (p *pace) succeeded(sent int, took time.Duration) {
	p.waited = 0
	if p.fastest == 0 || took < p.fastest {
		p.fastest = took
	}

	fitting := p.fitting(sent, took)
	if took > p.goal() {
		p.bytes = max(min(p.bytes, fitting), p.bytes/2, leastBytes)
	} else {
		p.bytes = max(p.bytes, min(fitting, 2*p.bytes))
	}
}

// failed records a request that has failed, perhaps because the cluster is overloaded.
func (p *pace) failed(sent int, took time.Duration) {
	p.waited += took
	p.bytes = max(min(p.bytes, sent/2, p.fitting(sent, took)), leastBytes)
}
