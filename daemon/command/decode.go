package command

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Entry is a completely validated payload. Its fields alias the payload.
type Entry struct {
	Kind   Kind
	Stamp  ident.Stamp // of KindWrites
	Writes Writes      // of KindWrites
	// Index, of KindWrites, is the largest Most of the Index records in it; 0: there is none.
	Index  uint64
	Sweep  uint64 // likewise, of the Sweep records
	Roster []byte // of KindRoster: for membership.DecodeRoster
	// Features, of KindFeature, are the capabilities that the log uses from this entry on.
	Features ident.Capabilities
	// Trusted, of KindCheck, is the member whose digest is the reference, whatever the majority has; 0: none.
	Trusted ident.MemberID
	// Placement, of KindPlacement, is for shard.Decode.
	Placement []byte
	Salvaged  Salvaged // of KindSalvage
	// Reserved, of KindReserve, is the number of reserved indexes, beginning with the entry's own.
	Reserved uint64
	Erase    *Erase // of KindErase
}

// Writes iterates over the writes of an entry. It is a value: a copy iterates independently.
type Writes struct {
	left int
	d    decoder
}

// Records iterates over the records of a write. It is a value: a copy iterates independently.
type Records struct {
	left   int
	kind   RecordKind
	unread bool   // the current record was not read from d yet
	write  []byte // the write's key, 32 bytes; nil: none
	key    []byte // the key of the current record
	others []byte // the section of the write with its other keys; nil: none
	d      decoder
}

// Decode validates all of payload and returns its content. An empty payload is KindEmpty. Errors:
// *UnknownKindError, *MalformedError.
func Decode(payload []byte) (Entry, error) {
	if len(payload) == 0 {
		return Entry{Kind: KindEmpty}, nil
	}
	e := Entry{Kind: Kind(payload[0])}
	d := decoder{Reader: fields.MakeReader(payload[1:])}
	version := d.U8()
	switch {
	case d.Err() != nil:
	case e.Kind == KindWrites && version == writesVersion:
		e.Stamp = ident.Stamp(d.U64())
		e.Writes = Writes{left: d.Count(1), d: d}
		d.checkWrites(e.Writes.left)
		e.Index, e.Sweep = d.index, d.sweep
	case e.Kind == KindRoster && version == rosterVersion:
		e.Roster = d.Rest()
	case e.Kind == KindFeature && version == featureVersion:
		e.Features = ident.Capabilities(d.U64())
	case e.Kind == KindCheck && version == checkVersion:
		e.Trusted = ident.MemberID(d.U64())
	case e.Kind == KindPlacement && version == placementVersion:
		e.Placement = d.Rest()
	case e.Kind == KindSalvage && version == salvageVersion:
		e.Salvaged = Salvaged{Name: d.Text(), Record: d.Rest()}
	case e.Kind == KindReserve && version == reserveVersion:
		e.Reserved = d.U64()
	case e.Kind == KindErase && version == eraseVersion:
		e.Erase = d.erase()
	case e.Kind == KindWrites, e.Kind == KindRoster, e.Kind == KindFeature, e.Kind == KindCheck, e.Kind == KindPlacement,
		e.Kind == KindSalvage, e.Kind == KindReserve, e.Kind == KindErase:
		d.Fail(&UnknownKindError{What: e.Kind.String() + " version", Number: uint64(version)})
	case e.Kind == KindEmpty, e.Kind == KindGenesis:
		d.Failf("it never travels")
	default:
		d.Fail(&UnknownKindError{What: "entry kind", Number: uint64(e.Kind)})
	}
	if err := d.finish(e.Kind); err != nil {
		return Entry{}, err
	}
	return e, nil
}

// StampOf returns the stamp of a payload without validating the rest; false if it has none.
func StampOf(payload []byte) (ident.Stamp, bool) {
	if len(payload) < writesHeader || Kind(payload[0]) != KindWrites || payload[1] != writesVersion {
		return 0, false
	}
	return ident.Stamp(binary.LittleEndian.Uint64(payload[2:])), true
}

