package backuplog

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

const (
	// maxRemembered is the capacity of each generation of the deduplication cache. A retry of an evicted
	// request is counted again.
	maxRemembered = 1 << 16
	floatBytes    = 4
)

// finder finds the changes in consecutive entries of one history. It does no I/O.
type finder struct {
	Options
	found func(*Change) // The Result of a change may still become Done after the call.

	entry       Change // template with the current entry's index and time
	collections map[string]*collection
	seen        map[string]bool // if not nil, collects the collection names in the log
	bursts      map[subject]*burst
	deleted     map[subject]uint64 // deletions in the current entry
	expired     time.Time          // when idle bursts were last ended

	keys, parts requests
	write       write
}

// subject is what a burst deletes.
type subject struct{ collection, kind string }

// write holds the state of the write being examined.
type write struct {
	void     bool          // It has no effect.
	part     *command.Part // its first record, if that is a part of a source
	recalled bool          // Its key and its part have been looked up.
}

// collection is what the log has revealed about a collection.
type collection struct {
	absent     bool
	settings   *entity.Schema // the last settings that were probably applied, or nil if unknown
	declared   *Change        // the change that set them
	refused    *entity.Schema // the last request's settings, if it was probably refused
	changed    uint64         // the last entry that definitely changed the settings
	hasSignals bool
}

func newFinder(o Options, history string, found func(*Change)) *finder {
	return &finder{
		Options: o, found: found, entry: Change{History: history},
		collections: map[string]*collection{}, bursts: map[subject]*burst{}, deleted: map[subject]uint64{},
	}
}

// add examines the next entry. It fails only if e cannot be decoded, in which case the caller can continue
// with the following entry.
func (f *finder) add(e archive.Entry) error {
	if e.Type != 0 {
		return nil
	}
	if stamp, doubt, ok := e.Stamp(); ok {
		inDoubt := doubt != ident.Exact
		f.entry.timeSeparates = !inDoubt && !f.entry.TimeInDoubt && f.entry.Index > 0 && stamp.After(f.entry.Time)
		f.entry.Index, f.entry.LastIndex, f.entry.Time, f.entry.LastTime, f.entry.TimeInDoubt = e.Index, e.Index, stamp, stamp, inDoubt
	}

	entry, err := command.Decode(e.Data)
	if err != nil {
		clear(f.collections) // The entry may have changed any of them.
		return err
	}
	for records, ok := entry.Writes.Next(); ok; records, ok = entry.Writes.Next() {
		f.write = write{}
		for records.Next() {
			f.record(&records)
		}
	}

	f.addDeletions()
	if f.entry.Time.Sub(f.expired) > f.Pause {
		f.expired = f.entry.Time
		f.endBursts(func(b *burst) bool { return b.idle(f.entry.Time, f.Options) })
	}
	return nil
}

// finish reports the bursts that are still open.
func (f *finder) finish() { f.endBursts(func(*burst) bool { return true }) }

// record examines the current record of r.
func (f *finder) record(r *command.Records) {
	switch r.Kind() {
	case command.RecordPart:
		part := r.Part()
		c := f.visit(part.Collection)
		f.write.part = &part
		f.write.void = c != nil && c.absent
	case command.RecordSourceForget:
		f.visit(r.SourceForget().Collection)
		f.parts = requests{}
	case command.RecordSignal:
		signal := r.Signal()
		if c := f.visit(signal.Collection); c != nil && c.settings != nil && !c.hasSignals {
			_, c.hasSignals = c.settings.Type(signal.Type)
		}
	case command.RecordEmbedding:
		embedding := r.Embedding()
		if c := f.visit(embedding.Collection); c != nil && c.settings != nil && c.settings.Dimension == 0 {
			c.settings.Dimension = len(embedding.Vector) / floatBytes
		}
	case command.RecordDelete, command.RecordWithdraw:
		if name := r.Delete().Collection; f.lists(r, name) {
			f.deleted[subject{name, ItemsDeleted}]++
		}
	case command.RecordDeleteUser, command.RecordTimedDeleteUser, command.RecordDatedDeleteUser:
		if name := r.DeleteUser().Collection; f.lists(r, name) {
			f.deleted[subject{name, UsersDeleted}]++
		}
	case command.RecordBuryUser:
		if name := r.BuryUser().Collection; f.lists(r, name) {
			f.deleted[subject{name, UsersDeleted}]++
		}
	case command.RecordPurgeHistory:
		if name := r.PurgeHistory().Collection; f.lists(r, name) {
			f.deleted[subject{name, UsersDeleted}]++
		}
	case command.RecordDeleteCollection:
		if name := r.DeleteCollection().Name; f.lists(r, name) {
			f.deleteCollection(strings.Clone(name))
		}
	case command.RecordCollection, command.RecordSharded:
		if declared := r.Collection(); f.lists(r, declared.Name) {
			f.declare(r.Kind(), command.Amend{Collection: declared})
		}
	case command.RecordAmend:
		if amend := r.Amend(); f.lists(r, amend.Collection.Name) {
			f.declare(r.Kind(), amend)
		}
	case command.RecordCentres:
		f.visit(r.Centres().Collection)
	default:
		name, _ := r.Subject()
		f.visit(name)
	}
}

// visit records that the log mentions the collection name, and returns what is known about it, or nil.
func (f *finder) visit(name string) *collection {
	if f.seen != nil && name != "" && !f.seen[name] && len(f.seen) < maxSeen {
		f.seen[strings.Clone(name)] = true
	}
	return f.collections[name]
}

