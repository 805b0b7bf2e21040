package apply

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// writer applies the writes of one entry.
type writer struct {
	*txn
	id    ident.EntryID
	stamp ident.Stamp
	seq   uint64 // of the last record before the current one, counted over the whole entry

	// For an operation of an outbox: where stamp and seq come from, and the stamp of the entry.
	origin ident.Incarnation // zero: the log
	latest ident.Stamp       // observation times are limited to it; 0: package data has limited them

	// replaying is the receipt of the current write or record if that is applied once more, because one of its collections was
	// restored or created since, or it has lost signals. Otherwise it is nil.
	replaying *entity.Receipt
	// losses has the current write's lost signals by position, and lost is what was lost of the current record.
	losses map[int]loss
	lost   loss
	// uncounted reports that the current record is a signal which the totals have already. It only reaches the history of its user.
	uncounted bool
}

// writes applies the writes of a decoded entry.
func (t *txn) writes(entry command.Entry, id ident.EntryID) ([]command.Outcome, error) {
	w := writer{txn: t, id: id, stamp: entry.Stamp}
	t.turn(entity.PeriodOf(entry.Stamp))
	t.changes, t.void = 0, t.void[:0]
	t.voidCounts = nil
	t.voidPrivate = nil
	t.voidUsers = nil
	t.allowance = t.m.allowance
	t.shrunk = 0
	if entry.Index != 0 {
		if err := t.indexPending(t.m.stepOf(entry.Index)); err != nil {
			return nil, err
		}
	}
	if entry.Sweep != 0 {
		if err := t.sweep(entry.Sweep); err != nil {
			return nil, err
		}
	}
	outcomes := make([]command.Outcome, entry.Writes.Len())
	for i := range outcomes {
		records, _ := entry.Writes.Next()
		var err error
		if key, ok := records.WriteKey(); ok {
			outcomes[i], err = w.keyedWrite(key, records)
		} else if records.IsPart() {
			outcomes[i], err = w.part(records)
		} else {
			outcomes[i], err = w.write(records)
		}
		if err != nil {
			return nil, fmt.Errorf("write %d, %w", i, err)
		}
	}
	t.putVoid(id.Index)
	return outcomes, nil
}

func (w *writer) write(records command.Records) (out command.Outcome, err error) {
	single := records.Len() == 1
	decided := single || !w.m.features.Has(ident.CapBulk) // whether it is a bulk write
	w.bulk = false
	for n := 0; records.Next(); n++ {
		if !decided && records.Kind() == command.RecordItem {
			w.bulk, decided = !w.allowance.covers(records, w.m.collections), true
			if w.bulk {
				err = w.readAhead(records)
			}
			if err != nil {
				return command.Outcome{}, fmt.Errorf("read ahead from record %d: %w", n, err)
			}
		}
		done, err := w.nextRecord(n, &records)
		if err != nil {
			return command.Outcome{}, fmt.Errorf("record %d: %w", n, err)
		}
		out.Created = out.Created || done.created
		out.Version = max(out.Version, done.version)
		if done.refused != nil {
			refused := *done.refused
			refused.Record = n
			out.Refused = append(out.Refused, refused)
		}
		if single {
			out.First = done.first
		}
	}
	return out, nil
}

// done is the result of one record. The zero done means that the record was applied.
type done struct {
	created bool
	version uint64           // of the schema that was declared
	refused *command.Refusal // its Record is not set
	void    bool             // accepted, but it changed nothing
	first   ident.EntryID    // the entry that applied it first, if its key was used before; zero: it was not
}

// record applies the current record.
func (w *writer) record(records *command.Records) (done, error) {
	w.seq++
	if records.Kind() == command.RecordOutbox { // its operations are counted one by one
		return w.outbox(records.Outbox())
	}
	internal := isInternal(*records)
	d, err := w.change(records)
	if d.refused == nil && !d.void && !internal {
		w.noteChange()
	}
	w.count(1, d.refused == nil && !d.void)
	return d, err
}

