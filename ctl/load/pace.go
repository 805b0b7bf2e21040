package load

import "time"

const (
	// requestTime is how long a request without a source should take. The writes of other clients wait behind it, and fail after
	// three seconds by default.
	requestTime = 300 * time.Millisecond
	// leastBytes is the size below which a request costs little more than its round trip.
	leastBytes = 8 << 10
)

// pace chooses the size of the requests of a load by the time that the last ones took.
type pace struct {
	bytes   int
	fastest time.Duration // of the requests that have succeeded; 0: none has
}

// newPace begins with small requests, because size alone says little: a deletion is a short line, and much work.
func newPace() *pace { return &pace{bytes: leastBytes} }

// succeeded records a request of this size.
func (p *pace) succeeded(sent int, took time.Duration) {
	took = max(took, time.Microsecond)
	if p.fastest == 0 || took < p.fastest {
		p.fastest = took
	}

	// The fastest request was a small one, so it shows the time of the way to the cluster, which smaller requests do not shorten.
	goal := max(requestTime, 2*p.fastest)
	fitting := int(min(float64(sent)*goal.Seconds()/took.Seconds(), plainBytes))
	if took > goal {
		p.bytes = max(min(p.bytes, fitting), leastBytes)
	} else {
		p.bytes = max(p.bytes, min(fitting, 4*p.bytes))
	}
}

// failed records a request that has failed, perhaps because the cluster is overloaded.
func (p *pace) failed() { p.bytes = max(p.bytes/2, leastBytes) }
