package lifecycle

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/wal"
)

// Opening is one opening of the replica: open, quarantined, or closed for an install. Only Quarantine changes after
// others can see it.
type Opening struct {
	Replica    *replica.Replica // nil: closed
	Log        *wal.Log         // for as long as Replica is open, as are Store and Stager
	Store      *state.Store
	Stager     *snapshot.Stager
	Quarantine *Quarantine // nil: the data is sound

	voidsAfter uint64 // apply.Machine.VoidsAfter when the state was opened

	closeState func() error // stager and state, after the replica; nil: not open
	closeLog   func() error // after it; nil: not open
	endScrub   func()       // before both; nil: not open
}

// TakesPart reports whether the replica takes part in raft: it is open, and its log is sound.
func (o *Opening) TakesPart() bool {
	return o.Replica != nil && (o.Quarantine == nil || o.Quarantine.Cause.Conduct().Votes)
}

// FirstReplayable returns the first entry from which a shard can be rebuilt, for a log that begins at first. That is a later
// one after a reseed that has kept the log, if the new state has the void records for only a shorter log.
func (o *Opening) FirstReplayable(first uint64) uint64 { return max(first, o.voidsAfter+1) }

// durable is the last entry that the replica has made durable; zero where it is closed.
func (o *Opening) durable() ident.EntryID {
	if o.Replica == nil {
		return ident.EntryID{}
	}
	return o.Replica.Durable()
}

func (o *Opening) shut() error {
	var errs []error
	if o.Replica != nil {
		errs = append(errs, o.Replica.Close())
	}
	state, log := o.closeFiles()
	if err := errors.Join(append(errs, state, log)...); err != nil {
		return fmt.Errorf("close the replica: %w", err)
	}
	return nil
}

// closeFiles closes what is open of the data of a closed replica.
func (o *Opening) closeFiles() (state, log error) {
	if o.endScrub != nil {
		o.endScrub()
	}
	if o.closeState != nil {
		state = o.closeState()
	}
	if o.closeLog != nil {
		log = o.closeLog()
	}
	o.endScrub, o.closeState, o.closeLog = nil, nil, nil
	return state, log
}

// Open opens the replica from the current generation of its data, whose state must satisfy verify; nil: no check. If
// the data cannot be trusted, the replica is quarantined, and its files stay unchanged.
func (m *Maintainer) Open(verify func(*state.Store) error) *Opening {
	m.reseeder.endFetch() // opening removes what was not installed
	o := &Opening{}
	if err := m.tryOpen(o, verify); err != nil {
		if closing := m.abandon(o); closing != nil { // it says nothing about the data, so its type must not count
			err = fmt.Errorf("%w; while closing: %s", err, closing.Error())
		}
		m.onFail(o, err) // the store may report its own failure at the same time
	}
	m.admit(o)
	return o
}

// abandon closes everything that was opened when the data could not be opened completely. Nothing of it stays in use,
// not even a sound log.
func (m *Maintainer) abandon(o *Opening) error {
	m.mu.Lock()
	r := o.Replica
	o.Replica = nil
	m.mu.Unlock()
	var err error
	if r != nil {
		err = r.Close()
	}
	state, log := o.closeFiles()
	return errors.Join(err, state, log)
}

func (m *Maintainer) tryOpen(o *Opening, verify func(*state.Store) error) error {
	m.checks.Reset()
	first, err := m.decision.load()
	if err != nil {
		return err
	}
	if first {
		m.kept.list()
	}
	gen, ok, err := m.files.Current()
	if err == nil && !ok {
		err = errors.New("the replica has no current generation")
	}
	if err == nil { // also where what follows fails: a snapshot that is fetched then needs the room
		err = m.files.RemoveIncoming()
	}
	if err := cmp.Or(m.decision.forbids(gen), err); err != nil {
		return err
	}
	logOptions := m.LogOptions(m.files.LogDir(gen))
	logOptions.Metrics = m.opts.Registry
	log, recovered, err := wal.Open(logOptions)
	if err != nil {
		return err
	}
	o.closeLog = log.Close
	if err := m.decision.verify(gen, recovered.Last); err != nil {
		return err
	}
	store, err := state.Open(state.Options{
		FS: m.opts.FS, Dir: m.files.StateDir(gen), Logger: m.log, Metrics: m.opts.Registry, Foreground: m.opts.Foreground,
		CacheBytes: m.opts.CacheBytes, Budget: m.opts.Budget, Reads: m.opts.Reads, Bulky: entity.BulkyTables(),
		OnFatal:       func(err error) { m.onStateFatal(o, err) },
		KeepFreeBytes: m.opts.Space.StateRoom(), OnWait: m.opts.Space.Await,
	})
	if err != nil {
		return &stateError{err}
	}
	o.closeState = store.Close
	if verify == nil && m.decision.unproved(gen) {
		verify = integrity.Verify
	}
	if verify != nil {
		if err := verify(store); err != nil {
			return &stateError{err}
		}
	}
	machine, err := apply.New(store)
	if err != nil {
		return &stateError{err}
	}
	machine.LogFirst = log.FirstIndex
	o.voidsAfter = machine.VoidsAfter()
	if err := m.opts.OnOpen(store); err != nil {
		return &stateError{err}
	}
	stager, err := m.newStager(o, store)
	if err != nil {
		return err
	}
	o.Log, o.Store, o.Stager = log, store, stager
	o.closeState = func() error {
		stager.Close()
		return store.Close()
	}
	observe := m.opts.Observe
	observe.OnReseed, observe.OnChecks, observe.OnStage = m.reseeder.ask, m.checked, m.waits.add
	observe.OnFail = func(err error) { m.onFail(o, err) }
	r, err := replica.Open(replica.Options{
		Self: m.opts.Self, Log: log, Recovered: recovered, Votes: m.opts.Dir, State: store, Apply: machine, Net: m.opts.Network,
		Tick: m.opts.Tick, Beat: m.opts.Beat, HeartbeatTicks: m.opts.HeartbeatTicks, ElectionTicks: m.opts.ElectionTicks,
		Now: m.opts.Now, LogTime: m.opts.LogTime, Limits: m.opts.Limits, Logger: m.log, Metrics: m.opts.Registry, Observe: observe,
		Name:     func(id ident.MemberID) string { return m.opts.Cluster.Roster().NameOf(id) },
		Replaced: func(write []byte) int { return apply.Replaced(store.NewView, write) },

		MaxEntryBytes: m.maxEntryBytes(log, store),
	})
	if err != nil {
		return err
	}
	m.mu.Lock()
	o.Replica = r
	m.mu.Unlock()
	if err := m.restore(o, gen); err != nil {
		return err
	}
	if store.IsStandIn() {
		r.Fail(&storedError{CauseNoRoom, "it was deleted to make room for a snapshot"})
	}
	// Only now: the current generation opened.
	if err := m.settle(gen); err != nil {
		return err
	}
	machine.ConvertInBackground()
	return m.files.Clean()
}