// change applies the current record, which is no delivery of an outbox.
func (w *writer) change(records *command.Records) (done, error) {
	switch records.Kind() {
	case command.RecordSignal:
		return w.signal(records.Signal())
	case command.RecordItem:
		return w.item(records.Item())
	case command.RecordEmbedding:
		return w.embedding(records.Embedding())
	case command.RecordHardNeg, command.RecordTimedHardNeg, command.RecordDatedHardNeg:
		return w.hardNeg(records.HardNeg())
	case command.RecordDelete, command.RecordWithdraw:
		return w.deleteItem(records.Delete())
	case command.RecordOutboxForget:
		return w.forget(records.OutboxForget())
	case command.RecordDeleteUser, command.RecordTimedDeleteUser:
		return w.deleteUser(records.DeleteUser())
	case command.RecordBuryUser:
		return w.deleteOrBuryUser(records.BuryUser().Deletion())
	case command.RecordDatedDeleteUser:
		return w.deleteOrBuryUser(records.DeleteUser())
	case command.RecordPurgeHistory:
		return w.purgeHistory(records.PurgeHistory())
	case command.RecordIndex, command.RecordSweep:
		return done{}, nil // writes has applied it
	case command.RecordDeleteCollection:
		return w.deleteCollection(records.DeleteCollection()), nil
	case command.RecordAmend:
		return w.amend(records.Amend())
	case command.RecordCentres:
		return w.replaceCentres(records.Centres()), nil
	case command.RecordPart:
		return refuse(command.CodeBadRequest, "a part must be the first record of a write without a key"), nil
	case command.RecordSourceForget:
		return w.forgetSource(records.SourceForget())
	case command.RecordApplied:
		return w.adoptFact(records.Carried())
	case command.RecordEvent:
		return w.event(records.Event())
	case command.RecordEventTrim:
		return w.trimEvents(records.EventTrim()), nil
	case command.RecordEventForget:
		return w.forgetCluster(records.EventForget())
	case command.RecordInteraction, command.RecordTimedInteraction:
		return w.interaction(records.Interaction())
	case command.RecordTotals, command.RecordExactTotals:
		return w.totals(records.Totals())
	case command.RecordCollection, command.RecordSharded:
		return w.declare(records.Collection())
	default:
		return done{}, unhandled(records.Kind())
	}
}

// unhandled is the error for a record that package command decodes and a dispatch of this package does not know. It is not a
// *command.UnknownKindError, after which Apply commits the batch: here the batch has a part of the entry already.
func unhandled(kind command.RecordKind) error {
	return fmt.Errorf("no code applies a record of kind %s here", kind)
}

// signal adds a signal to the row of its item, which need not exist.
func (w *writer) signal(s command.Signal) (done, error) {
	c, refused := w.collection(s.Collection)
	if refused != nil {
		return done{refused: refused}, nil
	}
	typ, ok := c.Type(s.Type)
	if !ok {
		return refuse(command.CodeUnknownSignal, "collection %q has no signal %q", s.Collection, s.Type), nil
	}
	if s.Milli < entity.MinMilli || s.Milli > entity.MaxMilli {
		return refuse(command.CodeBadRequest, "weight is %d/1000, expected %d to %d", s.Milli, entity.MinMilli, entity.MaxMilli), nil
	}
	if err := entity.CheckID(s.Item); err != nil {
		return refuse(command.CodeBadRequest, "item: %v", err), nil
	}

	// A deletion leaves the totals of items as they are, so a signal that arrives after it still counts.
	late, err := w.predatesDeletion(c, s.User, s.At)
	if err != nil {
		return done{}, err
	}
	inHistory := w.lost == lostCount && s.User != ""
	if late || inHistory {
		s.User = ""
		w.voidUsers.Add(entity.VoidUser(w.changes), 1)
	}

	if w.uncounted {
		if s.User == "" || c.NoInteractions {
			return done{void: true}, nil
		}
		w.voidCounts.Add(entity.VoidCount(w.changes), 1)
	}

	w.use(c)
	if err := w.noteUser(c, s.User); err != nil {
		return done{}, err
	}
	if c.Sharded {
		if s.User != "" && c.InteractionsFrom == 0 && !c.NoInteractions && w.m.features.Has(ident.CapInteractions) {
			c.InteractionsFrom, c.Salt = w.id.Index, w.salt()
			w.changed(c)
		}
		w.beginTimes(c)
		return done{}, nil
	}
	r, err := w.observe(c, typ, s)
	if err != nil || s.User == "" || c.NoInteractions {
		return done{}, err
	}
	return done{}, w.interact(c, typ, s, r)
}

// observedAt returns the time of a signal in Unix milliseconds.
func (w *writer) observedAt(s command.Signal) int64 {
	at := s.At
	if at == 0 {
		at = w.stamp.Millis()
	}
	if w.latest != 0 {
		at = min(at, w.latest.Millis())
	}
	return at
}

