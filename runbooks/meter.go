package runbooks

import (
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api/latency"
)

// Metered is implemented by Writes that measure their clients' latency and errors. Limits apply only to such
// implementations.
type Metered interface {
	// Measure returns what was measured since the clients began.
	Measure() Measurement
	// Pause returns the time since the last acknowledgement.
	Pause() time.Duration
}

// Measurement summarizes what a drill's clients observed. An ongoing pause counts with its length so far.
type Measurement struct {
	Acknowledged, Failed uint64 // attempts
	LongestPause         time.Duration
	P99                  time.Duration // see Limits.P99; off by at most 1.1 %
	Series               []Interval
}

// Interval summarizes the writes that completed in one time bucket. The intervals in a series are contiguous
// and of equal length, except that the last may be shorter.
type Interval struct {
	At           time.Time `json:"at"` // start of the interval
	LengthMS     int64     `json:"length_ms"`
	Acknowledged uint64    `json:"acknowledged"`
	Failed       uint64    `json:"failed"`
	// Latencies cover acknowledged writes and include retries. They are 0 if there were no such writes.
	P50MS float64 `json:"p50_ms"`
	P99MS float64 `json:"p99_ms"`
	MaxMS float64 `json:"max_ms"`
}

const (
	// MaxIntervals bounds a series. Beyond it, neighbouring intervals are merged.
	MaxIntervals  = 512
	firstInterval = 100 * time.Millisecond
)

// Meter records the attempts of clients in bounded memory. It implements Metered, and is safe for concurrent use.
type Meter struct {
	began time.Time

	mu      sync.Mutex
	length  time.Duration // current interval length
	tallies []tally       // one for each interval
	total   tally         // sum of all intervals
	last    time.Time     // time of the last acknowledgement
	longest time.Duration // longest gap between acknowledgements
}

// NewMeter returns a meter for clients that begin now.
func NewMeter() *Meter {
	now := time.Now()
	return &Meter{began: now, last: now, length: firstInterval}
}

// Acknowledge records a write that has just been acknowledged. took is its latency, including retries.
func (m *Meter) Acknowledge(took time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.longest, m.last = max(m.longest, now.Sub(m.last)), now
	m.at(now).took.Observe(took)
	m.total.took.Observe(took)
}

// Fail records an attempt that fails now.
func (m *Meter) Fail() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.at(time.Now()).failed++
	m.total.failed++
}

// Pause implements Metered.
func (m *Meter) Pause() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.last)
}

// Measure implements Metered.
func (m *Meter) Measure() Measurement {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.at(now)
	total := &m.total
	series := make([]Interval, len(m.tallies))
	for i, t := range m.tallies {
		at := m.began.Add(time.Duration(i) * m.length)
		series[i] = Interval{
			At: at.UTC(), LengthMS: max(1, min(m.length, now.Sub(at)).Milliseconds()), Acknowledged: t.took.Count(), Failed: t.failed,
			P50MS: milliseconds(t.took.Percentile(50)), P99MS: milliseconds(t.took.Percentile(99)), MaxMS: milliseconds(t.took.Max()),
		}
	}
	return Measurement{Acknowledged: total.took.Count(), Failed: total.failed, LongestPause: max(m.longest, now.Sub(m.last)), P99: total.took.Percentile(99), Series: series}
}

// after projects the measurement, assuming that the given number of further writes all succeed instantly. The
// result has no Series.
func (m *Meter) after(writes uint64) Measurement {
	m.mu.Lock()
	defer m.mu.Unlock()
	count := m.total.took.Count()
	best := Measurement{Acknowledged: count + writes, Failed: m.total.failed, LongestPause: max(m.longest, time.Since(m.last))}

	// The slowest 1% of writes would all be among those already recorded.
	if slowest := best.Acknowledged / 100; slowest < count {
		best.P99 = m.total.took.AtRank(count - slowest)
	}
	return best
}

// at returns the tally for the interval that contains now. It halves the resolution whenever the series would
// exceed MaxIntervals.
func (m *Meter) at(now time.Time) *tally {
	for now.Sub(m.began) >= MaxIntervals*m.length {
		merged := make([]tally, (len(m.tallies)+1)/2)
		for i, t := range m.tallies {
			merged[i/2].add(t)
		}
		m.tallies, m.length = merged, 2*m.length
	}
	i := int(now.Sub(m.began) / m.length)
	for len(m.tallies) <= i {
		m.tallies = append(m.tallies, tally{})
	}
	return &m.tallies[i]
}

// tally counts the attempts of an interval.
type tally struct {
	failed uint64
	took   latency.Histogram // latencies of the acknowledged writes
}

func (t *tally) add(other tally) {
	t.failed += other.failed
	t.took.Add(&other.took)
}