// OfClients reports whether an entry with this payload has writes of clients. Index records, sweeps and centres are not: members
// append them for what clients wrote before. The payload need not be valid.
func OfClients(payload []byte) bool {
	if _, ok := StampOf(payload); !ok {
		return false
	}
	d := decoder{Reader: fields.MakeReader(payload[writesHeader:])}
	for n := d.Count(1); n > 0; n-- {
		if r := MakeRecords(d.Bytes()); !r.Next() || r.Kind() != RecordIndex && r.Kind() != RecordCentres && r.Kind() != RecordSweep {
			return true
		}
	}
	return false
}

// CheckWrite returns the same error as DecodeWrite, without decoding. A write that passes can be combined with
// others in an entry and applied.
func CheckWrite(b []byte) error {
	d := decoder{Reader: fields.MakeReader(b)}
	d.checkWrite()
	return d.finish(KindWrites)
}

// DecodeWrite decodes what EncodeWrite wrote. The records alias b. Errors: *UnknownKindError, *MalformedError.
func DecodeWrite(b []byte) (Write, error) {
	if err := CheckWrite(b); err != nil {
		return Write{}, err
	}
	recs := MakeRecords(b)
	w := Write{Records: make([]Record, 0, recs.Len()), OtherKeys: recs.AllOtherKeys()}
	if k, ok := recs.WriteKey(); ok {
		w.Key = &k
	}
	for recs.Next() {
		r := recs.Record()
		if k, ok := recs.Key(); ok {
			r = Keyed{k, r}
		}
		w.Records = append(w.Records, r)
	}
	return w, nil
}

// Len returns how many writes are left.
func (w *Writes) Len() int { return w.left }

// Next returns the records of the next write, or false after the last.
func (w *Writes) Next() (Records, bool) {
	if w.left == 0 {
		return Records{}, false
	}
	w.left--
	return MakeRecords(w.d.Bytes()), true
}

// MakeRecords returns an iterator over the records of a validated write.
func MakeRecords(write []byte) Records {
	d := decoder{Reader: fields.MakeReader(write)}
	r := Records{}
	flags := d.Uvarint()
	if flags&writeKeyed != 0 {
		r.write = d.Take(keyBytes)
	}
	if flags&writeOtherKeys != 0 {
		start := len(write) - d.Len()
		d.otherKeys()
		r.others = write[start : len(write)-d.Len()]
	}
	r.left = d.Count(1)
	r.d = d
	return r
}

// Len returns how many records are left.
func (r *Records) Len() int { return r.left }

// WriteKey returns the idempotency key of the whole write, if it has one.
func (r *Records) WriteKey() (Key, bool) { return keyOf(r.write) }

// Next moves to the next record; false after the last. The record may then be read once, by Record or by the
// method for its Kind, or skipped.
func (r *Records) Next() bool {
	if r.unread {
		r.d.skip(r.kind)
	}
	if r.unread = r.left > 0; !r.unread {
		return false
	}
	r.left--
	kind := r.d.U8()
	r.kind, r.key = RecordKind(kind&^recordKeyed), nil
	if kind&recordKeyed != 0 {
		r.key = r.d.Take(keyBytes)
	}
	return true
}

// Kind returns the kind of the current record. It is RecordItem for every Item, whatever its encoding.
func (r *Records) Kind() RecordKind {
	if r.kind == RecordAgedItem {
		return RecordItem
	}
	return r.kind
}

// Key returns the idempotency key of the current record, if it has its own.
func (r *Records) Key() (Key, bool) { return keyOf(r.key) }

func keyOf(b []byte) (k Key, ok bool) {
	if b == nil {
		return Key{}, false
	}
	return Key{Hash: [16]byte(b[:16]), Body: [16]byte(b[16:])}, true
}

// Signal returns the current record. Its strings alias the payload, so a caller that keeps them longer than the
// entry must clone them. The same holds for the other kinds of records.
func (r *Records) Signal() Signal {
	r.unread = false
	return r.d.signal()
}

// Item returns the current record.
func (r *Records) Item() Item {
	r.unread = false
	return r.d.item(r.kind)
}

// Embedding returns the current record.
func (r *Records) Embedding() Embedding {
	r.unread = false
	return r.d.embedding()
}