// observe returns the row of the item of a signal of type typ. It adds the signal to the row, unless that has it already.
func (w *writer) observe(c *entity.Collection, typ int, s command.Signal) (*cachedRow, error) {
	at := w.observedAt(s)
	r, err := w.row(c.ID, s.Item)
	if err != nil || w.uncounted {
		return r, err
	}
	r.row.Observe(typ, s.Milli, c.Mass(typ, s.Milli, at))
	if w.timed(c) {
		c.ObserveRecent(&r.row.Recent, typ, s.Milli, at)
	}
	return r, nil
}

// totals replaces the totals of an item's signals.
func (w *writer) totals(t command.Totals) (done, error) {
	c, refused := w.subject(t.Collection, "item", t.Item)
	if refused != nil {
		return done{refused: refused}, nil
	}
	totals, refused := totalsOf(c, t)
	if refused != nil {
		return done{refused: refused}, nil
	}
	if err := w.markMerged(c, t.Item); err != nil {
		return done{}, err
	}

	w.use(c)
	if err := w.noteUnknownUsers(c); err != nil {
		return done{}, err
	}
	if c.Sharded {
		return done{}, nil
	}
	return w.setTotals(c, t.Item, totals)
}

// totalsOf returns the totals in a record as a row has them, or why the collection cannot have them.
func totalsOf(c *entity.Collection, t command.Totals) ([]entity.Total, *command.Refusal) {
	totals := make([]entity.Total, 0, min(len(t.Types), entity.MaxTypes))
	for _, s := range t.Types {
		typ, ok := c.Type(s.Type)
		if !ok {
			return nil, refuse(command.CodeUnknownSignal, "collection %q has no signal %q", t.Collection, s.Type).refused
		}
		if slices.ContainsFunc(totals, func(have entity.Total) bool { return have.Type == typ }) {
			return nil, refuse(command.CodeBadRequest, "signal %q is given twice", s.Type).refused
		}
		totals = append(totals, entity.Total{Type: typ, Count: s.Count, Sum: s.Milli, Mass: c.Refine(c.Mass(typ, s.Milli, s.At), s.Mantissa)})
	}
	slices.SortFunc(totals, func(a, b entity.Total) int { return cmp.Compare(a.Type, b.Type) })
	return totals, nil
}

// setTotals replaces the totals in the row of an item.
func (w *writer) setTotals(c *entity.Collection, item string, totals []entity.Total) (done, error) {
	r, err := w.row(c.ID, item)
	if err != nil {
		return done{}, err
	}
	same := slices.Equal(r.row.Totals, totals)
	if r.row.Totals = totals; !same {
		r.row.Recent = entity.Recent{} // totals do not say which of their signals are recent
	}
	// A restore learns from change feeds which signals its totals have replaced, also if those added up to the same.
	return done{void: same && !w.m.features.Has(ident.CapApplied)}, nil
}

// item creates or replaces an item. The index of the entry becomes its version.
func (w *writer) item(i command.Item) (done, error) {
	c, refused := w.subject(i.Collection, "item", i.ID)
	if refused != nil {
		return done{refused: refused}, nil
	}
	if len(i.Attrs) == 0 || i.Attrs[0] != '{' {
		return refuse(command.CodeBadRequest, "the attributes are not a JSON object"), nil
	}
	if wrong, ok := errors.AsType[*entity.MismatchError](c.CheckAttributes(i.Attrs)); ok {
		return w.refuseMismatch(c, wrong), nil
	}
	if c.NewItemMilli != 0 { // a start depends on the half-life, like a signal
		w.use(c)
	}
	if c.Sharded {
		return done{}, nil
	}
	return w.replace(c, i)
}

// replace creates or replaces an item.
func (w *writer) replace(c *entity.Collection, i command.Item) (done, error) {
	r, err := w.row(c.ID, i.ID)
	if err != nil {
		return done{}, err
	}
	var before *entity.Item
	item := &entity.Item{Version: w.id.Index, Created: cmp.Or(i.Created, int64(w.id.Index)), Attrs: i.Attrs}
	if r.row.Exists {
		before, err = w.itemOf(r)
		if err != nil {
			return done{}, err
		}
		item.Created = before.Created
	} else {
		w.number(c, r)
		r.row.Start = c.StartMass(w.observedAt(command.Signal{}))
	}

	r.row.Exists = true
	r.item = item
	if r.row.Number != 0 { // otherwise a walk will visit it
		err = w.reindex(c, r, before, item)
	}
	return done{created: before == nil}, err
}

