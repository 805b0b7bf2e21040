package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// ErasuresDirectory holds the user tombstones of all histories apart from the backups, so that a restore can repeat the
// deletions that came after its target.
//
//	erasures/HISTORY/AFTER-LAST-UNTIL-BLAKE3   an entity.Erasures with the tombstones that entries (AFTER, LAST] left
//
// A full backup comes with a complete set, whose AFTER is 0, and the follower adds the tombstones that are new. The
// files are named, checksummed and copied like log segments, so a Segment describes them too.
const ErasuresDirectory = "erasures"

// PutErasures durably stores set, which has at least the tombstones that the entries in covers have left.
func PutErasures(ctx context.Context, to backup.Store, covers Segment, set entity.Erasures) error {
	file := set.Encode()
	sum := blake3.Sum256(file)

	covers.ofErasures = true
	covers.Sum = hex.EncodeToString(sum[:])
	covers.Bytes = int64(len(file))
	return Put(ctx, to, covers, bytes.NewReader(file))
}

// ListErasures returns a store's erasure files, in the same order as List.
func ListErasures(ctx context.Context, from backup.Store) ([]Segment, error) {
	return list(ctx, from, ErasuresDirectory)
}

// Covered returns the index up to which erasure files have all the tombstones of a history, and the time up to which
// that holds. The tombstones up to index known need no file. files must be ordered as by ListErasures.
func Covered(files []Segment, history string, known uint64) (index uint64, until time.Time) {
	index = known
	for _, f := range files {
		if f.History == history && f.After <= index {
			index = max(index, f.Last)
			until = later(until, f.Until)
		}
	}
	return index, until
}

// newestFirst returns files in the order in which they should be used: a complete set before the files that it replaces.
func newestFirst(files []Segment) []Segment {
	return slices.SortedFunc(slices.Values(files), func(a, b Segment) int {
		return cmp.Or(cmp.Compare(b.Last, a.Last), b.Until.Compare(a.Until), cmp.Compare(a.After, b.After))
	})
}

// replacements counts the complete sets that have every tombstone in f. A partial file may have tombstones from beyond
// its last index, but none from after its time.
func replacements(f Segment, sets []Segment) (n int) {
	for _, set := range sets {
		if set.History == f.History && set.Last >= f.Last && !set.Until.Before(f.Until) {
			n++
		}
	}
	return n
}

// useErasures calls use for each of the files that no intact complete set replaces. It returns the files that were
// used, in the order of ListErasures, and a *CorruptErasuresError for each corrupt one that nothing replaces.
func useErasures(files []Segment, use func(Segment) error) (used []Segment, damage []error, _ error) {
	var sets []Segment
	for _, f := range newestFirst(files) {
		if replacements(f, sets) > 0 {
			continue
		}

		err := use(f)
		if _, damaged := errors.AsType[*backup.DamagedError](err); damaged {
			damage = append(damage, &CorruptErasuresError{file: f, cause: err})
			continue
		}
		if err != nil {
			return nil, nil, err
		}

		used = append(used, f)
		if f.After == 0 {
			sets = append(sets, f)
		}
	}

	slices.SortFunc(used, compare)
	return used, damage, nil
}

// CorruptErasuresError reports an erasure file that cannot be read. It does not wrap its cause, because
// restoring an earlier target, the remedy for other corruption, would not help.
type CorruptErasuresError struct {
	file  Segment
	cause error
}

func (e *CorruptErasuresError) Error() string { return e.cause.Error() }

// withoutRecovered returns damage without the erasure files whose tombstones are in one of tails. A tail that
// still has to be replayed counts, because the caller that replays it checks again.
func withoutRecovered(damage []error, tails []tail) []error {
	return slices.DeleteFunc(damage, func(err error) bool {
		corrupt, ok := errors.AsType[*CorruptErasuresError](err)
		return ok && slices.ContainsFunc(tails, func(t tail) bool { return t.replaces(corrupt.file) })
	})
}

