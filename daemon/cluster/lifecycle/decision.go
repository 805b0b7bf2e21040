package lifecycle

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/base/metric"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
)

// Reasons for a reseed that are no quarantine.
const (
	// reasonCompacted: the leader no longer has the entries that this replica needs. Alone among the reasons it lapses
	// when the leader turns out to have them.
	reasonCompacted = "log_compacted"
	// reasonOperator: an operator asked for it.
	reasonOperator = "operator"
)

// decision is what was decided about the data of the replica: that it is to be replaced, or that it must not be
// opened. An operator, the leader's log, or a quarantine can be the cause. There is one decision, in the file
// `reseed`: the most serious one.
//
//	reason                                      an opening                ends with
//	log_compacted, operator                     opens the replica         a reseed
//	divergent, no_room                          opens it, quarantined     a reseed
//	state_error                                 reads the whole state     a sound state, or a reseed
//	log_write                                   opens it if the log       that opening, or a reseed
//	                                            holds what was durable
//	log_corrupt, committed_missing              leaves it closed          a reseed
//	amnesia, votes_behind, duplicate_identity,  leaves it closed          an empty directory
//	former_history, forked, assertion
//
// upgrade_required is not stored: the binary finds the unknown record again at each start.
type decision struct {
	opts  *Options
	files *datadir.Group

	// writing is held while the file is read or changed, and guards the fields up to mu. Lock order: writing → mu.
	writing sync.Mutex
	loaded  bool // the file was read
	unsaved bool // mu.is is not in it yet
	// displaced is the decision that a failed write of the log has replaced, and that holds again afterwards; nil: none.
	displaced *datadir.Reseed

	mu struct {
		sync.Mutex
		is *datadir.Reseed // nil: the data is sound, and stays
		// atStart: the decision was found at the start of this process, which allows a reseed as an operator does.
		atStart bool
		ordered bool           // an operator wants the reseed
		from    ident.MemberID // the source; 0: the leader
		phase   ReseedPhase    // of the reseed
		refused string         // why the reseed waits for a permission; empty: it does not
		failure string         // why the last attempt did not succeed
		need    uint64         // see ReseedStatus.NeedBytes
	}
}

// noLog as the last durable entry of a decision says that no log satisfies it: see giveUpLog.
var noLog = ident.EntryID{Term: math.MaxUint64, Index: math.MaxUint64}

// storedError says why a replica is not opened: that was decided before, and is on its disk.
type storedError struct {
	Cause  Cause
	Detail string
}

func (e *storedError) Error() string { return e.Detail }

// take stores a decision about the data, unless there is an equally serious one. If the disk refuses the write, the
// decision still holds for this process, and take has to be called again. last is the last entry that the replica has
// made durable; zero: not known.
//
// It may be called from anywhere.
func (d *decision) take(reason, detail string, last ident.EntryID) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	graver := Cause(reason).gravity()
	if err := d.loadLocked(); err != nil && graver < gravityForever {
		return err
	}
	gen, ok, err := d.files.Current()
	switch was := d.now(); {
	case was != nil && was.Reason == reason, was != nil && Cause(was.Reason).gravity() >= graver:
		return d.saveLocked()
	case graver == gravityForever: // whatever the generation
	case err != nil || !ok:
		return fmt.Errorf("store that a reseed is needed (%s): no current generation: %w", reason, err)
	case was != nil && was.Obsolete != gen:
		return d.saveLocked() // the new data did not open, so nothing was ever acknowledged from it: the next install replaces it
	}
	if d.displaced = nil; reason == string(CauseLogWrite) {
		d.displaced = d.now()
	}
	d.set(&datadir.Reseed{
		Reason: reason, Since: d.opts.Now().UnixMilli(), Term: d.opts.Dir.Vote(0).Term, Obsolete: gen, Keep: graver > gravityNone && reason != string(CauseNoRoom),
		Last: last, Detail: detail,
	}, false)
	d.unsaved = true
	if err := d.saveLocked(); err != nil {
		return err
	}
	if graver < gravityForever {
		d.opts.Journal.Add(journal.ReseedRequired{Reason: reason})
	}
	return nil
}

