package command

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Record kinds for sources.
const (
	RecordPart         RecordKind = 20 // the other records of the write are the next lines of a source
	RecordSourceForget RecordKind = 21
)

// CodeSourceMoved rejects a Part or a SourceForget whose expected position differs from the stored one.
const CodeSourceMoved = "source_moved"

// Part is the first record of a write whose other records come from consecutive lines of a source. If the
// source is at From, they are applied and the source advances to To. Otherwise the whole write is denied. In
// the outcome's refusals, record 0 is the first record after the Part.
type Part struct {
	Collection string // stores the position; empty means DefaultCollection, and decoding always sets it
	Source     string
	From, To   entity.SourcePosition
	// Omitted lists the lines that did not become records, in ascending order. A line without a Code was
	// skipped rather than rejected, for example because it was empty.
	Omitted []entity.LineRefusal
}

// SourceForget deletes the position of a source.
type SourceForget struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	Source     string
	Index      uint64 // if not 0, the log entry that must have advanced the source last
}

func (p Part) append(b []byte) []byte {
	b = appendText(appendCollection(append(b, byte(RecordPart)), p.Collection), p.Source)
	b = appendText(binary.AppendUvarint(b, p.From.Lines), p.From.Mark)
	b = appendText(binary.AppendUvarint(b, p.To.Lines), p.To.Mark)
	b = binary.AppendUvarint(b, uint64(len(p.Omitted)))
	for _, o := range p.Omitted {
		b = appendText(appendText(binary.AppendUvarint(b, o.Line), o.Code), o.Detail)
	}
	return b
}

func (f SourceForget) append(b []byte) []byte {
	b = appendText(appendCollection(append(b, byte(RecordSourceForget)), f.Collection), f.Source)
	return binary.AppendUvarint(b, f.Index)
}

// Write returns the write that consists of p and the records of its lines.
func (p Part) Write(lines *Builder) []byte {
	var w Builder
	w.Add(p)
	if lines.count > 0 {
		w.b, w.count = append(w.b, lines.b[writeHeader:]...), 1+lines.count
	}
	return w.Bytes()
}

// Refusals merges the rejected lines in p.Omitted with the rejected records, and returns them in line order.
func (p Part) Refusals(records []Refusal) (all []entity.LineRefusal) {
	omitted := p.Omitted
	line := p.From.Lines + 1 // offset from record index to line number; grows with each omitted line
	for len(records) > 0 || len(omitted) > 0 {
		if len(omitted) > 0 && (len(records) == 0 || omitted[0].Line <= line+uint64(records[0].Record)) {
			if omitted[0].Code != "" {
				all = append(all, omitted[0])
			}
			omitted, line = omitted[1:], line+1
			continue
		}
		r := records[0]
		all = append(all, entity.LineRefusal{Line: line + uint64(r.Record), Code: r.Code, Detail: r.Detail})
		records = records[1:]
	}
	return all
}

// IsPart reports whether the next record is a Part.
func (r Records) IsPart() bool { return r.Next() && r.kind == RecordPart }

// Part returns the current record.
func (r *Records) Part() Part {
	r.unread = false
	return r.d.part()
}

// SourceForget returns the current record.
func (r *Records) SourceForget() SourceForget {
	r.unread = false
	return r.d.sourceForget()
}

func (d *decoder) part() Part {
	p := Part{Collection: d.collection(), Source: d.Alias()}
	p.From = entity.SourcePosition{Lines: d.Uvarint(), Mark: d.Alias()}
	p.To = entity.SourcePosition{Lines: d.Uvarint(), Mark: d.Alias()}
	for n := d.Count(1); n > 0 && d.Err() == nil; n-- {
		p.Omitted = append(p.Omitted, entity.LineRefusal{Line: d.Uvarint(), Code: d.Alias(), Detail: d.Alias()})
	}
	return p
}

func (d *decoder) sourceForget() SourceForget {
	return SourceForget{Collection: d.collection(), Source: d.Alias(), Index: d.Uvarint()}
}