// HardNeg returns the current record.
func (r *Records) HardNeg() HardNeg {
	r.unread = false
	return r.d.hardNeg(r.kind)
}

// Delete returns the current record.
func (r *Records) Delete() Delete {
	r.unread = false
	return r.d.delete(r.kind)
}

// DeleteUser returns the current record.
func (r *Records) DeleteUser() DeleteUser {
	r.unread = false
	return r.d.deleteUser(r.kind)
}

// Collection returns the current record.
func (r *Records) Collection() Collection {
	r.unread = false
	c := r.d.schema()
	c.Sharded = r.kind == RecordSharded
	return c
}

// Totals returns the current record.
func (r *Records) Totals() Totals {
	r.unread = false
	return r.d.totals(r.kind)
}

// Record returns the current record, of any kind.
func (r *Records) Record() Record {
	r.unread = false
	switch r.kind {
	case RecordSignal:
		return r.d.signal()
	case RecordItem, RecordAgedItem:
		return r.d.item(r.kind)
	case RecordEmbedding:
		return r.d.embedding()
	case RecordHardNeg, RecordTimedHardNeg, RecordDatedHardNeg:
		return r.d.hardNeg(r.kind)
	case RecordDelete, RecordWithdraw:
		return r.d.delete(r.kind)
	case RecordOutbox:
		return r.d.outbox()
	case RecordOutboxForget:
		return r.d.outboxForget()
	case RecordIndex:
		return r.d.readIndex()
	case RecordCentres:
		return r.d.centres()
	case RecordPart:
		return r.d.part()
	case RecordSourceForget:
		return r.d.sourceForget()
	case RecordDeleteCollection:
		return r.DeleteCollection()
	case RecordSweep:
		return r.d.readSweep()
	case RecordAmend:
		return r.d.amend()
	case RecordApplied:
		return r.d.applied()
	case RecordDeleteUser, RecordTimedDeleteUser, RecordDatedDeleteUser:
		return r.d.deleteUser(r.kind)
	case RecordBuryUser:
		return r.d.buryUser()
	case RecordPurgeHistory:
		return r.d.purgeHistory()
	case RecordEvent:
		return r.d.event()
	case RecordEventTrim:
		return r.d.eventTrim()
	case RecordEventForget:
		return r.d.eventForget()
	case RecordTotals, RecordExactTotals:
		return r.d.totals(r.kind)
	case RecordInteraction, RecordTimedInteraction:
		return r.d.interaction(r.kind)
	default:
		return r.Collection()
	}
}

// Subject returns the item that the current record changes, and its collection: without an item, the record changes several
// items of the collection; without a collection, none. The record was not read yet.
func (r Records) Subject() (collection, item string) {
	switch r.kind {
	case RecordSignal:
		s := r.Signal()
		return s.Collection, s.Item
	case RecordItem, RecordAgedItem:
		i := r.Item()
		return i.Collection, i.ID
	case RecordEmbedding:
		e := r.Embedding()
		return e.Collection, e.Item
	case RecordHardNeg, RecordTimedHardNeg, RecordDatedHardNeg:
		h := r.HardNeg()
		return h.Collection, h.Item
	case RecordDelete, RecordWithdraw:
		d := r.Delete()
		return d.Collection, d.ID
	case RecordTotals, RecordExactTotals:
		t := r.Totals()
		return t.Collection, t.Item
	case RecordInteraction, RecordTimedInteraction:
		i := r.Interaction()
		return i.Collection, i.Item
	case RecordDeleteUser, RecordTimedDeleteUser, RecordDatedDeleteUser:
		return r.DeleteUser().Collection, ""
	case RecordBuryUser:
		return r.BuryUser().Collection, ""
	case RecordPurgeHistory:
		return r.PurgeHistory().Collection, ""
	case RecordDeleteCollection:
		return r.DeleteCollection().Name, ""
	}
	return "", ""
}

// Changes returns how many changes the records that are left may make: one each, and a delivery of an outbox as many
// as its operations. Change feeds number the changes of an entry in this order.
func (r Records) Changes() (n uint64) {
	for r.Next() {
		n += r.CurrentChanges()
	}
	return n
}