// saveLocked stores what was decided, if it is not stored. REQUIRES: writing held.
func (d *decision) saveLocked() error {
	if !d.unsaved {
		return nil
	}
	err := d.files.SetReseed(*d.now())
	d.unsaved = err != nil
	return err
}

// giveUpLog records that the log of a closed replica must not be opened again, whatever the reason of the reseed.
// It comes before a barrier raises the term of this member: the peers know which entries the log must have, but for
// an earlier term, so they would accept one that lacks some. A log that could not be written is an exception if it is
// known what it must have: see verify.
func (d *decision) giveUpLog() error {
	d.writing.Lock()
	defer d.writing.Unlock()
	was := d.now()
	if verifies := was != nil && was.Reason == string(CauseLogWrite) && was.Last != (ident.EntryID{}); verifies {
		return d.saveLocked()
	}
	return d.loseLogLocked()
}

// loseLog records that the log of a closed replica has been deleted, so that no opening reports it as corrupt.
func (d *decision) loseLog() error {
	d.writing.Lock()
	defer d.writing.Unlock()
	return d.loseLogLocked()
}

// loseLogLocked is loseLog. REQUIRES: writing held.
func (d *decision) loseLogLocked() error {
	if was := d.now(); was != nil && was.Last != noLog {
		r := *was
		r.Last = noLog
		d.set(&r, false)
		d.unsaved = true
	}
	return d.saveLocked()
}

// storeAgain stores what the disk did not take before. q is the quarantine of the replica; nil: it is in none.
func (d *decision) storeAgain(q *Quarantine) error {
	if q != nil && q.Cause.stored() {
		return d.take(string(q.Cause), q.Detail, ident.EntryID{})
	}
	d.writing.Lock()
	defer d.writing.Unlock()
	return d.saveLocked()
}

// rewrite stores the decision again, which shows whether the disk takes writes.
func (d *decision) rewrite() error {
	d.writing.Lock()
	defer d.writing.Unlock()
	d.unsaved = d.now() != nil
	return d.saveLocked()
}

// disprove ends the decision r, because an opening has found the data sound. What r had replaced holds again, and so does the
// order of an operator.
func (d *decision) disprove(r *datadir.Reseed) error {
	ordered, from := d.ordered()
	d.writing.Lock()
	if before := d.displaced; before != nil && d.now() == r && r.Reason == string(CauseLogWrite) {
		defer d.writing.Unlock()
		if err := d.files.SetReseed(*before); err != nil {
			d.unsaved = true // the file has either of the two
			return err
		}
		d.displaced, d.unsaved = nil, false
		d.set(before, false)
		return nil
	}
	d.writing.Unlock()
	if err := d.end(r); err != nil {
		return err
	}
	if ordered {
		d.order(from)
	}
	return nil
}

// end ends the decision r, unless something else was decided since.
func (d *decision) end(r *datadir.Reseed) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	if r == nil || d.now() != r {
		return nil
	}
	if err := d.files.ClearReseed(); err != nil {
		return err
	}
	d.unsaved = false
	d.set(nil, false)
	return nil
}

// load reads what is stored, before the replica is opened, and reports whether this process has not read it before.
func (d *decision) load() (first bool, err error) {
	d.writing.Lock()
	defer d.writing.Unlock()
	first = !d.loaded
	return first, d.loadLocked()
}

func (d *decision) loadLocked() error {
	if d.loaded {
		return nil
	}
	r, ok, err := d.files.Reseed()
	if damaged, is := errors.AsType[*durable.CorruptError](err); is {
		return &storedError{CauseAmnesia, damaged.Error() + ": it may have said that this disk must not vote"}
	}
	if err != nil {
		return err
	}
	if d.loaded = true; ok {
		d.set(&r, true)
	}
	return nil
}

func (d *decision) set(r *datadir.Reseed, atStart bool) {
	d.mu.Lock()
	if d.mu.is, d.mu.atStart = r, atStart || r != nil && d.mu.atStart; r == nil {
		d.mu.ordered, d.mu.from, d.mu.phase, d.mu.refused = false, 0, "", ""
	}
	d.mu.Unlock()
	d.opts.Metrics.reseedRequired.Set(metric.Truth(r != nil && Cause(r.Reason).gravity() < gravityForever))
	if r == nil {
		d.opts.Metrics.reseedRefused.Set(0)
	}
}