// itemOf returns the item of r, which must exist.
func (t *txn) itemOf(r *cachedRow) (*entity.Item, error) {
	if r.item != nil {
		return r.item, nil
	}
	record, ok, err := t.storedItem(r)
	if err == nil && !ok {
		err = fmt.Errorf("its row says that it exists")
	}
	if err != nil {
		return nil, fmt.Errorf("read item %q: %w", r.key.id, err)
	}
	item, err := entity.DecodeItem(record)
	if err != nil {
		return nil, fmt.Errorf("read item %q: %w", r.key.id, err)
	}

	if t.storedItems == nil {
		t.storedItems = map[*cachedRow]state.Sum{}
	}
	t.storedItems[r] = t.pair(t.key, record)
	t.replaced += len(record)
	return &item, nil
}

// embedding replaces the embedding of an item, which need not exist. If the collection declares no dimension,
// the first embedding sets it.
func (w *writer) embedding(e command.Embedding) (done, error) {
	c, refused := w.subject(e.Collection, "item", e.Item)
	if refused != nil {
		return done{refused: refused}, nil
	}
	n := len(e.Vector) / entity.FloatBytes
	switch {
	case len(e.Vector)%entity.FloatBytes != 0 || n < 1 || n > entity.MaxDimension:
		return refuse(command.CodeBadRequest, "a vector of %d bytes", len(e.Vector)), nil
	case c.Dimension == 0:
		c.Dimension = n
		w.changed(c)
	case c.Dimension != n:
		return refuse(command.CodeDimensionMismatch, "collection %q has embeddings of dimension %d, not %d", c.Name, c.Dimension, n), nil
	}
	if c.Sharded {
		return done{}, nil
	}
	return done{}, w.embed(c, e)
}

// embed replaces the embedding of an item.
func (w *writer) embed(c *entity.Collection, e command.Embedding) error {
	r, err := w.row(c.ID, e.Item)
	if err != nil {
		return err
	}
	r.embedding = &entity.Embedding{Version: w.id.Index, Vector: e.Vector}
	return nil
}

// deleteItem deletes an item with its signal totals and its embedding; the hard negatives of users stay.
func (w *writer) deleteItem(d command.Delete) (done, error) {
	c, refused := w.subject(d.Collection, "item", d.ID)
	if refused != nil {
		return done{refused: refused}, nil
	}
	if c.Sharded {
		return done{}, nil
	}
	return w.clear(c, d)
}

// clear deletes what there is of an item.
func (w *writer) clear(c *entity.Collection, d command.Delete) (done, error) {
	r, err := w.row(c.ID, d.ID)
	if err != nil {
		return done{}, err
	}
	if d.KeepsActivity {
		return w.withdraw(c, r)
	}

	had := r.row.Exists || len(r.row.Totals) > 0 || r.row.Alias != 0
	r.row.Alias = 0
	if !had {
		if had, err = w.embedded(r); err != nil {
			return done{}, err
		}
	}
	if err := w.removeItem(c, r); err != nil {
		return done{}, err
	}
	r.row.Totals, r.row.Recent = r.row.Totals[:0], entity.Recent{}
	r.cleared, r.embedding = true, nil
	return done{void: !had}, nil
}

// withdraw deletes the item of r, and leaves the row as if its signals and its embedding had arrived before the item.
func (w *writer) withdraw(c *entity.Collection, r *cachedRow) (done, error) {
	if !r.row.Exists {
		return done{void: true}, nil
	}

	// Histories name the item by its number, which it will not get again.
	if r.row.Alias == 0 && r.row.Number < entity.FirstAlias {
		r.row.Alias = r.row.Number
	}
	return done{}, w.removeItem(c, r)
}

// removeItem deletes the attributes of r's item, and takes it out of the index.
func (w *writer) removeItem(c *entity.Collection, r *cachedRow) error {
	if r.row.Number != 0 {
		before, err := w.itemOf(r)
		if err == nil {
			err = w.reindex(c, r, before, nil)
		}
		if err != nil {
			return err
		}
	}

	r.row.Exists, r.row.Number, r.row.Start = false, 0, entity.Mass{}
	r.removed, r.item = true, nil
	return nil
}

// embedded reports whether the item of r has an embedding.
func (t *txn) embedded(r *cachedRow) (bool, error) {
	if r.embedding != nil || r.cleared {
		return r.embedding != nil, nil
	}
	t.key = entity.AppendEmbeddingKey(t.key[:0], r.key.collection, r.key.id)
	_, ok, err := t.m.store.Get(t.key)
	if err != nil {
		return false, fmt.Errorf("read the embedding of item %q: %w", r.key.id, err)
	}
	return ok, nil
}

