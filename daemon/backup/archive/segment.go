// Package archive stores a cluster's log in a backup store and plans point-in-time recovery from it.
//
//	log/HISTORY/AFTER-LAST-UNTIL-BLAKE3  one segment: the entries after index AFTER, up to LAST
//
// The name contains everything needed to plan a restore, so a single listing is enough and segments need no
// metadata files. A full backup and the segments that follow it form a Range, which can be restored to any
// point in time.
package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// directory is where a store keeps its segments.
const directory = "log"

// Segment is a file with the committed log entries in (After, Last], which may be none.
type Segment struct {
	History     string // see api.Snapshot
	After, Last uint64
	// Until is a cluster timestamp, in whole milliseconds. Every write acknowledged before it has an index of
	// at most Last.
	Until time.Time
	Sum   string // BLAKE3, in 64 hex digits
	Bytes int64

	ofErasures bool // the file has the tombstones that those entries left; see PutErasures
}

// Name returns the name of the segment in a store. The numbers are padded, so that names sort like indexes.
func (s Segment) Name() string {
	dir := directory
	if s.ofErasures {
		dir = ErasuresDirectory
	}
	return fmt.Sprintf("%s/%s/%020d-%020d-%013d-%s", dir, s.History, s.After, s.Last, s.Until.UnixMilli(), s.Sum)
}

func (s Segment) file() api.SnapshotFile {
	return api.SnapshotFile{Name: s.Name(), Bytes: s.Bytes, Sum: s.Sum}
}

var segmentName = regexp.MustCompile(`^(?:log|erasures)/([0-9a-f]{8,64})/([0-9]{20})-([0-9]{20})-([0-9]{13})-([0-9a-f]{64})$`)

// parseName parses a segment name, leaving the size unset. It returns false for other programs' files.
func parseName(name string) (Segment, bool) {
	m := segmentName.FindStringSubmatch(name)
	if m == nil {
		return Segment{}, false
	}
	after, errAfter := strconv.ParseUint(m[2], 10, 64)
	last, errLast := strconv.ParseUint(m[3], 10, 64)
	until, errUntil := strconv.ParseInt(m[4], 10, 64)
	s := Segment{History: m[1], After: after, Last: last, Until: time.UnixMilli(until).UTC(), Sum: m[5]}
	s.ofErasures = strings.HasPrefix(name, ErasuresDirectory)
	return s, errors.Join(errAfter, errLast, errUntil) == nil && after <= last
}

// List returns the segments of a store, ordered by history, After, Last and Until.
func List(ctx context.Context, from backup.Store) ([]Segment, error) {
	// A listing is not atomic: it may miss both a merged segment and those that it has replaced. So a gap counts only if
	// the next listing has it too.
	var before []gap
	for attempt := 1; ; attempt++ {
		all, err := list(ctx, from, directory)
		now := gaps(all)
		if err != nil || attempt == mergeAttempts || !slices.ContainsFunc(now, func(g gap) bool { return !slices.Contains(before, g) }) {
			return all, err
		}
		before = now
	}
}

// gaps returns the gaps between segments, which are in the order of List.
func gaps(segments []Segment) (all []gap) {
	var reached Segment
	for _, s := range segments {
		if s.History == reached.History && s.After > reached.Last {
			all = append(all, gap{s.History, reached.Last, s.After})
		}
		if s.History != reached.History || s.Last > reached.Last {
			reached = s
		}
	}
	return all
}

func list(ctx context.Context, from backup.Store, dir string) ([]Segment, error) {
	files, err := from.List(ctx, dir+"/")
	if err != nil {
		return nil, fmt.Errorf("list the %s in the backup store: %w", dir, err)
	}
	var all []Segment
	for _, e := range files {
		if s, ok := parseName(e.Name); ok {
			s.Bytes = e.Bytes
			all = append(all, s)
		}
	}
	slices.SortFunc(all, compare)
	return all, nil
}

func compare(a, b Segment) int {
	return cmp.Or(strings.Compare(a.History, b.History), cmp.Compare(a.After, b.After), cmp.Compare(a.Last, b.Last), a.Until.Compare(b.Until), strings.Compare(a.Sum, b.Sum))
}

// Put stores a segment durably. If r does not match the segment's size and checksum, it returns a
// *backup.DamagedError and leaves the store unchanged.
func Put(ctx context.Context, to backup.Store, s Segment, r io.Reader) error {
	name := s.Name()
	if _, ok := parseName(name); !ok || s.Bytes <= 0 {
		return fmt.Errorf("invalid segment %q of %d bytes", name, s.Bytes)
	}
	if err := to.Put(ctx, name, backup.Verified(r, s.file()), s.Bytes); err != nil {
		return fmt.Errorf("store %s: %w", name, err)
	}
	return to.Sync(ctx, []string{name})
}

// Read copies a segment to w. It returns a *backup.DamagedError if the segment is missing or corrupt, in
// which case the output must be discarded. If w is io.Discard, an encrypted store needs no identity.
func Read(ctx context.Context, from backup.Store, s Segment, w io.Writer) (err error) {
	if w == io.Discard && s.Bytes > 0 {
		return backup.ReadFile(ctx, from, s.Name(), s.file(), w)
	}
	r, err := from.Open(ctx, s.Name())
	if errors.Is(err, fs.ErrNotExist) {
		return &backup.DamagedError{Name: s.Name(), Detail: "it is missing"}
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	if s.Bytes == 0 { // Every segment has a header, and there would be no last byte at which to compare the sum.
		return &backup.DamagedError{Name: s.Name(), Detail: "it is empty"}
	}
	_, err = io.Copy(w, backup.Verified(r, s.file()))
	return err
}

// verify is Read for a caller that wants only the progress, and so needs no identity for an encrypted store.
func verify(ctx context.Context, from backup.Store, s Segment, meter io.Writer) error {
	if e, ok := from.(backup.Encrypting); ok {
		if checked, err := e.Check(ctx, s.Name(), s.file()); checked || err != nil {
			_, _ = meter.Write(nil) // This only reports the progress.
			return err
		}
	}
	return Read(ctx, from, s, meter)
}
