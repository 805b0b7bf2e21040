package load

import "time"

const (
	// requestTime is how long the cluster should work on the requests that are under way. The writes of other clients wait behind
	// them, and fail after three seconds by default.
	requestTime = 300 * time.Millisecond
	// leastBytes is the size below which a request costs little more than its round trip.
	leastBytes = 8 << 10
	// silence is how much longer than expected an endpoint may take. A member that runs ends a write sooner by default.
	silence = 5 * time.Second
)

// pace chooses the size of the requests of a load by the time that the last ones took.
type pace struct {
	bytes   int
	fastest time.Duration // of the requests that have succeeded; 0: none has

	waited time.Duration // for the requests that have failed since the last success
}

// newPace begins with small requests, because size alone says little: a deletion is a short line, and much work.
func newPace() *pace { return &pace{bytes: leastBytes} }

// goal returns how long a request should take. The fastest one was small, so it shows the time of the way to the cluster, which
// smaller requests do not shorten.
func (p *pace) goal() time.Duration { return p.fastest + requestTime }

// timeout returns when the next request gives up on an endpoint that may hang. It grows with each wait in vain, for a cluster or a
// network that is just slow.
func (p *pace) timeout() time.Duration { return min(silence+4*p.goal()+p.waited, requestTimeout) }

// fitting returns the size at which a request would have met the goal.
func (p *pace) fitting(sent int, took time.Duration) int {
	bytes := float64(sent) * p.goal().Seconds() / max(took, time.Microsecond).Seconds()
	return int(min(bytes, plainBytes))
}

// succeeded records a request of this size. The size changes by a factor of at most two: one quick response of a busy cluster may be
// luck, and a short request may have waited behind longer ones.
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