// CurrentChanges is Changes of the current record alone, which was not read yet.
func (r Records) CurrentChanges() uint64 {
	if r.kind != RecordOutbox {
		return 1
	}
	return OpChanges(r.Outbox().Ops)
}

// OpChanges is Changes of the operations of an outbox.
func OpChanges(ops []Op) (n uint64) {
	for _, op := range ops {
		n += MakeRecords(op.Write).Changes()
	}
	return n
}

// Facts holds what package data needs to know about a write besides its size.
type Facts struct {
	Latest int64 // the latest time given in a signal, Unix ms; 0: no signal has one
	Record int   // the index of that record
	Keyed  bool  // the write, or a record of it, has an idempotency key
	// Needs are the features that the log must use already, because the write has records that need them.
	Needs ident.Capabilities
}

// Inspect returns the Facts of a validated write.
func Inspect(write []byte) Facts {
	r := MakeRecords(write)
	f := Facts{Keyed: r.write != nil}
	if r.others != nil {
		f.Needs = ident.CapSecrets
	}
	for n := 0; r.Next(); n++ {
		f.Keyed = f.Keyed || r.key != nil
		switch r.kind {
		case RecordInteraction:
			f.Needs |= ident.CapCopies
		case RecordTimedInteraction:
			f.Needs |= ident.CapCopies | ident.CapFinding
		case RecordCentres:
			f.Needs |= ident.CapFinding
		case RecordPart, RecordSourceForget:
			f.Needs |= ident.CapManage
		case RecordApplied, RecordTimedHardNeg, RecordTimedDeleteUser:
			f.Needs |= ident.CapApplied
		case RecordBuryUser, RecordPurgeHistory:
			f.Needs |= ident.CapPurge
		case RecordDatedDeleteUser, RecordDatedHardNeg:
			f.Needs |= ident.CapDated
		case RecordWithdraw, RecordAgedItem:
			f.Needs |= ident.CapSync
		case RecordDeleteUser:
			f.Needs |= ident.CapSearch
		case RecordDeleteCollection, RecordSweep, RecordExactTotals:
			f.Needs |= ident.CapManage
		case RecordAmend:
			f.Needs |= ident.CapManage | ident.CapSearch | ident.CapFinding
			f.Needs |= settingsNeed(r.Amend().Collection.Schema)
		case RecordCollection, RecordSharded:
			c := r.Collection()
			if !c.Sharded && c.Schema.NeedsSearch() {
				f.Needs |= ident.CapSearch
			}
			if c.Schema.Extras() != nil {
				f.Needs |= ident.CapFinding
			}
			f.Needs |= settingsNeed(c.Schema)
		}
		if r.kind != RecordSignal {
			continue
		}
		if s := r.Signal(); s.At != 0 && (f.Latest == 0 || s.At > f.Latest) {
			f.Latest, f.Record = s.At, n
		}
	}
	return f
}

// settingsNeed returns the capabilities after finding that optional settings need.
func settingsNeed(s entity.Schema) (needs ident.Capabilities) {
	if s.NeedsCatalog() {
		needs |= ident.CapCatalog
	}
	if s.Retention != 0 {
		needs |= ident.CapLasting
	}
	if s.NeedsTitles() {
		needs |= ident.CapTitles
	}
	if s.NamesEarlyAnalysis {
		needs |= ident.CapAnalyses
	}
	if s.NeedsProse() {
		needs |= ident.CapProse
	}
	if s.NeedsSync() {
		needs |= ident.CapSync
	}
	return needs
}

// decoder reads writes and their records.
type decoder struct {
	fields.Reader
	// only reports which kinds of records are allowed; nil: all.
	only func(RecordKind) bool
	// index is the largest Most of the Index records that skip has read.
	index uint64
	sweep uint64 // likewise, of the Sweep records
}

func (d *decoder) checkWrites(n int) {
	for i := 0; i < n && d.Err() == nil; i++ {
		w := decoder{Reader: fields.MakeReader(d.Bytes())}
		if d.Err() != nil {
			return
		}
		if err := w.checkInner(); err != nil {
			d.Failf("write %d: %w", i, err)
		}
		d.index, d.sweep = max(d.index, w.index), max(d.sweep, w.sweep)
	}
}

