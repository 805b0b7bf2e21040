//go:build full || soak

package operator

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simnet"
)

// failoverLimit is how long writes may pause while a leader is replaced. Raft's timer expires after at most two election
// timeouts, and the rest allows for the vote and for a forwarded write.
func failoverLimit(roundTrip time.Duration) time.Duration { return 2300*time.Millisecond + 8*roundTrip }

// longestPause sends small writes to members in turn for the given time, and returns the longest wait for an
// acknowledgement.
func (s *slowSite) longestPause(members []*machine, watch time.Duration) (longest time.Duration) {
	var mu sync.Mutex
	acknowledged := time.Now()
	note := func() {
		mu.Lock()
		defer mu.Unlock()
		longest = max(longest, time.Since(acknowledged))
		acknowledged = time.Now()
	}

	// Each write has its own client, because one that the old leader has received waits until it times out.
	var writes sync.WaitGroup
	for i, end := 0, time.Now().Add(watch); time.Now().Before(end); i++ {
		url := s.url(members[i%len(members)]) + "/items"
		writes.Go(func() {
			if s.request(http.MethodPost, url, map[string]string{"collection": "photos", "id": "small"}).succeeded() {
				note()
			}
		})
		pass(100 * time.Millisecond)
	}

	note()
	writes.Wait()
	return longest
}

func TestCatchUp_ASlowLeaderIsReplacedByAMajorityWithGoodLinks(t *testing.T) {
	testenv.Long(t)
	for _, tc := range []struct {
		bytesPerSecond int
		roundTrip      time.Duration // between all members
	}{
		{bytesPerSecond: 64_000},
		{bytesPerSecond: 150_000},
		{bytesPerSecond: 64_000, roundTrip: 150 * time.Millisecond},
	} {
		t.Run(fmt.Sprintf("%dkB,%s", tc.bytesPerSecond/1000, tc.roundTrip), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				s := newSlowSite(t, simnet.Link{Delay: tc.roundTrip / 2}, 0)
				for _, m := range s.machines {
					s.throttle(m)
				}
				s.link.BytesPerSecond = tc.bytesPerSecond
				s.throttle(s.leader)
				pass(2 * time.Second)

				// The batch may fail. What matters is everybody else's writes.
				var batch sync.WaitGroup
				defer batch.Wait()
				items := s.nextBatch()
				batch.Go(func() { s.request(http.MethodPost, s.url(s.leader)+"/items", items) })

				// This outlasts the transfer, after which the slow member could be elected again.
				pause := s.longestPause(s.machines[1:], 22*time.Second)
				t.Logf("writes paused for %s", pause)
				if limit := failoverLimit(tc.roundTrip); pause > limit {
					s.fail("writes paused for %s, want at most %s", pause, limit)
				}
			})
		})
	}
}

// No leader can do better, so the batch must not be lost in one election after another.
func TestCatchUp_ALargeWriteCommitsIfEveryLinkIsSlow(t *testing.T) {
	testenv.Long(t)
	for _, tc := range []struct {
		link     simnet.Link
		attempts int
	}{
		// A leader that commits nothing for six seconds steps down. Such transfers back off, and the second pause is
		// long enough for this batch.
		{simnet.Link{BytesPerSecond: 40_000, Delay: time.Millisecond}, 3},
		{simnet.Link{BytesPerSecond: 150_000, Delay: 10 * time.Millisecond}, 1},
		// At this distance, the voters finish measuring their bandwidth only after the first election.
		{simnet.Link{BytesPerSecond: 150_000, Delay: 150 * time.Millisecond}, 2},
	} {
		t.Run(fmt.Sprintf("%dkB,%s", tc.link.BytesPerSecond/1000, 2*tc.link.Delay), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				s := newSlowSite(t, tc.link, 0)
				for _, m := range s.machines {
					s.throttle(m)
				}
				pass(2 * time.Second)

				items := s.nextBatch()
				isCommitted := func() bool {
					return s.get(s.machines[1], fmt.Sprintf("/items/%s?collection=photos", items[0]["id"])).succeeded()
				}
				for range tc.attempts {
					// The request may time out before the entry has arrived.
					s.request(http.MethodPost, s.url(s.named(*s.status().Leader))+"/items", items)
					if within(tc.link.SendTime(batchBytes)+2*time.Second, 100*time.Millisecond, isCommitted) {
						return
					}
				}
				s.fail("the batch was not committed in %d attempts", tc.attempts)
			})
		})
	}
}