// now returns what is decided; nil: nothing is.
func (d *decision) now() *datadir.Reseed {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.is
}

// forbids returns why the replica must not be opened on gen; nil: it may be. A log that could not be written may
// be opened, because the opening verifies it.
func (d *decision) forbids(gen datadir.Generation) error {
	r := d.now()
	if r == nil {
		return nil
	}
	c := Cause(r.Reason)
	switch g := c.gravity(); {
	case r.Obsolete == gen && r.Last == noLog:
	case g < gravityLog, g == gravityLog && r.Obsolete != gen, c == CauseLogWrite:
		return nil
	}
	if r.Detail == "" {
		return &storedError{c, "found before the restart"}
	}
	return &storedError{c, r.Detail}
}

// expelled returns why the replica must not be opened on any generation; nil: it may be on some.
func (d *decision) expelled() error { return d.forbids(datadir.Generation{}) }

// verify returns an error if the log, which ends with last, lacks entries that were durable before a write of it
// failed. A log whose end was just replaced by entries of an earlier term may be refused too; it then gets a reseed.
func (d *decision) verify(gen datadir.Generation, last ident.EntryID) error {
	if r := d.now(); r != nil && r.Reason == string(CauseLogWrite) && r.Obsolete == gen && last.Less(r.Last) {
		return &storedError{CauseLogWrite, fmt.Sprintf("%s; the log ends with entry %s, and %s had been durable", r.Detail, last, r.Last)}
	}
	return nil
}

// unproved reports whether gen was installed but not verified yet.
func (d *decision) unproved(gen datadir.Generation) bool {
	r := d.now()
	return r != nil && r.Obsolete != gen
}

// text says since when and why a reseed is pending.
func (d *decision) text() string {
	r := d.now()
	if r == nil {
		return "no reseed is pending"
	}
	return fmt.Sprintf("a reseed (%s) has been pending since %s", r.Reason, time.UnixMilli(r.Since).UTC().Format(time.RFC3339))
}

// order records that an operator requested the reseed, and the source.
func (d *decision) order(from ident.MemberID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.ordered, d.mu.from = true, from
}

// ordered returns whether an operator requested the reseed, and the source; 0: the leader.
func (d *decision) ordered() (bool, ident.MemberID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.ordered, d.mu.from
}

// allowed reports whether the reseed may be carried out: without a word, or since an operator, or the start of this
// process, wants it.
func (d *decision) allowed() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.opts.ManualReseed || d.mu.ordered || d.mu.atStart
}

// enter notes how far the reseed is.
func (d *decision) enter(p ReseedPhase) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.phase = p
}

// attempted notes the outcome of an attempt at the reseed.
func (d *decision) attempted(err error) {
	why, failure := "", ""
	if err != nil {
		failure = err.Error()
	}
	if _, refused := errors.AsType[*ReseedRefusedError](err); refused || errors.Is(err, errManual) {
		why = err.Error()
	}
	d.mu.Lock()
	pending := d.mu.is != nil
	d.mu.refused, d.mu.failure, d.mu.need = why, failure, 0
	if noRoom, ok := errors.AsType[*snapshot.NoRoomError](err); ok {
		d.mu.need = noRoom.Need
	}
	d.mu.Unlock()
	d.opts.Metrics.reseedRefused.Set(metric.Truth(pending && why != ""))
}

// awaitsRoom reports whether the replica cannot follow its leader, and has no room for a snapshot.
func (d *decision) awaitsRoom() bool {
	s := d.status()
	return s != nil && s.Reason == reasonCompacted && s.NeedBytes > 0
}

// status returns the reseed that is pending; nil: none is.
func (d *decision) status() *ReseedStatus {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r := d.mu.is; r != nil && Cause(r.Reason).gravity() < gravityForever {
		return &ReseedStatus{Reason: r.Reason, Since: time.UnixMilli(r.Since), Phase: d.mu.phase, Refused: d.mu.refused, Failure: d.mu.failure, NeedBytes: d.mu.need}
	}
	return nil
}