// checkInner validates a write that is a field of an entry or of a record, and is all that d has.
func (d *decoder) checkInner() error {
	if d.checkWrite(); d.Len() > 0 {
		d.Failf("%d bytes follow the last record", d.Len())
	}
	return d.Err()
}

func (d *decoder) checkWrite() {
	flags := d.Uvarint()
	if flags&^(writeKeyed|writeOtherKeys) != 0 {
		d.Fail(&UnknownKindError{What: "write flags", Number: flags})
		return
	}
	if flags&writeKeyed != 0 {
		d.Take(keyBytes)
	}
	if flags&writeOtherKeys != 0 {
		d.checkOtherKeys()
	}

	n := d.Count(1)
	for i := 0; i < n && d.Err() == nil; i++ {
		kind := d.U8()
		if kind&recordKeyed != 0 {
			d.Take(keyBytes)
		}
		if d.Err() == nil {
			d.skip(RecordKind(kind &^ recordKeyed))
		}
	}
}

// skip reads a record of the given kind and validates its format.
func (d *decoder) skip(kind RecordKind) {
	if d.only != nil && !d.only(kind) {
		d.Failf("a record %s where none may be", kind)
		return
	}
	switch kind {
	case RecordSignal:
		d.signal()
	case RecordItem, RecordAgedItem:
		d.item(kind)
	case RecordEmbedding:
		d.embedding()
	case RecordHardNeg, RecordTimedHardNeg, RecordDatedHardNeg:
		d.hardNeg(kind)
	case RecordDelete, RecordWithdraw:
		d.delete(kind)
	case RecordCollection, RecordSharded:
		d.schema()
	case RecordOutbox:
		d.checkOutbox()
	case RecordOutboxForget:
		d.outboxForget()
	case RecordIndex:
		d.index = max(d.index, d.readIndex().Most)
	case RecordCentres:
		d.centres()
	case RecordPart:
		d.part()
	case RecordSourceForget:
		d.sourceForget()
	case RecordDeleteCollection:
		d.collection()
	case RecordSweep:
		d.sweep = max(d.sweep, d.readSweep().Most)
	case RecordAmend:
		d.amend()
	case RecordDeleteUser, RecordTimedDeleteUser, RecordDatedDeleteUser:
		d.deleteUser(kind)
	case RecordBuryUser:
		d.buryUser()
	case RecordPurgeHistory:
		d.purgeHistory()
	case RecordApplied:
		d.applied()
	case RecordEvent:
		d.event()
	case RecordEventTrim:
		d.eventTrim()
	case RecordEventForget:
		d.eventForget()
	case RecordTotals, RecordExactTotals:
		d.totals(kind)
	case RecordInteraction, RecordTimedInteraction:
		d.interaction(kind)
	default:
		d.Fail(&UnknownKindError{What: "record kind", Number: uint64(kind)})
	}
}

func (d *decoder) signal() Signal {
	return Signal{
		Collection: d.collection(),
		Item:       d.Alias(),
		Type:       d.Alias(),
		User:       d.Alias(),
		Milli:      d.Uvarint(),
		At:         d.Varint(),
	}
}

func (d *decoder) item(kind RecordKind) Item {
	var created int64
	if kind == RecordAgedItem {
		created = d.Varint()
		if created >= 0 {
			d.Failf("the age %d of a copied item is not negative", created)
		}
	}
	return Item{Collection: d.collection(), ID: d.Alias(), Attrs: d.Bytes(), Created: created}
}

func (d *decoder) embedding() Embedding {
	return Embedding{Collection: d.collection(), Item: d.Alias(), Vector: d.Bytes()}
}

func (d *decoder) hardNeg(kind RecordKind) HardNeg {
	h := HardNeg{Collection: d.collection(), Item: d.Alias(), User: d.Alias()}
	switch op := d.U8(); op {
	case 0:
	case 1:
		h.Hide = true
	default:
		d.Failf("op %d of a hard negative", op)
	}
	h.KeepsTime = kind == RecordDatedHardNeg
	if kind != RecordHardNeg {
		h.At = d.Varint()
	}
	if h.kind() != kind { // a record has one encoding
		d.Failf("a timed hard negative without a time")
	}
	return h
}

