package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/state"
)

// applier puts committed entries into the state, hands them back to the loop, and flushes the state.
type applier struct {
	*shared
	unflushed int64         // bytes of payload applied since flush was signalled; only run uses it
	flush     chan struct{} // capacity 1: FlushBytes were applied
}

// run is one run of the machine on its way through state.
type run struct {
	apply *consensus.Apply
	state *apply.Run
}

// run is the goroutine that applies.
func (w *applier) run() {
	w.work(w.applies.wake, func() (Stage, error) {
		if w.stateless.Load() != nil {
			return "", nil
		}
		return w.applyRuns(w.applies.take(nil))
	})
}

// applyRuns puts everything queued into state as one batch. That is at most Limits.Consensus.ApplyBytes, because the
// machine hands out that much at a time.
func (w *applier) applyRuns(queued []*consensus.Apply) (Stage, error) {
	if len(queued) == 0 {
		return "", nil
	}
	start := time.Now()
	runs := make(applyReport, len(queued))
	states := make([]*apply.Run, len(queued))
	for i, a := range queued {
		states[i] = &apply.Run{Entries: a.Entries}
		runs[i] = &run{apply: a, state: states[i]}
	}
	first, last := runs[0].first(), runs[len(runs)-1].last()
	if err := w.opts.Apply.Apply(states); errors.Is(err, state.ErrStopped) {
		return "", nil // the replica is being closed, and the log keeps the entries
	} else if err != nil {
		return StageState, fmt.Errorf("apply entries %d to %d: %w", first, last, err)
	}
	var bytes uint64
	for _, x := range runs {
		for _, c := range x.state.Conf {
			x.apply.Conf = append(x.apply.Conf, consensus.ConfApplied{Change: c.Change, Want: c.State, Refused: c.Refused})
		}
		for _, e := range x.apply.Entries {
			bytes += uint64(len(e.GetData()))
		}
		for _, writes := range x.state.Outcomes {
			w.appliedWrites.Add(uint64(len(writes)))
		}
	}

	took := time.Since(start)
	w.unflushed += int64(bytes)
	w.appliedBytes.Add(bytes)
	w.speed.note(bytes, took)
	w.metrics.applySeconds.Observe(took.Seconds())
	w.metrics.applyEntries.Observe(float64(last - first + 1))
	w.observe(runs) // before a message can go out under a new roster
	w.applied.advance(last)
	w.inbox.put(runs)
	if w.unflushed >= w.opts.Limits.FlushBytes {
		w.unflushed = 0
		beat.Wake(w.flush)
	}
	return "", nil
}

func (x *run) last() uint64 { return x.apply.Entries[len(x.apply.Entries)-1].GetIndex() }

// observe reports to the observers what is in state now.
func (w *applier) observe(runs []*run) {
	o := w.opts.Observe
	for _, x := range runs {
		if x.state.Roster != nil && o.OnRoster != nil {
			o.OnRoster(x.last(), *x.state.Roster)
		}
		if x.state.Placed && o.OnPlacement != nil {
			o.OnPlacement()
		}
		if len(x.state.Checks) > 0 && o.OnChecks != nil {
			o.OnChecks(x.state.Checks)
		}
		if len(x.state.Deliveries) > 0 && o.OnDeliver != nil {
			o.OnDeliver(x.state.Deliveries)
		}
	}
}

// outcomes returns the outcomes of the writes in entry index, in order; nil if x does not have the entry.
func (x *run) outcomes(index uint64) []command.Outcome {
	if index < x.first() || index-x.first() >= uint64(len(x.state.Outcomes)) {
		return nil
	}
	return x.state.Outcomes[index-x.first()]
}

// refused returns why x did not accept the membership change or the roster in entry id, or nil.
func (x *run) refused(id ident.EntryID) error {
	if slices.Contains(x.state.RostersRefused, id.Index) {
		return &ChangeRefusedError{ID: id, Detail: "it does not follow the version in force"}
	}
	for _, c := range x.state.Conf {
		if c.Index == id.Index && c.Refused {
			return &ChangeRefusedError{ID: id, Detail: c.Detail}
		}
	}
	return nil
}

func (x *run) first() uint64 { return x.apply.Entries[0].GetIndex() }

// runFlush moves the flushed index forward, so that a restart replays little and the log may be
// shortened: after FlushBytes, and after FlushEvery if anything was applied.
func (w *applier) runFlush() {
	ticker := time.NewTicker(w.opts.FlushEvery)
	defer ticker.Stop()
	for {
		select {
		case <-w.stop:
			return
		case <-ticker.C:
			w.opts.Apply.Rest()
		case <-w.flush:
		}
		if err := w.flushApplied(); err != nil {
			w.fail(StageState, err)
			return
		}
	}
}

// flushApplied flushes if anything was applied since the last flush.
func (w *applier) flushApplied() error {
	if w.stateless.Load() != nil || w.opts.State.FlushedIndex() >= w.applied.get() {
		return nil
	}
	if _, err := w.opts.State.Flush(); err != nil {
		return fmt.Errorf("flush state: %w", err)
	}
	return nil
}
