package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
)

// reseedName names the file that exists while a reseed is pending, or if the replica must never be opened again.
const reseedName = "reseed"

// Reseed is a durable decision about the data of a group: to replace it by an artifact, or never to open it again.
type Reseed struct {
	Reason string // one word; at most 64 bytes
	Since  int64  // Unix ms
	Term   uint64 // of the replica when this was decided
	// Obsolete is the generation to be replaced. The reseed is pending while this generation is current.
	Obsolete Generation
	// Keep says to set the obsolete data aside for the operator, rather than to remove it.
	Keep bool
	// Last is the last log entry that the replica had made durable; zero: not known; the greatest one: the log must
	// not be used.
	Last ident.EntryID
	// Detail is what was found, for people; at most 1 KiB.
	Detail string
}

const (
	maxReasonBytes = 64
	maxDetailBytes = 1 << 10
	reseedFixed    = 8 + 8 + 8 + 8 + 1 + 1
	reseedLast     = 8 + 8
	reseedBytes    = durable.EnvelopeBytes + reseedFixed + maxReasonBytes + reseedLast + maxDetailBytes
)

// reseedFormat returns the envelope. Version 2 is written; version 1 ended with the reason.
func reseedFormat(version uint16) durable.Format {
	return durable.Format{Magic: "tidalRSD", Version: version}
}

// encode returns the content of the file: durable.Format around
//
//	0       8      16    24      32     33             34
//	+-------+------+-----+-------+------+--------------+--------+-----------+------------+--------+
//	| since | term | log | state | keep | reason bytes | reason | last term | last index | detail |
//	| i64   | u64  | u64 | u64   | u8   | u8           |        | u64       | u64        |        |
//	+-------+------+-----+-------+------+--------------+--------+-----------+------------+--------+
//
// Little-endian. Log and state are the obsolete generation.
func (r Reseed) encode() []byte {
	b := binary.LittleEndian.AppendUint64(nil, uint64(r.Since))
	b = binary.LittleEndian.AppendUint64(b, r.Term)
	b = binary.LittleEndian.AppendUint64(b, r.Obsolete.Log)
	b = binary.LittleEndian.AppendUint64(b, r.Obsolete.State)
	keep := byte(0)
	if r.Keep {
		keep = 1
	}
	b = append(append(b, keep, byte(len(r.Reason))), r.Reason...)
	b = binary.LittleEndian.AppendUint64(b, r.Last.Term)
	b = binary.LittleEndian.AppendUint64(b, r.Last.Index)
	return reseedFormat(2).Encode(append(b, r.Detail...))
}

func decodeReseed(name string, content []byte) (Reseed, error) {
	b, err := reseedFormat(2).Decode(name, content)
	if old, ok := errors.AsType[*durable.VersionError](err); ok && old.Have == 1 {
		if b, err = reseedFormat(1).Decode(name, content); err == nil {
			b = append(b[:len(b):len(b)], make([]byte, reseedLast)...)
		}
	}
	if err != nil {
		return Reseed{}, err
	}
	d := fields.MakeReader(b)
	r := Reseed{
		Since:    int64(d.U64()),
		Term:     d.U64(),
		Obsolete: Generation{Log: d.U64(), State: d.U64()},
		Keep:     d.Bool(),
		Reason:   string(d.Take(int(d.U8()))),
		Last:     ident.EntryID{Term: d.U64(), Index: d.U64()},
		Detail:   string(d.Rest()),
	}
	if err := d.End(); err != nil {
		return Reseed{}, &durable.CorruptError{File: name, Detail: err.Error()}
	}
	return r, nil
}

// Reseed returns the pending reseed, if there is one.
func (g *Group) Reseed() (r Reseed, pending bool, err error) {
	path := g.path(reseedName)
	b, err := durable.ReadFile(g.d.opts.FS, path, reseedBytes)
	if errors.Is(err, os.ErrNotExist) {
		return Reseed{}, false, nil
	}
	if err == nil {
		r, err = decodeReseed(path, b)
	}
	return r, err == nil, err
}

// SetReseed stores r durably, in place of an earlier reseed. It cuts a detail that is too long.
func (g *Group) SetReseed(r Reseed) error {
	if r.Reason == "" || len(r.Reason) > maxReasonBytes {
		return fmt.Errorf("store the reseed of group %s: a reason of %d bytes, expected 1 to %d", g.id, len(r.Reason), maxReasonBytes)
	}
	r.Detail = strings.ToValidUTF8(r.Detail[:min(len(r.Detail), maxDetailBytes)], "")
	if err := durable.WriteFile(g.d.opts.FS, g.path(reseedName), r.encode()); err != nil {
		return fmt.Errorf("store the reseed of group %s: %w", g.id, err)
	}
	return nil
}

// ClearReseed removes the pending reseed, if there is one.
func (g *Group) ClearReseed() error {
	fs := g.d.opts.FS
	err := fs.Remove(g.path(reseedName))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = durable.SyncDir(fs, g.dir)
	}
	if err != nil {
		return fmt.Errorf("clear the reseed of group %s: %w", g.id, err)
	}
	return nil
}
