package command

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/entity"
)

// The records of sources.
const (
	RecordPart         RecordKind = 20 // the other records of the write are the next lines of a source
	RecordSourceForget RecordKind = 21
)

// CodeSourceMoved refuses a Part or a SourceForget that expects another position than the stored one.
const CodeSourceMoved = "source_moved"

// Part is the first record of a write whose other records come from consecutive lines of a source. If the source is at From, they
// are applied and the source advances to To. Otherwise the whole write is denied. The refusals of its outcome count the
// records after the Part, from 0.
type Part struct {
	Collection string // that stores the position; empty is DefaultCollection; decoding always gives a name
	Source     string
	From, To   entity.SourcePosition
	// Omitted has the lines that did not become records, ascending. A line without a Code was not refused: it is empty, for example.
	Omitted []entity.LineRefusal
}

// SourceForget deletes the position of a source.
type SourceForget struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	Source     string
	Index      uint64 // the record is refused if another entry advanced the source last; 0: no condition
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

// Refusals returns all refused lines of p in their order, given the refusals of its records.
func (p Part) Refusals(records []Refusal) (all []entity.LineRefusal) {
	omitted := p.Omitted
	line := p.From.Lines + 1 // of record 0, if the omitted lines that were passed came before it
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
