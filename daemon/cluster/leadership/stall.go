package leadership

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/progress"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// A leader whose large entry is crawling to the followers is alive, but commits nothing. If the other voters have good
// links, they should elect one of themselves. If all links are slow, the next leader would stall on the same write, and
// it would never commit. A voter therefore lets its election timer run, unless it has measured that its own links are
// no better than the leader's.
const (
	// A bandwidth test is repeated after retestAfter if a leader is still stalled. Its result is used for resultLasts.
	retestAfter = 5 * time.Second
	resultLasts = time.Minute

	// The first transfer of a test is sized to take quickTransfer on a good link. Within one region, a voter with slow
	// links then has its result before the default election timeout.
	quickTransfer = 200 * time.Millisecond
	// The second transfer has fullTransferBytes, and may take up to longestTransfer.
	fullTransferBytes = 1 << 20
	longestTransfer   = 2 * time.Second
	// transferRoundTrips is the allowance for the handshakes and for TCP slow start.
	transferRoundTrips = 16

	// leastRate is the rate in bytes per second below which the leader's link counts as broken, and is not worth a test.
	leastRate = 8 << 10
)

// bandwidthTests holds this voter's latest bandwidth test, and the request for the next.
type bandwidthTests struct {
	requests chan peer.Bypass // capacity 1
	latest   atomic.Pointer[bandwidth]
}

// bandwidth is the rate at which this voter can replicate to a majority that does not include the leader.
type bandwidth struct {
	bytesPerSecond float64 // 0 if there is no such majority, or its links were too slow to measure
	measuredAt     time.Time
}

// beats reports whether b is clearly better than the rate of a leader's link.
func (b bandwidth) beats(leaderRate float64) bool {
	return b.bytesPerSecond >= progress.Ratio*leaderRate
}

// judgeBypass decides whether a voter accepts a bypassing heartbeat, and whether it should test its bandwidth. own is
// its latest result, which is zero before the first test.
func judgeBypass(b peer.Bypass, own bandwidth, now time.Time) (accept, test bool) {
	if b.CommitStalled == 0 {
		return true, false // The leader commits without this member, which is catching up.
	}

	age := now.Sub(own.measuredAt)
	accept = age < resultLasts && !own.beats(b.BytesPerSecond)

	// Between regions, every commit takes a round trip.
	isStalled := b.CommitStalled >= 2*b.RoundTrip
	test = isStalled && b.BytesPerSecond >= leastRate && age >= retestAfter
	return accept, test
}

// CommitStalled implements [peer.Bypasses].
func (l *Leadership) CommitStalled() time.Duration {
	if o := l.opts.Participating(); o != nil {
		return o.Replica.CommitStalled()
	}
	return 0
}

// AcceptsBypass implements [peer.Bypasses].
func (l *Leadership) AcceptsBypass(b peer.Bypass) bool {
	if self, _ := l.opts.Roster().Member(l.opts.Self()); self.Role != membership.RoleVoter {
		return true // It has no say in elections, and does not count towards the leader's quorum.
	}

	accept, test := judgeBypass(b, l.bandwidth.result(), time.Now())
	if test {
		select {
		case l.bandwidth.requests <- b:
		default:
		}
	}
	return accept
}

func (t *bandwidthTests) result() bandwidth {
	if latest := t.latest.Load(); latest != nil {
		return *latest
	}
	return bandwidth{}
}

// RunBandwidthTests runs the tests that AcceptsBypass asks for. It returns when ctx ends.
func (l *Leadership) RunBandwidthTests(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case b := <-l.bandwidth.requests:
			// The request may have been queued during the previous test.
			if time.Since(l.bandwidth.result().measuredAt) >= retestAfter {
				l.testBandwidth(ctx, b)
			}
		}
	}
}

// testBandwidth finds out whether this voter's links beat those of the stalled leader that b describes.
func (l *Leadership) testBandwidth(ctx context.Context, b peer.Bypass) {
	goodRate := min(progress.Ratio*b.BytesPerSecond, fullTransferBytes/quickTransfer.Seconds())
	quickBytes := int(goodRate * quickTransfer.Seconds())

	// A traffic shaper's token bucket can let the quick transfer through at any speed. If we believed that, every
	// leader would be replaced in turn, so a good result has to hold for the full transfer too.
	for _, bytes := range []int{quickBytes, fullTransferBytes} {
		limit := min(time.Duration(float64(bytes)/goodRate*float64(time.Second)), longestTransfer)
		result := bandwidth{bytesPerSecond: l.measureMajority(ctx, b.Leader, bytes, limit)}
		result.measuredAt = time.Now()
		l.bandwidth.latest.Store(&result)

		if !result.beats(b.BytesPerSecond) || bytes == fullTransferBytes {
			return
		}
	}
}

// measureMajority sends bytes to every other voter except leader, and returns the bandwidth that enough of them reach
// to form a majority with this member. A transfer that takes longer than limit, plus an allowance for latency, counts
// as having no bandwidth.
func (l *Leadership) measureMajority(ctx context.Context, leader ident.MemberID, bytes int, limit time.Duration) float64 {
	var voters int
	var addrs []string
	for _, m := range l.opts.Roster().Members {
		if m.Role != membership.RoleVoter {
			continue
		}

		voters++
		if m.ID != leader && m.ID != l.opts.Self() {
			addrs = append(addrs, m.GRPCAddr)
		}
	}

	needed := voters / 2
	if needed == 0 || len(addrs) < needed {
		return 0
	}

	rates := make([]float64, len(addrs))
	var transfers sync.WaitGroup
	for i, addr := range addrs {
		transfers.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, limit+transferRoundTrips*l.opts.Distance(addr).RoundTrip)
			defer cancel()

			// After a timeout, the result would only be an upper bound.
			deadline, _ := ctx.Deadline()
			rate, _ := l.opts.Connect(ctx, addr, bytes)
			if time.Now().Before(deadline) {
				rates[i] = rate
			}
		})
	}
	transfers.Wait()

	slices.Sort(rates)
	return rates[len(rates)-needed]
}
