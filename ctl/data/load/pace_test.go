package load

import (
	"fmt"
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
	const want = 353 * time.Millisecond // the first request takes 53 ms
	if off := (took - want).Abs(); off > want/20 {
		t.Errorf("a request of %d bytes takes %s, want about %s", p.bytes, took, want)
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
		p.failed(p.bytes, time.Millisecond)
	}
	if p.bytes != leastBytes {
		t.Errorf("requests have %d bytes, want %d", p.bytes, leastBytes)
	}
}

// A copy sends signals, and then the deletions of a night. Only one request may time out.
func TestPace_AdaptsAtOnceToATimeout(t *testing.T) {
	p := newPace()
	costs{roundTrip: time.Millisecond, bytesPerSecond: 10 << 20}.settle(p)
	p.failed(p.bytes, 3*time.Second)
	if want := plainBytes / 9; p.bytes > want {
		t.Errorf("requests have %d bytes, want at most %d", p.bytes, want)
	}
}

// If even the smallest request is slow, the time is that of the work, and twice as much of it would come close to the timeout.
func TestPace_StaysSmallIfTheFirstRequestIsSlow(t *testing.T) {
	took := costs{bytesPerSecond: leastBytes * 2 / 3}.settle(newPace())
	if want := 2 * time.Second; took > want {
		t.Errorf("a request takes %s, want at most %s", took, want)
	}
}

func TestPace_OnlyHalvesAfterAShortRequestHasWaited(t *testing.T) {
	p := &pace{bytes: plainBytes, fastest: time.Millisecond}
	p.succeeded(100, 2*requestTime)
	if want := plainBytes / 2; p.bytes != want {
		t.Errorf("requests have %d bytes, want %d", p.bytes, want)
	}
}

func TestPace_LeavesASilentEndpointSoonAndThenWaitsLonger(t *testing.T) {
	p := newPace()
	p.succeeded(p.bytes, 25*time.Millisecond)

	var timeouts []time.Duration
	for range 4 {
		timeouts = append(timeouts, p.timeout())
		p.failed(p.bytes, p.timeout())
	}
	p.succeeded(p.bytes, 25*time.Millisecond)
	timeouts = append(timeouts, p.timeout())

	if got, want := fmt.Sprint(timeouts), "[6.3s 12.6s 25.2s 30s 6.3s]"; got != want {
		t.Errorf("the timeouts are %s, want %s", got, want)
	}
}
