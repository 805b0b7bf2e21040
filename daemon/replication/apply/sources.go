package apply

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// part applies a write that begins with a command.Part: all of its records if it continues the source, and otherwise none. The
// records of a denied part are void, so change feeds and copies of shards skip them too.
func (w *writer) part(records command.Records) (command.Outcome, error) {
	whole := records
	records.Next()
	p := records.Part()
	deny := func(why *command.Refusal) (command.Outcome, error) {
		w.count(whole.Changes(), false)
		return command.Outcome{Denied: why}, nil
	}
	c, refused := w.collection(p.Collection)
	if refused != nil {
		return deny(refused)
	}
	if err := entity.CheckID(p.Source); err != nil {
		return deny(refuse(command.CodeBadRequest, "source: %v", err).refused)
	}
	if lines := uint64(records.Len() + len(p.Omitted)); lines == 0 || p.To.Lines < lines || p.To.Lines-lines != p.From.Lines {
		return deny(refuse(command.CodeBadRequest, "%d lines do not lead from line %d to line %d", lines, p.From.Lines, p.To.Lines).refused)
	}
	key := string(entity.SourceKey(c.ID, p.Source))
	source, exists, err := w.source(key)
	switch {
	case err != nil:
		return command.Outcome{}, err
	case source.Lines != p.From.Lines:
		return deny(refuse(command.CodeSourceMoved, "source %q is at line %d, not %d", p.Source, source.Lines, p.From.Lines).refused)
	case source.Mark != p.From.Mark:
		return deny(refuse(command.CodeSourceMoved, "source %q has another mark at line %d", p.Source, source.Lines).refused)
	}

	w.seq++
	w.noteChange()
	w.count(1, w.m.features.Has(ident.CapApplied)) // A copy follows the position.
	out, err := w.write(records)
	if err != nil {
		return command.Outcome{}, err
	}
	out.First = ident.EntryID{} // This entry advanced the source, even if its only record was a duplicate.

	if w.m.collections[p.Collection] != c { // A record in the part deleted the collection.
		return out, nil
	}
	source.Advance(p.To, p.Refusals(out.Refused))
	return out, w.putSource(c, key, source, exists)
}

// putSource stores a source of c that the current entry has advanced.
func (w *writer) putSource(c *entity.Collection, key string, source entity.Source, exists bool) error {
	if !exists {
		if err := w.evictSource(c.ID); err != nil {
			return err
		}
	}
	source.Index = w.id.Index
	source.At = w.stamp.Millis()
	w.sources.set(key, source.Encode())
	return nil
}

// adoptSource stores a source position that was copied along with c.
func (w *writer) adoptSource(c *entity.Collection, s command.LoadedSource) (done, error) {
	if s.Lines == 0 {
		return w.forgetSource(command.SourceForget{Collection: c.Name, Source: s.Name})
	}
	key := string(entity.SourceKey(c.ID, s.Name))
	_, exists, err := w.source(key)
	if err != nil {
		return done{}, err
	}
	return done{}, w.putSource(c, key, entity.Source{SourcePosition: s.SourcePosition, Refused: s.Refused}, exists)
}

// forgetSource deletes the position of a source.
func (w *writer) forgetSource(f command.SourceForget) (done, error) {
	c, refused := w.collection(f.Collection)
	if refused != nil {
		return done{refused: refused}, nil
	}
	key := string(entity.SourceKey(c.ID, f.Source))
	source, exists, err := w.source(key)
	if err != nil || !exists {
		return done{void: true}, err
	}
	if f.Index != 0 && f.Index != source.Index {
		return refuse(command.CodeSourceMoved, "source %q was last advanced by entry %d, not %d", f.Source, source.Index, f.Index), nil
	}
	w.sources.set(key, nil)
	return done{void: !w.m.features.Has(ident.CapApplied)}, nil
}

// source returns the source under key, including uncommitted changes.
func (t *txn) source(key string) (s entity.Source, exists bool, err error) {
	record, changed := t.sources.get(key)
	exists = record != nil
	if !changed {
		record, exists, err = t.m.store.Get([]byte(key))
	}
	if err == nil && exists {
		s, err = entity.DecodeSource(record)
	}
	if err == nil && !changed {
		err = s.Details().Restore([]byte(key), t.m.store.Get)
	}
	if err != nil {
		return entity.Source{}, false, fmt.Errorf("read source %q: %w", entity.SourceName([]byte(key)), err)
	}
	return s, exists, nil
}

// agedSource is the key of a source, and the entry that last advanced it.
type agedSource struct {
	key   string
	index uint64
}

// sourcesOf returns c's sources in no particular order, including uncommitted changes.
func (t *txn) sourcesOf(c entity.CollectionID) (all []agedSource, err error) {
	add := func(key string, record []byte) error {
		index, err := entity.SourceIndex(record)
		all = append(all, agedSource{key, index})
		return err
	}
	lower, upper := entity.SourceBounds(c)
	view := t.m.store.NewView()
	it := view.Iter(lower, upper)
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		if key := string(it.Key()); !t.sources.has(key) {
			err = add(key, it.Value())
		}
	}
	for _, p := range t.sources.pairs {
		if err == nil && p.value != nil && strings.HasPrefix(p.key, string(lower)) {
			err = add(p.key, p.value)
		}
	}
	if err := errors.Join(err, it.Close(), view.Close()); err != nil {
		return nil, fmt.Errorf("read the sources of collection %d: %w", c, err)
	}
	return all, nil
}

// commitSources writes the changed sources.
func (t *txn) commitSources() error {
	for _, p := range t.sources.pairs {
		key := []byte(p.key)
		was, err := t.stored(key)
		if err != nil {
			return fmt.Errorf("read source %q: %w", entity.SourceName(key), err)
		}
		t.batch.Delete(entity.NoteKey(key))
		if p.value == nil {
			t.delete(key, was)
			continue
		}
		source, err := entity.DecodeSource(p.value)
		if err != nil {
			return err
		}
		t.moveToNote(key, source.Details())
		t.put(key, source.Encode(), was)
	}
	return nil
}