// hardNeg merges a user's hard negative with the earlier one for the same item.
func (w *writer) hardNeg(h command.HardNeg) (done, error) {
	c, refused := w.subject(h.Collection, "item", h.Item)
	if refused != nil {
		return done{refused: refused}, nil
	}
	if err := entity.CheckID(h.User); err != nil {
		return refuse(command.CodeBadRequest, "user: %v", err), nil
	}
	if late, err := w.predatesDeletion(c, h.User, h.At); late || err != nil {
		return done{void: true}, err
	}
	if err := w.noteUser(c, h.User); err != nil {
		return done{}, err
	}
	if c.Sharded {
		return done{}, nil
	}
	return w.hide(c, h)
}

// hide merges a user's hard negative with the earlier one.
func (w *writer) hide(c *entity.Collection, h command.HardNeg) (done, error) {
	w.key = entity.AppendHardNegKey(w.key[:0], c.ID, h.User, h.Item)
	op := entity.HardNeg{Hidden: h.Hide, Stamp: w.stamp, Origin: w.origin, Seq: w.seq}
	before, ok := w.hardNegs.get(string(w.key))
	if !ok {
		record, found, err := w.m.store.Get(w.key)
		if err == nil && found {
			before.HardNeg, err = entity.DecodeHardNeg(record)
			before.was = w.pair(w.key, record)
		}
		if err != nil {
			return done{}, fmt.Errorf("read what user %q does with item %q: %w", h.User, h.Item, err)
		}
		ok = found
	}

	exists := ok && !before.deleted
	last := op
	if h.KeepsTime {
		last.Stamp = min(op.Stamp, ident.MakeStamp(max(h.At, 0)))
	}

	// The last writer wins. A copied time has only milliseconds, so within one of them the order of arrival decides.
	superseded := exists && before.Merge(op) != op
	if h.KeepsTime {
		superseded = exists && before.Stamp.Millis() > last.Stamp.Millis()
	}
	if superseded {
		last = before.HardNeg
	}

	w.hardNegs.set(string(w.key), hardNeg{HardNeg: last, was: before.was})
	return done{void: superseded}, nil
}

// hardNeg is a hard negative that is not written to the store yet.
type hardNeg struct {
	entity.HardNeg
	was     state.Sum // of the pair in the store; zero: there is none
	deleted bool
}

// declare creates a collection, or changes its schema if no stored data depends on what changes.
func (w *writer) declare(d command.Collection) (done, error) {
	return w.declareWith(d, (*entity.Collection).Declare)
}

// declareWith is declare with the function that decides whether and how the schema changes.
func (w *writer) declareWith(d command.Collection, declare func(*entity.Collection, entity.Schema) (bool, error)) (done, error) {
	if err := entity.CheckID(d.Name); err != nil {
		return refuse(command.CodeBadRequest, "collection: %v", err), nil
	}
	if err := d.Schema.Validate(); err != nil {
		return refuse(command.CodeBadRequest, "%v", err), nil
	}
	own := d.Schema.Clone()
	c, exists := w.m.collections[d.Name]
	var id entity.CollectionID
	if !exists {
		var left bool
		if id, left = w.m.nextID(); !left {
			return refuse(command.CodeTooManyCollections, "all ids of collections are used"), nil
		}
		if n := len(w.m.collections); n >= w.m.MaxCollections {
			return refuse(command.CodeTooManyCollections, "there are %d collections, which is the limit", n), nil
		}
		if d.Sharded && w.m.placement.Version == 0 {
			return refuse(command.CodeBadRequest, "there are no shards yet"), nil
		}
		c = &entity.Collection{Name: strings.Clone(d.Name), Sharded: d.Sharded, Created: w.creation()}
		c.Analysis = w.m.analysis()
	}
	if d.Sharded && !c.Sharded {
		return refuse(command.CodeSchemaInUse, "collection %q is replicated, which cannot change", d.Name), nil
	}
	if undecided := !exists || !c.InUse && c.Retention == entity.DefaultRetention(c.HalfLife); undecided && own.Retention == 0 {
		own.Retention = w.m.retention(own.HalfLife)
	}

	if exists || !c.Sharded { // The items that it has must stay where they are.
		own.PlacedAs = c.PlacedAs
	}
	w.moveAnalysisOnChange(c, &own)

	before, off := *c, c.NoInteractions
	changed, err := declare(c, own)
	if used, ok := errors.AsType[*entity.InUseError](err); ok {
		return refuse(command.CodeSchemaInUse, "collection %q: %v", d.Name, used), nil
	}
	if err != nil {
		return done{}, err
	}
	if !exists {
		c.ID = id
		w.m.collections[c.Name] = c
		if c.Sharded { // Its hard negatives precede its first use, and are not in this store.
			w.trackUsers(c)
		}
	}
	if changed {
		c.Version = w.id.Index
		w.changed(c)
		w.analyseAgain(&before.Schema, c)
		if c.InUse && c.Retention != before.Retention {
			now := w.pos.Stamp.Millis()
			c.BeginGeneration(before.Generation(now), now)
		}
		if c.NoInteractions && !off {
			w.deleteInteractions(c.ID)
		}
		if c.NoInteractions != off && c.InteractionsFrom != 0 {
			c.InteractionsFrom = w.id.Index // see Copy.dropInteractions
		}
	}
	return done{created: !exists, version: c.Version, void: !changed}, nil
}

