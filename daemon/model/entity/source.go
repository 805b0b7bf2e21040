package entity

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/fields"
)

// Source limits. They affect the replicated state, so they must be the same on all members.
const (
	MaxSources = 10_000 // per collection, until the log uses the applied capability

	// A source keeps up to MaxSourceRefusals rejections from its last SourceRefusalLines lines, which covers
	// the responses that a client may have lost.
	MaxSourceRefusals  = 256
	SourceRefusalLines = 32_768
)

// SourceKey returns the key of a collection's source.
func SourceKey(c CollectionID, name string) []byte {
	return append(appendPrefix(nil, tableSource, c), name...)
}

// SourceBounds returns the half-open key range of c's sources.
func SourceBounds(c CollectionID) (lower, upper []byte) {
	return SourceKey(c, ""), after(tableSource, c)
}

// SourceName extracts the name from a source key.
func SourceName(key []byte) string { return string(key[1+4:]) }

// SourcePosition records how much of a source has been loaded. A source that does not exist is at the zero
// position.
type SourcePosition struct {
	Lines uint64 // applied or rejected
	Mark  string // the client's own marker for these lines
}

// Source tracks a stream of lines that a client loads in batches, with exactly-once semantics.
type Source struct {
	Index uint64 // log index of the last advance
	At    int64  // the time of that entry, Unix ms
	SourcePosition
	Refused uint64        // number of rejected lines
	Latest  []LineRefusal // the most recent rejections, in line order
}

// LineRefusal records why a source line was rejected. Line numbers start at 1.
type LineRefusal struct {
	Line   uint64
	Code   string
	Detail string
}

// Advance moves s forward to the given position. refused lists the lines rejected in between, in ascending
// order.
func (s *Source) Advance(to SourcePosition, refused []LineRefusal) {
	s.SourcePosition = to
	s.Refused += uint64(len(refused))
	s.Latest = append(s.Latest, refused...)
	for len(s.Latest) > MaxSourceRefusals || len(s.Latest) > 0 && to.Lines-s.Latest[0].Line >= SourceRefusalLines {
		s.Latest = s.Latest[1:]
	}
}

// The record of a source.
//
//	| 1 u8 | index uvarint | at varint | lines uvarint | mark text | refused uvarint | refusal … |
//	refusal | line uvarint | code text | detail text |
const sourceVersion = 1

// Encode returns the stored representation of s.
func (s *Source) Encode() []byte {
	b := binary.AppendVarint(binary.AppendUvarint([]byte{sourceVersion}, s.Index), s.At)
	b = binary.AppendUvarint(appendText(binary.AppendUvarint(b, s.Lines), s.Mark), s.Refused)
	for _, r := range s.Latest {
		b = appendText(appendText(binary.AppendUvarint(b, r.Line), r.Code), r.Detail)
	}
	return b
}

// DecodeSource decodes the output of Encode. The result does not alias b. Errors are of type *FormatError.
func DecodeSource(b []byte) (Source, error) {
	d := fields.MakeReader(b)
	d.Version(sourceVersion, sourceVersion)
	s := Source{Index: d.Uvarint(), At: d.Varint(), SourcePosition: SourcePosition{Lines: d.Uvarint(), Mark: d.Text()}, Refused: d.Uvarint()}
	for d.Len() > 0 && d.Err() == nil {
		s.Latest = append(s.Latest, LineRefusal{Line: d.Uvarint(), Code: d.Text(), Detail: d.Text()})
	}
	return s, finish(&d, "source")
}

// SourceIndex decodes only the Index from a source record. Errors are of type *FormatError.
func SourceIndex(b []byte) (uint64, error) {
	d := fields.MakeReader(b)
	d.Version(sourceVersion, sourceVersion)
	index := d.Uvarint()
	d.Rest()
	return index, finish(&d, "source")
}