// lists reports whether the current record of r, which changes the collection called name, is selected and may have an effect.
func (f *finder) lists(r *command.Records, name string) bool {
	c := f.visit(name)
	mayExist := c == nil || !c.absent
	creates := r.Kind() == command.RecordCollection || r.Kind() == command.RecordSharded
	return !f.repeated(r) && f.selects(name) && (mayExist || creates)
}

// selects reports whether the changes of a collection are listed. Members keep their own data in reserved collections.
func (f *finder) selects(name string) bool {
	if f.Collection != "" {
		return name == f.Collection
	}
	return !strings.HasPrefix(name, api.ReservedPrefix)
}

// repeated reports whether r's current record has no effect because it, or the write that contains it, is a
// retry.
func (f *finder) repeated(r *command.Records) bool {
	writeKey, writeKeyed := r.WriteKey()
	if !f.write.recalled && !f.write.void {
		f.write.recalled = true
		f.write.void = writeKeyed && f.keys.repeatKey(writeKey, r.OtherWriteKeys(), f.entry.Time)
		if !f.write.void && f.write.part != nil {
			f.write.void = f.parts.repeat(f.write.part.Write(&command.Builder{}), sighting{at: f.entry.Time})
		}
	}
	if f.write.void {
		return true
	}

	key, keyed := r.Key()
	sharesKey := writeKeyed && key.Hash == writeKey.Hash
	return keyed && !sharesKey && f.keys.repeatKey(key, r.OtherKeys(), f.entry.Time)
}

func (f *finder) deleteCollection(name string) {
	// Later deletions are in another collection of the same name.
	f.addDeletions()
	f.endBurst(subject{name, ItemsDeleted})
	f.endBurst(subject{name, UsersDeleted})

	f.parts = requests{}
	f.collections[name] = &collection{absent: name != command.DefaultCollection, changed: f.entry.Index}
	f.found(f.change(CollectionDeleted, name, Done))
}

func (f *finder) change(kind, collection, result string) *Change {
	c := f.entry
	c.Kind = kind
	c.Collection = strings.Clone(collection) // A decoded name would keep its whole entry in memory.
	c.Result = result
	return &c
}

// declare examines a declaration or an amendment. An amendment's version is the index of the last settings
// change that the leader had applied. That is the log's only evidence of whether a change succeeded.
func (f *finder) declare(kind command.RecordKind, r command.Amend) {
	want, err := normalized(r.Collection.Schema)
	if err != nil {
		return // Every collection rejects these settings, so nothing changed.
	}

	name := strings.Clone(r.Collection.Name)
	c := f.collections[name]
	if c == nil {
		c = &collection{}
		f.collections[name] = c
	}
	if r.Version != 0 && r.Version < c.changed {
		return
	}
	change := f.change(SettingsDeclared, name, Requested)
	if c.settings != nil {
		confirmed := r.Version == c.declared.Index
		if confirmed {
			c.declared.Result, c.changed = Done, r.Version
		}
		change.Settings = differences(c.settings, want)
		switch {
		case len(change.Settings) > 0:
			change.Kind = SettingsChanged
		case confirmed || kind != command.RecordAmend:
			return
		}
		// An amendment based on a different version suggests that c.settings may not be in effect.
		if (confirmed || r.Version == 0) && refuses(c.settings, want, c.hasSignals && !r.Reweigh) {
			if c.refused == nil || len(differences(c.refused, want)) > 0 {
				change.Result, c.refused = ProbablyRefused, want
				f.found(change)
			}
			return
		}
		if confirmed && !slices.ContainsFunc(change.Settings, func(s string) bool { return slices.Contains(restricted, s) }) {
			change.Result, c.changed = Done, change.Index
		}
		if want.Dimension == 0 {
			want.Dimension = c.settings.Dimension
		}
		_, namesAnalysis := want.NamedAnalysis()
		if former, named := c.settings.NamedAnalysis(); named && !namesAnalysis {
			want.NameAnalysis(former)
		}
	}
	c.absent, c.settings, c.declared, c.refused = false, want, change, nil
	f.found(change)
}

// addDeletions moves the deletions of the current entry to their bursts.
func (f *finder) addDeletions() {
	for _, s := range sorted(f.deleted) {
		b := f.bursts[s]
		if b == nil {
			b = &burst{}
			f.bursts[s] = b
		}
		next := f.change(s.kind, s.collection, Requested)
		next.Count = f.deleted[s]
		f.report(b.add(*next, f.Options))
	}
	clear(f.deleted)
}

func (f *finder) endBursts(ended func(*burst) bool) {
	for _, s := range sorted(f.bursts) {
		if ended(f.bursts[s]) {
			f.endBurst(s)
		}
	}
}

func (f *finder) endBurst(s subject) {
	if b := f.bursts[s]; b != nil {
		f.report(b.end())
		delete(f.bursts, s)
	}
}

func (f *finder) report(burst Change) {
	if burst.Count >= f.MinDeleted {
		f.found(new(burst))
	}
}

// sorted returns m's keys in order, so that changes that begin in the same entry are reported
// deterministically.
func sorted[V any](m map[subject]V) []subject {
	if len(m) == 0 {
		return nil
	}
	return slices.SortedFunc(maps.Keys(m), func(a, b subject) int {
		return cmp.Or(strings.Compare(a.collection, b.collection), strings.Compare(a.kind, b.kind))
	})
}