// creation returns entity.Collection.Created for a collection that the current entry creates.
func (w *writer) creation() uint64 {
	if !w.m.features.Has(ident.CapApplied) {
		return 0
	}
	return w.id.Index
}

// changed marks c as changed, so that commit writes it.
func (t *txn) changed(c *entity.Collection) {
	for _, have := range t.schemas {
		if have == c {
			return
		}
	}
	t.schemas = append(t.schemas, c)
}

// row returns the row of an item for a change: the existing one, or an empty one.
func (t *txn) row(c entity.CollectionID, id string) (*cachedRow, error) {
	r, err := t.cachedRow(rowKey{c, id}, t.m.store.Get)
	if err != nil {
		return nil, err
	}
	if !r.dirty {
		r.dirty = true
		t.dirty = append(t.dirty, r)
	}
	return r, nil
}

// cachedRow returns the row of an item from the cache, to which it first adds what read finds in the store.
func (t *txn) cachedRow(key rowKey, read func(key []byte) ([]byte, bool, error)) (*cachedRow, error) {
	if r, ok := t.m.rows.get(key); ok {
		return r, nil
	}

	t.key = entity.AppendRowKey(t.key[:0], key.collection, key.id)
	record, found, err := read(t.key)
	r := newCachedRow(key.collection, key.id)
	if err == nil && found {
		err = r.row.Decode(record)
		r.stored, r.sum = true, t.pair(t.key, record)
	}
	if err != nil {
		return nil, fmt.Errorf("read row of item %q: %w", key.id, err)
	}

	r.rank, r.ranked, r.number = r.row.Rank(), r.row.Exists, r.row.Number
	r.alias = r.row.Alias
	t.m.rows.add(r)
	return r, nil
}

// refuse refuses a record. Once the log uses the capability notes, only the code is part of the replicated state. Until then the
// text is too, as the releases without that capability store it. While a rolling upgrade from those is supported, their texts
// must therefore stay for such a log; testenv/compat/replay has them.
func refuse(code, format string, args ...any) done {
	return done{refused: &command.Refusal{Code: code, Detail: fmt.Sprintf(format, args...)}}
}

// collection returns the collection that a record is about, or why it cannot be changed.
func (w *writer) collection(name string) (*entity.Collection, *command.Refusal) {
	c, ok := w.m.collections[name]
	switch {
	case !ok:
		return nil, refuse(command.CodeUnknownCollection, "there is no collection %q", name).refused
	case c.Sharded && !w.origin.IsZero():
		return nil, refuse(command.CodeBadRequest, "collection %q is sharded, and takes no writes with ack=local", name).refused
	}
	return c, nil
}

// subject is collection for a record about one item or user. It also refuses an invalid id; field says which of the two that is.
func (w *writer) subject(collection, field, id string) (*entity.Collection, *command.Refusal) {
	c, refused := w.collection(collection)
	if err := entity.CheckID(id); refused == nil && err != nil {
		return nil, refuse(command.CodeBadRequest, "%s: %v", field, err).refused
	}
	return c, refused
}

// use records that stored data depends on the schema of c.
func (w *writer) use(c *entity.Collection) {
	if !c.InUse {
		c.InUse = true
		w.changed(c)
		if !c.Sharded {
			w.trackUsers(c)
		}
	}
}
