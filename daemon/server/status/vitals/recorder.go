// Package vitals samples a member's load and resource usage once a second, keeps the last five minutes, and
// merges several members' samples into cluster-wide time series.
//
// It also counts requests by route, collection, API key and error code, in a table of bounded size. Members
// report latencies as histograms, because percentiles cannot be merged.
package vitals

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/latency"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

// kept is the number of samples retained. It is one more than a full series, which may end a second before
// the newest sample; see Merge.
const kept = api.VitalsSeconds + 1

// Reading is the state of a member at one moment.
type Reading struct {
	Applied       uint64  // applied index, or 0 if the replica is closed
	AppliedWrites uint64  // since the replica was opened
	Lag           *uint64 // in entries; nil without contact with a leader
	DiskFree      *uint64 // in bytes; nil if unknown
}

// Recorder collects the samples of one member. It is safe for concurrent use.
type Recorder struct {
	// The recorder's clock is the wall time of its creation plus the monotonic time since, so that a step of the wall clock
	// does not reorder the samples. Align corrects the difference.
	epoch, created time.Time

	reads, errors             atomic.Uint64
	readLatency, writeLatency latency.Live
	requests                  requestTable

	mu    sync.Mutex // guards ring and taken
	ring  [kept]api.Sample
	taken int
}

// NewRecorder returns a recorder without samples. now is the wall time.
func NewRecorder(now time.Time) *Recorder { return &Recorder{epoch: now, created: time.Now()} }

func (r *Recorder) now() time.Time { return r.epoch.Add(time.Since(r.created)) }

// Outcome is how a request ended.
type Outcome uint8

// The outcomes of a request.
const (
	Succeeded Outcome = iota
	Refused           // because of the request itself
	Failed            // through no fault of the client
)

// Read records a client read's outcome and latency.
func (r *Recorder) Read(o Outcome, took time.Duration) {
	r.reads.Add(1)
	r.record(&r.readLatency, o, took)
}

// Write records a client write's outcome and latency. The write count comes from the replica.
func (r *Recorder) Write(o Outcome, took time.Duration) { r.record(&r.writeLatency, o, took) }

func (r *Recorder) record(h *latency.Live, o Outcome, took time.Duration) {
	switch o {
	case Succeeded:
		h.Observe(took)
	case Failed:
		r.errors.Add(1)
	}
}

// Run takes a sample at the end of every second until ctx ends. Seconds in which the process did not run have no sample.
func (r *Recorder) Run(ctx context.Context, read func() Reading) {
	measure := func() measurement { return measurement{read(), r.now(), cpuTime()} }
	last := measure()
	for beat.Sleep(ctx, last.at.Truncate(time.Second).Add(time.Second).Sub(r.now())) {
		next := measure()
		r.add(r.sample(last, next))
		last = next
	}
}

// measurement holds cumulative values. A sample is the difference between two measurements.
type measurement struct {
	Reading
	at  time.Time
	cpu time.Duration // 0 if unknown
}

// sample describes the time between two measurements, and resets the counts of requests.
func (r *Recorder) sample(from, to measurement) api.Sample {
	s := api.Sample{
		End: to.at.Unix(), FromIndex: from.Applied, ToIndex: to.Applied,
		Vitals: api.Vitals{
			Writes: to.AppliedWrites, Reads: r.reads.Swap(0), Errors: r.errors.Swap(0),
			LagEvents: to.Lag, DiskFreeBytes: to.DiskFree, MemoryBytes: new(memoryBytes()),
		},
		ReadHistogram: r.readLatency.Take(), WriteHistogram: r.writeLatency.Take(),
	}
	if to.AppliedWrites >= from.AppliedWrites { // Otherwise the replica was reopened, and counts from 0.
		s.Writes -= from.AppliedWrites
	}
	if to.cpu > 0 {
		// The first interval is shorter than a second, and the kernel's accounting is too coarse for a very short one.
		elapsed := max(to.at.Sub(from.at), time.Second)
		s.CPUPercent = new(math.Round(1000*float64(to.cpu-from.cpu)/float64(elapsed)) / 10)
	}
	return s
}

func (r *Recorder) add(s api.Sample) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ring[r.taken%kept] = s
	r.taken++
}

// Samples returns the samples that Merge needs for a series of this many seconds, or nil if there are none yet.
func (r *Recorder) Samples(seconds int) *api.Samples {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := min(seconds+1, r.taken, kept)
	if n <= 0 {
		return nil
	}
	out := &api.Samples{NowMS: r.now().UnixMilli(), Seconds: make([]api.Sample, n)}
	for i := range n {
		out.Seconds[i] = r.ring[(r.taken-n+i)%kept]
	}
	return out
}