// CheckErasures returns an error if unread, from ReadErasures or CopyErasures, shows that a restore would
// bring back the users in a corrupt erasure file.
//
// Corrupt backups and log segments do not count. They may be the reason for restoring an earlier target, and
// their deletions are normally in the erasure files.
func CheckErasures(unread []error) error {
	for _, err := range unread {
		if _, isCorrupt := errors.AsType[*CorruptErasuresError](err); isCorrupt {
			return fmt.Errorf("deleted users could come back, because no intact data replaces a corrupt erasure file: %w; "+
				"replace the file from another copy of the store or, to do without its deletions, "+
				"restore from a copy that you make with tidalctl backup copy --override=unread_deletions", err)
		}
	}
	return nil
}

// StoredErasures is what a store knows about deleted users.
type StoredErasures struct {
	Users entity.Erasures
	// Own has those of Users that are in the erasure files of the scope's History.
	Own entity.Erasures
	// Histories lists the histories that were examined.
	Histories []string
	// Until is the time up to which the store knows of deletions.
	Until time.Time
	// Unreplayed is set if the store may have further deletions that only a Replay would find.
	Unreplayed bool
	// HidesDamage is set if Unread omits a corrupt erasure file, because other data has its deletions or a Replay may find them.
	HidesDamage bool
	// Unread has the errors for the parts of the store that could not be examined.
	Unread []error
}

// ComeBack explains to an operator what one of the errors in StoredErasures.Unread means.
func ComeBack(unread error) string {
	return "users come back if only this part of the store has their deletion: " + unread.Error()
}

// Scope describes the data that a store's deletions are wanted for.
type Scope struct {
	// The data has the entries of History up to index Upto, so their deletions may be omitted.
	History string
	Upto    uint64
	// Clusters, if not empty, has the ids of the only clusters whose deletions count. A running cluster must not take
	// them from a clone that has used its store, although the clone has the same salt.
	Clusters []string
}

// includes reports whether the deletions of a history count.
func (s Scope) includes(history string) bool {
	return len(s.Clusters) == 0 || slices.ContainsFunc(s.Clusters, func(id string) bool { return strings.HasPrefix(history, id) })
}

// erasureFiles is ListErasures for the histories that s includes.
func (s Scope) erasureFiles(ctx context.Context, from backup.Store) ([]Segment, error) {
	files, err := ListErasures(ctx, from)
	return slices.DeleteFunc(files, func(f Segment) bool { return !s.includes(f.History) }), err
}

// Excludes reports whether a store has a history whose deletions do not count.
func (s Scope) Excludes(ctx context.Context, from backup.Store) (bool, error) {
	if len(s.Clusters) == 0 {
		return false, nil
	}

	files, err := ListErasures(ctx, from)
	if err != nil {
		return false, err
	}
	catalog, err := backup.Scan(ctx, from)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(historiesOf(files, catalog), func(h string) bool { return !s.includes(h) }), nil
}

// ReadErasures returns the deletions in a store's histories. replay may be nil.
//
// Corruption is not an error, but is reported in Unread, which a restore must pass to CheckErasures.
func ReadErasures(ctx context.Context, from backup.Store, scope Scope, replay Replay) (StoredErasures, error) {
	files, err := scope.erasureFiles(ctx, from)
	if err != nil {
		return StoredErasures{}, err
	}

	var sets, own [][]entity.Erasure
	files, damage, err := useErasures(files, func(f Segment) error {
		var file bytes.Buffer
		if err := Read(ctx, from, f, &file); err != nil {
			return err
		}

		set, err := entity.DecodeErasures(file.Bytes())
		sets = append(sets, set)
		if f.History == scope.History {
			own = append(own, set)
		}
		return err
	})
	if err != nil {
		return StoredErasures{}, err
	}

	tails, err := examineTails(ctx, from, files, scope, replay)
	if err != nil {
		return StoredErasures{}, err
	}

	damaged := len(damage)
	stored := StoredErasures{Own: entity.MergeErasures(own...), Unread: withoutRecovered(damage, tails)}
	stored.HidesDamage = len(stored.Unread) < damaged
	for _, t := range tails {
		sets = append(sets, t.users)
		stored.Histories = append(stored.Histories, t.History)
		stored.Until = later(stored.Until, t.Until)
		stored.Unreplayed = stored.Unreplayed || t.unreplayed
		stored.Unread = append(stored.Unread, t.unread...)
	}
	stored.Users = entity.MergeErasures(sets...)
	return stored, nil
}

