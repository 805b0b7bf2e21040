package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// The tail of a history is the data that follows its erasure files. Usually that is some log without a deletion. But
// releases up to 0.8.0 wrote no such files, and a save can be killed before it has written its own. The tombstones are
// then only in the data, and finding them takes a restore.

// maxReplays limits the attempts to find the tombstones of a history whose latest data is corrupt.
const maxReplays = 4

// Replay restores the replicated state at the end of a plan, and returns its tombstones.
type Replay func(context.Context, Plan) (entity.Erasures, error)

// DryReplay returns a Replay that only verifies a plan's files, and finds no tombstones. It shows which parts of the store a
// real one would be unable to read.
func DryReplay(from backup.Store) Replay {
	return func(ctx context.Context, p Plan) (entity.Erasures, error) {
		damaged, err := backup.Verify(ctx, from, []backup.Backup{p.Backup}, func(backup.Progress) {})
		if err != nil {
			return nil, err
		}
		if len(damaged) > 0 {
			return nil, &damaged[0]
		}
		return nil, Check(ctx, from, p, p.End(), nil)
	}
}

// tail is what was found in the tail of a history. The Segment has the entries and the time that are accounted for.
type tail struct {
	Segment
	users      entity.Erasures
	extends    bool // it goes beyond the erasure files
	unreplayed bool
	unread     []error
}

// examineTails returns the tail of each history that scope includes. files has the erasure files that are in use.
func examineTails(ctx context.Context, from backup.Store, files []Segment, scope Scope, replay Replay) ([]tail, error) {
	log, err := List(ctx, from)
	if err != nil {
		return nil, err
	}
	catalog, err := backup.Scan(ctx, from)
	if err != nil {
		return nil, err
	}

	var tails []tail
	for _, h := range historiesOf(files, catalog) {
		if !scope.includes(h) {
			continue
		}

		var known uint64
		if h == scope.History {
			known = scope.Upto
		}

		t := tail{Segment: Segment{History: h}}
		t.After, t.Until = Covered(files, h, known)
		t.Last = t.After
		if err := t.examine(ctx, from, endsOf(h, catalog.All(), log), log, replay); err != nil {
			return nil, err
		}
		tails = append(tails, t)
	}
	return tails, nil
}

// historiesOf returns the histories that have erasure files or backups, in order.
func historiesOf(files []Segment, catalog backup.Catalog) (histories []string) {
	for _, f := range files {
		histories = append(histories, f.History)
	}
	for _, b := range catalog.All() {
		if b.History != "" { // Backups without one predate tombstones.
			histories = append(histories, b.History)
		}
	}

	slices.Sort(histories)
	return slices.Compact(histories)
}

// HidesErasures reports whether a store has data after index upto of the base backup, in its history or a later one,
// whose deletions are in no erasure file. It needs only names and descriptions, so it works on an encrypted store.
func HidesErasures(ctx context.Context, from backup.Store, base backup.Backup, upto uint64) (bool, error) {
	files, err := ListErasures(ctx, from)
	if err != nil {
		return false, err
	}
	log, err := List(ctx, from)
	if err != nil {
		return false, err
	}
	catalog, err := backup.Scan(ctx, from)
	if err != nil {
		return false, err
	}

	for _, b := range catalog.All() {
		var known uint64
		switch {
		case b.History == base.History:
			known = upto
		case b.TakenAt.Before(base.TakenAt):
			continue
		}

		// A follower that writes erasure files stores each of them before the log that has the deletion, so the log
		// after the last file has none.
		last := b.Index
		if covered, _ := Covered(files, b.History, 0); covered == 0 {
			p, _ := Continue(b, log)
			last = max(last, p.Range.LastIndex)
		}

		if covered, _ := Covered(files, b.History, known); b.History != "" && last > covered {
			return true, nil
		}
	}
	return false, nil
}

