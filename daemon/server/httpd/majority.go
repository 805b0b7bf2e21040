package httpd

import (
	"context"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	// confirmEvery is how often a member with change feed clients confirms that it can reach a quorum.
	confirmEvery = time.Second
	// confirmWait is how long a request waits for that confirmation from a quorum. It is shorter than the Go
	// client's stream idle timeout.
	confirmWait = 4 * time.Second
	// cutOffElections is the number of election timeouts without a quorum after which a member counts as cut
	// off. An election with one split vote takes up to four.
	cutOffElections = 5
)

// majority detects whether this member is cut off from the quorum. It probes with linearizable reads, which
// also fail on a deposed leader. All callers share one probe, and probes only run on demand.
type majority struct {
	ctx     context.Context // ends the probe
	catchUp func(context.Context) error
	limit   time.Duration // probe timeout

	watching sync.Once
	first    <-chan struct{} // the probe that watch waits for, or nil

	mu      sync.Mutex
	probing chan struct{} // closed when the running probe ends; nil if there is none
	began   time.Time     // start of the last successful probe
	ended   time.Time     // end of the last probe
	failed  bool
}

func newMajority(ctx context.Context, catchUp func(context.Context) error, election time.Duration) *majority {
	return &majority{ctx: ctx, catchUp: catchUp, limit: cutOffElections * max(election, time.Second)}
}

// look begins a probe if one is due. It returns the last verdict and, if that is too old to rely on, the probe to wait for.
func (m *majority) look() (cutOff bool, pending <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.probing == nil && (m.failed || time.Since(m.began) >= confirmEvery) {
		m.failed = m.failed && time.Since(m.ended) < 2*confirmEvery
		m.probing = make(chan struct{})
		go m.probe()
	}
	if m.failed || time.Since(m.began) < 2*confirmEvery {
		return m.failed, nil
	}
	return false, m.probing
}

func (m *majority) probe() {
	const again = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(m.ctx, m.limit)
	defer cancel()
	var began time.Time
	confirmed := false
	for !confirmed && ctx.Err() == nil {
		began = time.Now()
		confirmed = m.catchUp(ctx) == nil
		if !confirmed {
			beat.Sleep(ctx, again)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failed, m.ended = !confirmed, time.Now()
	if confirmed {
		m.began = began
	}
	close(m.probing)
	m.probing = nil
}

// lost reports whether the quorum has been unreachable for longer than an election takes. It does not block.
func (m *majority) lost() bool {
	cutOff, _ := m.look()
	return cutOff
}

// watch is like lost, for infrequent callers. The first calls wait for a probe, and after that probes run in
// the background until m.ctx ends.
func (m *majority) watch() (lost bool) {
	m.watching.Do(func() {
		go func() {
			for beat.Sleep(m.ctx, confirmEvery/2) {
				m.look()
			}
		}()
		_, m.first = m.look()
	})
	if m.first != nil {
		<-m.first
	}
	return m.lost()
}

// reached reports whether the majority has confirmed this member lately, or does so within confirmWait.
func (m *majority) reached(ctx context.Context) bool {
	cutOff, pending := m.look()
	if pending == nil {
		return !cutOff
	}
	select {
	case <-pending:
		return !m.lost()
	case <-time.After(confirmWait):
	case <-ctx.Done():
	}
	return false
}

// cutOff returns the error that change feed clients get from a partitioned member. Its status makes every
// released client fail over to another member.
func cutOff(member string) *api.Problem {
	return api.NewProblem(api.CodeCutOff, member+" cannot confirm with a majority that it has the newest changes; continue on another member")
}
