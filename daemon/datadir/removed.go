package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
)

const (
	// removedName names the file that exists once the member was removed from its cluster.
	removedName = "removed"
	// rosterName names the cache of the last roster that was applied here.
	rosterName = "roster"

	removedFixed   = 8 + 8 + 8 + 1
	removedBytes   = durable.EnvelopeBytes + removedFixed
	maxRosterBytes = durable.EnvelopeBytes + 16<<20
)

// Removed says that this member was removed from its cluster. A removed member needs an empty directory to join
// again, unless it expired.
type Removed struct {
	ID            ident.MemberID // the id that it had
	At            int64          // when it received the notice; Unix ms
	RosterVersion uint64         // of the member that sent the notice
	Expired       bool           // it was removed before any contact, and may join again
}

func removedFormat() durable.Format { return durable.Format{Magic: "tidalRMV", Version: 1} }

func rosterFormat() durable.Format { return durable.Format{Magic: "tidalRST", Version: 1} }

// encode returns the content of the file: durable.Format around
//
//	0    8    16               24        25
//	+----+----+----------------+---------+
//	| id | at | roster version | expired |
//	| u64| i64| u64            | u8      |
//	+----+----+----------------+---------+
//
// Little-endian.
func (r Removed) encode() []byte {
	b := binary.LittleEndian.AppendUint64(nil, uint64(r.ID))
	b = binary.LittleEndian.AppendUint64(b, uint64(r.At))
	b = binary.LittleEndian.AppendUint64(b, r.RosterVersion)
	expired := byte(0)
	if r.Expired {
		expired = 1
	}
	return removedFormat().Encode(append(b, expired))
}

func decodeRemoved(name string, content []byte) (Removed, error) {
	b, err := removedFormat().Decode(name, content)
	if err != nil {
		return Removed{}, err
	}
	d := fields.MakeReader(b)
	r := Removed{ID: ident.MemberID(d.U64()), At: int64(d.U64()), RosterVersion: d.U64(), Expired: d.Bool()}
	if err := d.End(); err != nil {
		return Removed{}, &durable.CorruptError{File: name, Detail: err.Error()}
	}
	return r, nil
}

// Removed returns the stored removal; ok is false if this member was not removed.
func (d *Dir) Removed() (r Removed, ok bool, err error) {
	content, ok, err := maybeRead(d.path, removedName, removedBytes)
	if err != nil || !ok {
		return Removed{}, false, err
	}
	r, err = decodeRemoved(removedName, content)
	return r, err == nil, err
}

// SetRemoved stores durably that this member was removed. After an error the caller may try again.
func (d *Dir) SetRemoved(r Removed) error { return d.replace(removedName, r.encode()) }

// StartOver prepares a member that expired to be admitted under another id. The member keeps its incarnation and its
// cluster, and has no group until the next admission, which deletes the old data. No other member has ever received
// anything from this one, so nothing is lost. The groups must be closed.
func (d *Dir) StartOver() error {
	if r, ok, err := d.Removed(); err != nil || !ok || !r.Expired {
		return errors.Join(errors.New("start over: this member did not expire"), err)
	}
	err := d.changeMember(func(m *Member) (bool, error) {
		m.Groups = nil
		return true, nil
	})
	if err != nil {
		return fmt.Errorf("start over: %w", err)
	}
	// Remove the file last: if the process crashes before that, the next start repeats all of this.
	if err := errors.Join(d.opts.FS.Remove(d.path.of(removedName)), durable.SyncDir(d.opts.FS, d.opts.Path)); err != nil {
		return fmt.Errorf("start over: %w", err)
	}
	return nil
}

// RosterCache returns the roster record that was stored last, or nil if there is none or it cannot be read. It is
// only a hint.
func (d *Dir) RosterCache() []byte {
	content, ok, err := maybeRead(d.path, rosterName, maxRosterBytes)
	if err != nil || !ok {
		return nil
	}
	record, err := rosterFormat().Decode(rosterName, content)
	if err != nil {
		return nil
	}
	return record
}

// CacheRoster stores the record of a roster. After an error the caller may try again.
func (d *Dir) CacheRoster(record []byte) error {
	return d.replace(rosterName, rosterFormat().Encode(record))
}

// WasRemoved reports whether the member whose data directory is at path has learned of its removal.
func WasRemoved(fs vfs.FS, path string) bool {
	_, err := fs.Stat(fs.PathJoin(path, removedName))
	return err == nil
}