// endsOf returns the plans that lead furthest in a history, best first: each backup with its log, and on its own.
func endsOf(history string, backups []backup.Backup, log []Segment) (ends []Plan) {
	for _, b := range backups {
		if b.History != history {
			continue
		}

		if p, continued := Continue(b, log); continued && len(b.MissingShards) == 0 {
			ends = append(ends, p)
		}
		ends = append(ends, begin(b))
	}

	slices.SortStableFunc(ends, func(a, b Plan) int { return cmp.Compare(b.Range.LastIndex, a.Range.LastIndex) })
	return ends
}

// examine advances t to the furthest of ends that can be read.
func (t *tail) examine(ctx context.Context, from backup.Store, ends []Plan, log []Segment, replay Replay) error {
	if len(ends) == 0 {
		return nil
	}

	// A tombstone needs a request, so a log without one has nothing to add.
	end := ends[0].Range
	reader := &LogReader{From: from, Segments: log}
	reader.Base.History = t.History
	err := reader.Read(ctx, t.After, end.LastIndex, func(entries []Entry) error {
		if _, requested := EarliestDeletion(entries); requested {
			return errDeletion
		}
		return nil
	})
	if err == nil {
		t.reach(end)
		return nil
	}

	_, unreadable := errors.AsType[*UnreadableError](err)
	if !unreadable && !errors.Is(err, errDeletion) {
		return err
	}
	if replay == nil {
		t.unreplayed = true
		return nil
	}
	return t.replay(ctx, ends, replay)
}

var errDeletion = errors.New("the log requests the deletion of a user")

func (t *tail) replay(ctx context.Context, ends []Plan, replay Replay) error {
	for _, p := range ends[:min(len(ends), maxReplays)] {
		if p.Range.LastIndex <= t.After {
			break
		}

		users, err := replay(ctx, p)
		if err == nil {
			t.users = users
			t.After = 0
			t.reach(p.Range)
			return nil
		}

		err = fmt.Errorf("find the deleted users in backup %s, up to index %d: %w", p.Backup.Short(), p.Range.LastIndex, err)
		if !IsUnusable(err) {
			return err
		}
		t.unread = append(t.unread, err)
	}
	return nil
}

// IsUnusable reports whether err means that a store's data is corrupt or too new, so that trying again would not help.
func IsUnusable(err error) bool {
	_, damaged := errors.AsType[*backup.DamagedError](err)
	_, unreadable := errors.AsType[*UnreadableError](err)
	_, tooNew := errors.AsType[*command.UnknownKindError](err)
	return damaged || unreadable || tooNew
}

// replaces reports whether t has every tombstone in the erasure file f, or may have once it is replayed.
func (t *tail) replaces(f Segment) bool {
	if t.History != f.History {
		return false
	}

	// A partial file may have tombstones from beyond its last index, but none from after its time.
	coversTime := f.After == 0 || !t.Until.Before(f.Until)
	return t.unreplayed || t.Last >= f.Last && coversTime
}

func (t *tail) reach(end Range) {
	t.extends = end.LastIndex > t.Last
	t.Last = max(t.Last, end.LastIndex)
	t.Until = later(t.Until, end.To)
}

// EarliestDeletion is command.EarliestDeletion for several entries.
func EarliestDeletion(entries []Entry) (earliest ident.Stamp, requested bool) {
	for _, e := range entries {
		if e.Type != 0 {
			continue
		}

		stamp, deletes := command.EarliestDeletion(e.Data)
		if deletes && (!requested || stamp < earliest) {
			earliest = stamp
			requested = true
		}
	}
	return earliest, requested
}

// End returns the target for the end of p, which stays the same as the store grows.
func (p Plan) End() Target {
	if p.Range.LastIndex == p.Backup.Index {
		return Target{ID: p.Backup.ID}
	}
	return InHistory(p.Range.LastIndex, p.Backup.History)
}

// Includes returns an index that a restore to t is certain to include, without reading the log. p must lead to t.
func (p Plan) Includes(t Target) uint64 {
	if t.Latest {
		return p.Range.LastIndex
	}
	return max(t.Index, p.Backup.Index)
}