func (d *decoder) delete(kind RecordKind) Delete {
	return Delete{Collection: d.collection(), ID: d.Alias(), KeepsActivity: kind == RecordWithdraw}
}

func (d *decoder) readIndex() Index {
	x := Index{Most: d.Uvarint()}
	if x.Most == 0 {
		d.Failf("an index record for no items")
	}
	return x
}

func (d *decoder) deleteUser(kind RecordKind) DeleteUser {
	u := DeleteUser{Collection: d.collection(), User: d.Alias()}
	u.KeepsLater = kind == RecordDatedDeleteUser
	if kind != RecordDeleteUser {
		u.At = d.Varint()
		u.Everywhere = d.Bool()
	}
	if u.kind() != kind { // a record has one encoding
		d.Failf("a timed deletion of a user without a time")
	}
	return u
}

func (d *decoder) totals(kind RecordKind) Totals {
	t, exact := Totals{Collection: d.collection(), Item: d.Alias()}, false
	for n := d.Count(1); n > 0 && d.Err() == nil; n-- {
		s := SignalTotal{Type: d.Alias(), Count: d.Uvarint(), Milli: d.Uvarint(), At: d.Varint()}
		if kind == RecordExactTotals {
			s.Mantissa = d.U64()
		}
		t.Types, exact = append(t.Types, s), exact || s.Mantissa != 0
	}
	if kind == RecordExactTotals && !exact { // a record has one encoding
		d.Failf("exact totals without a mantissa")
	}
	return t
}

func (d *decoder) schema() Collection {
	c := Collection{Name: d.collection()}
	if ms := d.Uvarint(); ms <= uint64(entity.MaxHalfLife.Milliseconds()) {
		c.Schema.HalfLife = time.Duration(ms) * time.Millisecond
	} else {
		d.Failf("half-life of %d ms", ms)
	}
	n := d.Uvarint()
	searched, extras := n&schemaSearched != 0, n&schemaExtras != 0
	c.Schema.NoInteractions = n&schemaNoInteractions != 0
	if n &^= schemaSearched | schemaNoInteractions | schemaExtras; n <= entity.MaxDimension {
		c.Schema.Dimension = int(n)
	} else {
		d.Failf("dimension %d, limit %d", n, entity.MaxDimension)
	}
	for n := d.Count(1); n > 0 && d.Err() == nil; n-- {
		c.Schema.Types = append(c.Schema.Types, entity.SignalType{Milli: d.Uvarint(), Name: d.Alias()})
	}
	for n := d.Count(1); n > 0 && d.Err() == nil; n-- {
		c.Schema.Attributes = append(c.Schema.Attributes, entity.Attribute{Type: entity.AttributeType(d.U8()), Name: d.Alias()})
	}
	if searched {
		c.Schema.Search = d.search()
	}
	if extras {
		c.Schema.ReadExtras(&d.Reader)
	}
	return c
}

func (d *decoder) search() *entity.Search {
	s := &entity.Search{Language: d.Alias(), Popularity: int(min(d.Uvarint(), entity.MaxPopularity+1))}
	for n := d.Count(1); n > 0 && d.Err() == nil; n-- {
		s.Fields = append(s.Fields, entity.SearchField{Weight: int(min(d.Uvarint(), entity.MaxFieldWeight+1)), Name: d.Alias()})
	}
	return s
}

func (d *decoder) collection() string {
	switch name := d.Alias(); name {
	case "":
		return DefaultCollection
	case DefaultCollection:
		d.Failf("the default collection is written out")
		return ""
	default:
		return name
	}
}

// keyBytes is the size of a key.
const keyBytes = 32

// finish returns the result of End as an *UnknownKindError or a *MalformedError.
func (d *decoder) finish(kind Kind) error {
	err := d.End()
	if err == nil {
		return nil
	}
	if unknown, ok := errors.AsType[*UnknownKindError](err); ok {
		return unknown
	}
	return &MalformedError{Kind: kind, Detail: err.Error()}
}
