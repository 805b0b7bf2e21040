package lifecycle

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

// Status is how a replica and its data are.
type Status struct {
	Replica    replica.Status // zero when the replica never opened in this boot
	Quarantine *Quarantine    // nil: sound
	Installing bool           // closed while its data is replaced
	Reseed     *ReseedStatus  // nil: none is pending
	Install    *InstallStatus // nil: nothing is being fetched
	// FirstReplayable is the first log entry from which a shard can be rebuilt.
	FirstReplayable uint64
	// Manual: a reseed waits for an operator.
	Manual bool
	// Closed: the replica takes no part in raft. It is not open, or its log is not sound.
	Closed  bool
	Digest  integrity.Status
	Scrub   integrity.ScrubStatus
	Kept    []datadir.Kept // replaced data of quarantines
	Reseeds uint64         // installs of this replica since the process started
}

// ReseedStatus is a reseed that is pending.
type ReseedStatus struct {
	Reason  string
	Since   time.Time
	Phase   ReseedPhase
	Refused string // why it waits: the leader's word, or that an operator has to give his; empty: it does not
	InARow  int    // reseeds since the state was verified last
	Failure string // of the last attempt; empty: none, or it is under way
	// NeedBytes is the free space at which the reseed continues, if the snapshot does not fit even in place of the state; otherwise 0.
	NeedBytes uint64
}

// InstallStatus is a snapshot on its way in.
type InstallStatus struct {
	Bytes, Total int64
	Rate         int64 // bytes a second since it began
	// Entries counts the entries of tails that were fetched since the process started.
	Entries uint64
}

// Status returns the state of the replica and its data; false: there are none. It does not block.
func (m *Maintainer) Status() (Status, bool) {
	o := m.Current()
	if o == nil {
		return Status{}, false
	}
	s := Status{
		Quarantine: o.Quarantine, Installing: o.Replica == nil && o.Quarantine == nil, Closed: !o.TakesPart(),
		Reseed: m.decision.status(), Digest: m.Verdict(m.opts.Self), Scrub: m.scrubber.Status(), Kept: m.kept.now(),
	}
	if s.Manual = !m.decision.allowed(); o.Replica != nil {
		s.Replica = o.Replica.Status()
		s.FirstReplayable = o.FirstReplayable(s.Replica.First)
	}
	r := &m.reseeder
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.Reseeds = r.mu.installs; s.Reseed != nil {
		s.Reseed.InARow = r.mu.inARow
	}
	if r.mu.fetcher != nil {
		s.Install = &InstallStatus{Entries: r.tailEntries.Load()}
		s.Install.Bytes, s.Install.Total = r.mu.fetcher.Progress()
		if took := time.Since(r.mu.since).Seconds(); took > 0 {
			s.Install.Rate = int64(float64(s.Install.Bytes) / took)
		}
	}
	return s, true
}

// ReseedPending reports whether the data of the replica is to be replaced.
func (m *Maintainer) ReseedPending() bool { return m.decision.now() != nil }

// kept is the replaced data of quarantines, which operators may want to look at.
type kept struct {
	files *datadir.Group
	log   *slog.Logger
	mu    sync.Mutex // held while it is moved or deleted
	seen  atomic.Pointer[[]datadir.Kept]
}

// add keeps the data of a generation under name.
func (x *kept) add(gen datadir.Generation, name string) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.files.Keep(gen, name); err != nil {
		return err
	}
	x.listLocked()
	return nil
}

func (x *kept) list() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.listLocked()
}

// listLocked looks what is kept. Where that fails, what was known stays. REQUIRES: mu held.
func (x *kept) listLocked() {
	all, err := x.files.Kept()
	if err != nil {
		x.log.Warn("old data not listed", slog.Any("err", err))
		return
	}
	x.seen.Store(&all)
}

// now lists what is kept, as it was seen last.
func (x *kept) now() []datadir.Kept {
	if all := x.seen.Load(); all != nil {
		return *all
	}
	return nil
}

// ClearKept deletes the replaced data that quarantines kept, and returns what it was.
func (m *Maintainer) ClearKept() ([]datadir.Kept, error) {
	x := &m.kept
	x.mu.Lock()
	defer x.mu.Unlock()
	cleared, err := x.files.ClearKept()
	x.listLocked()
	if len(cleared) > 0 {
		f := journal.KeptCleared{Dirs: len(cleared)}
		for _, c := range cleared {
			f.Bytes += c.Bytes
		}
		m.opts.Journal.Add(f)
	}
	return cleared, err
}