func (m *Maintainer) newStager(o *Opening, store *state.Store) (*snapshot.Stager, error) {
	r := m.opts.Retention
	var load func() snapshot.Load
	if !m.opts.Foreground { // there the clock is not the machine's
		load = func() (l snapshot.Load) {
			m.mu.RLock()
			r := o.Replica
			m.mu.RUnlock()
			if r != nil {
				l.Writes, l.Took, l.Waiting = r.Load()
			}
			return l
		}
	}
	return snapshot.NewStager(snapshot.StagerOptions{
		FS: m.opts.FS, Dir: m.files.ArtifactsDir(), Cluster: m.opts.ClusterID, Self: m.opts.Self, Store: store,
		TTL: r.ArtifactTTL, PinAge: r.PinAge, MaxTransfers: r.MaxTransfers, Rate: r.Rate,
		PinEnded: func(consumer ident.MemberID, index uint64) {
			x, _ := m.opts.Cluster.Roster().Member(consumer)
			m.opts.Journal.Add(journal.PinEnded{ID: consumer, Name: x.Name, Index: index})
		},
		Load: load, Foreground: m.opts.Foreground, Now: m.opts.Now, Logger: m.log, Metrics: m.opts.Registry,
	})
}

// closeReplica closes the replica, then its files. In between, when nothing writes to the log any longer, judge
// checks it. judge is not called for a log that is not sound: its replica failed, or did not close properly.
func (m *Maintainer) closeReplica(judge func(*wal.Log) error) (sound bool, err error) {
	m.mu.Lock()
	old := m.mu.now
	if old == nil {
		m.mu.Unlock()
		return false, ErrNoData
	}
	m.mu.now = &Opening{Quarantine: old.Quarantine}
	m.mu.Unlock()
	if old.Replica != nil {
		err = old.Replica.Close()
	}
	m.mu.RLock()
	sound = old.TakesPart() && err == nil
	m.mu.RUnlock()
	var unfit error
	if sound && judge != nil {
		unfit = judge(old.Log)
	}
	stateErr, logErr := old.closeFiles()
	if err := errors.Join(err, stateErr, logErr); err != nil {
		m.log.Warn("replica not closed cleanly", slog.Any("err", err))
	}
	return sound && logErr == nil, unfit
}

// admit makes o the current opening, and starts its replica.
func (m *Maintainer) admit(o *Opening) {
	if o.Replica != nil {
		o.endScrub = m.scrubber.start(o)
	}
	m.mu.Lock()
	if m.mu.closed { // since the check above
		m.mu.Unlock()
		if err := o.shut(); err != nil {
			m.log.Warn("replica not closed cleanly", slog.Any("err", err))
		}
		return
	}
	was := m.mu.now
	m.mu.now = o
	now, open := o.Quarantine, o.TakesPart()
	if open && m.mu.booted == nil {
		at := m.position(o.Replica)
		m.mu.booted = &at
	}
	m.mu.Unlock()
	if was != nil && was.Quarantine != nil && (now == nil || now.Cause != was.Quarantine.Cause) {
		m.opts.Metrics.quarantined.WithLabelValues(string(was.Quarantine.Cause)).Set(0)
	}
	if was != nil && was.Quarantine != nil && now == nil {
		m.quarantineEnded(was.Quarantine.Cause)
	}
	if !open {
		return
	}
	if err := m.decision.expelled(); err != nil { // while it was being opened; see Refused
		o.Replica.Expel(err)
		return
	}
	o.Replica.SetRoom(m.opts.Space.Now().Room())
	if !m.opts.Foreground {
		o.Replica.Start()
	}
}

// LogOptions are those of a log of this member in dir.
func (m *Maintainer) LogOptions(dir string) wal.Options { return m.opts.LogOptions(dir) }

// LogOptions returns the options for a log in dir. It uses only the fields that do not depend on the member's identity.
func (o *Options) LogOptions(dir string) wal.Options {
	return wal.Options{
		FS: o.FS, Dir: dir, Logger: o.Logger, Foreground: o.Foreground,
		SegmentBytes: cmp.Or(o.SegmentBytes, o.Space.SegmentBytes()), FirstSegmentBytes: o.FirstSegmentBytes,
	}
}
