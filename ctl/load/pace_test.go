package load

import (
	"testing"
	"time"
)

// costs is the time that a cluster takes for a request.
type costs struct {
	roundTrip      time.Duration
	bytesPerSecond int
}

// settle sends requests until their size has adapted, and returns the time of the last one.
func (c costs) settle(p *pace) (took time.Duration) {
	for range 40 {
		took = c.roundTrip + time.Duration(p.bytes)*time.Second/time.Duration(c.bytesPerSecond)
		p.succeeded(p.bytes, took)
	}
	return took
}

func TestPace_KeepsRequestsShortOnASlowCluster(t *testing.T) {
	p := newPace()
	took := costs{roundTrip: 20 * time.Millisecond, bytesPerSecond: 250_000}.settle(p)
	if off := (took - requestTime).Abs(); off > requestTime/10 {
		t.Errorf("a request of %d bytes takes %s, want about %s", p.bytes, took, requestTime)
	}

	costs{roundTrip: time.Millisecond, bytesPerSecond: 10 << 20}.settle(p)
	if p.bytes != plainBytes {
		t.Errorf("after the cluster has recovered, requests have %d bytes, want %d", p.bytes, plainBytes)
	}
}

func TestPace_SendsFullRequestsToADistantCluster(t *testing.T) {
	p := newPace()
	costs{roundTrip: 600 * time.Millisecond, bytesPerSecond: 10 << 20}.settle(p)
	if p.bytes != plainBytes {
		t.Errorf("requests have %d bytes, want %d", p.bytes, plainBytes)
	}
}

func TestPace_ShrinksAfterFailures(t *testing.T) {
	p := &pace{bytes: plainBytes}
	for range 10 {
		p.failed()
	}
	if p.bytes != leastBytes {
		t.Errorf("requests have %d bytes, want %d", p.bytes, leastBytes)
	}
}