// CopyErasures gives another store the deletions that ReadErasures would find in this one. If replay is nil, as it must
// be for a store that cannot be decrypted, it copies only the erasure files. unread is as in StoredErasures.
func CopyErasures(ctx context.Context, to, from backup.Store, scope Scope, replay Replay) (unread []error, _ error) {
	files, err := scope.erasureFiles(ctx, from)
	if err != nil {
		return nil, err
	}
	present, err := ListErasures(ctx, to)
	if err != nil {
		return nil, err
	}

	has := names(present)
	_, unread, err = useErasures(files, func(f Segment) error {
		if has[f.Name()] && verify(ctx, to, f, io.Discard) == nil {
			return nil
		}
		return copySegment(ctx, to, from, f, io.Discard)
	})
	if err != nil || replay == nil {
		return unread, err
	}

	// An earlier copy may have replayed the same data already.
	present, err = ListErasures(ctx, to)
	if err != nil {
		return nil, err
	}
	tails, err := examineTails(ctx, from, present, scope, replay)
	if err != nil {
		return nil, err
	}

	unread = withoutRecovered(unread, tails)
	for _, t := range tails {
		unread = append(unread, t.unread...)
		if !t.extends {
			continue
		}
		if err := PutErasures(ctx, to, t.Segment, t.users); err != nil {
			return nil, err
		}
	}
	return unread, nil
}

// VerifyErasures returns the corrupt files among those that a restore would read its deletions from.
func VerifyErasures(ctx context.Context, from backup.Store) ([]*backup.DamagedError, error) {
	files, err := ListErasures(ctx, from)
	if err != nil {
		return nil, err
	}

	var damaged []*backup.DamagedError
	_, _, err = useErasures(files, func(f Segment) error {
		err := verify(ctx, from, f, io.Discard)
		if damage, ok := errors.AsType[*backup.DamagedError](err); ok {
			damaged = append(damaged, damage)
		}
		return err
	})
	return damaged, err
}

// replacedErasures returns the erasure files that can be removed without losing a tombstone: those that two intact
// complete sets replace. Both sets must be older than since, because a running restore may have listed the store.
//
// It reads only the sets that found lacks, and adds them to it.
func (found verdicts) replacedErasures(ctx context.Context, s backup.Store, since time.Time) ([]backup.Entry, error) {
	files, err := ListErasures(ctx, s)
	if err != nil {
		return nil, err
	}

	// There is no need to read a set unless it could replace a file.
	if len(replacedBy(files, since, func(Segment) bool { return true })) == 0 {
		return nil, nil
	}

	return replacedBy(files, since, func(set Segment) bool {
		if damage, read := found[set.Name()]; read {
			return damage == nil
		}

		err := verify(ctx, s, set, io.Discard)
		if damage, damaged := errors.AsType[*backup.DamagedError](err); damaged || err == nil {
			found[set.Name()] = damage
		}
		return err == nil
	}), nil
}

// replacedBy returns the erasure files that are replaced by two complete sets which are intact and older than since.
func replacedBy(files []Segment, since time.Time, isIntact func(Segment) bool) (replaced []backup.Entry) {
	const keptSets = 2

	var sets []Segment
	for _, f := range newestFirst(files) {
		switch {
		case replacements(f, sets) >= keptSets:
			replaced = append(replaced, backup.Entry{Name: f.Name(), Bytes: f.Bytes})
		case f.After == 0 && f.Until.Before(since) && isIntact(f):
			sets = append(sets, f)
		}
	}
	return replaced
}
