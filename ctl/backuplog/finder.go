package backuplog

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

const (
	// keyPeriod is the least time for which a cluster keeps an idempotency key.
	keyPeriod = 12 * time.Hour
	// maxRemembered bounds each generation of remembered requests. A repetition of a forgotten request is counted again.
	maxRemembered = 1 << 16
	floatBytes    = 4
)

// finder finds the changes in consecutive entries of one history. It does no I/O.
type finder struct {
	Options
	found func(*Change) // The Result of a change may still become Done after the call.

	entry       Change // has the fields that describe the current entry
	collections map[string]*collection
	seen        map[string]bool // gets the names of the collections that the log has, unless it is nil
	bursts      map[subject]*burst
	deleted     map[subject]uint64 // by the current entry
	expired     time.Time          // when idle bursts were last ended

	keys, parts requests
	write       write
}

// subject is what a burst deletes.
type subject struct{ collection, kind string }

// write is the state of the current write.
type write struct {
	void     bool   // It has no effect.
	part     []byte // the fields of its first record, if that is a part of a source
	recalled bool   // Its key and its part have been looked up.
}

// collection is what the log has revealed about a collection.
type collection struct {
	absent     bool
	settings   *settings // the last ones that were probably applied; nil: unknown
	declared   *Change   // the change that set them
	refused    *settings // those of the last request, if it was probably refused
	changed    uint64    // the last entry that surely changed the settings
	hasSignals bool
}

func newFinder(o Options, history string, found func(*Change)) *finder {
	return &finder{
		Options: o, found: found, entry: Change{History: history},
		collections: map[string]*collection{}, bursts: map[subject]*burst{}, deleted: map[subject]uint64{},
	}
}

// add examines the next entry. After an error, which is one of readRecords, the finder can go on with the next one.
func (f *finder) add(e archive.Entry) error {
	if e.Type != 0 {
		return nil
	}
	if stamp, doubt, ok := e.Stamp(); ok {
		inDoubt := doubt != archive.Exact
		f.entry.timeSeparates = !inDoubt && !f.entry.TimeInDoubt && f.entry.Index > 0 && stamp.After(f.entry.Time)
		f.entry.Index, f.entry.LastIndex, f.entry.Time, f.entry.LastTime, f.entry.TimeInDoubt = e.Index, e.Index, stamp, stamp, inDoubt
	}
	err := readRecords(e.Data, f.record)
	f.addDeletions()
	if f.entry.Time.Sub(f.expired) > f.Pause {
		f.expired = f.entry.Time
		f.endBursts(func(b *burst) bool { return b.idle(f.entry.Time, f.Options) })
	}
	if err != nil { // The rest of the entry may have changed any collection.
		clear(f.collections)
	}
	return err
}

// finish reports the bursts that are still open.
func (f *finder) finish() { f.endBursts(func(*burst) bool { return true }) }

func (f *finder) record(r *record) {
	if r.first {
		f.write = write{}
	}
	if f.seen != nil && len(r.collection) > 0 && !f.seen[string(r.collection)] && len(f.seen) < maxSeen {
		f.seen[string(r.collection)] = true
	}
	c := f.collections[string(r.collection)]
	switch r.kind {
	case recordPart:
		f.write.part, f.write.void = r.fields, c != nil && c.absent
	case recordSourceForget:
		f.parts = requests{}
	case recordSignal:
		if c != nil && c.settings != nil && !c.hasSignals {
			_, c.hasSignals = c.settings.weights[string(r.detail)]
		}
	case recordEmbedding:
		if c != nil && c.settings != nil && c.settings.dimension == 0 {
			c.settings.dimension = uint64(len(r.detail) / floatBytes)
		}
	case recordDelete, recordDeleteUser, recordDeleteCollection, recordCollection, recordSharded, recordAmend:
		creates := r.kind == recordCollection || r.kind == recordSharded
		if !f.repeated(r) && f.selects(r.collection) && (c == nil || !c.absent || creates) {
			f.apply(r, string(r.collection))
		}
	}
}

// selects reports whether the changes of a collection are listed. Members keep their own data in reserved collections.
func (f *finder) selects(name []byte) bool {
	if f.Collection != "" {
		return string(name) == f.Collection
	}
	return !bytes.HasPrefix(name, []byte(api.ReservedPrefix))
}

// repeated reports whether a record has no effect because it, or its write, was sent before.
func (f *finder) repeated(r *record) bool {
	if !f.write.recalled && !f.write.void {
		f.write.recalled = true
		f.write.void = f.keys.repeat(r.writeKey, f.entry.Time) || f.parts.repeat(f.write.part, f.entry.Time)
	}
	return f.write.void || !bytes.Equal(r.key, r.writeKey) && f.keys.repeat(r.key, f.entry.Time)
}

func (f *finder) apply(r *record, name string) {
	switch r.kind {
	case recordDelete:
		f.deleted[subject{name, ItemsDeleted}]++
	case recordDeleteUser:
		f.deleted[subject{name, UsersDeleted}]++
	case recordDeleteCollection:
		// Later deletions are in another collection of the same name.
		f.addDeletions()
		f.endBurst(subject{name, ItemsDeleted})
		f.endBurst(subject{name, UsersDeleted})
		f.parts = requests{}
		f.collections[name] = &collection{absent: name != defaultCollection, changed: f.entry.Index}
		f.found(f.change(CollectionDeleted, name, Done))
	default:
		f.declare(r, name)
	}
}

func (f *finder) change(kind, collection, result string) *Change {
	c := f.entry
	c.Kind, c.Collection, c.Result = kind, collection, result
	return &c
}

// declare examines a declaration or an amendment. The version in an amendment is the index of the last change that the leader had
// applied, which is the only evidence of a result that the log has.
func (f *finder) declare(r *record, name string) {
	c := f.collections[name]
	if c == nil {
		c = &collection{}
		f.collections[name] = c
	}
	if r.version != 0 && r.version < c.changed {
		return
	}
	change, want := f.change(SettingsDeclared, name, Requested), r.settings
	if c.settings != nil {
		confirmed := r.version == c.declared.Index
		if confirmed {
			c.declared.Result, c.changed = Done, r.version
		}
		change.Settings = c.settings.differences(want)
		switch {
		case len(change.Settings) > 0:
			change.Kind = SettingsChanged
		case confirmed || r.kind != recordAmend:
			return
		}
		// An amendment of another version shows that the collection may not have c.settings.
		if (confirmed || r.version == 0) && c.settings.refuses(want, c.hasSignals && !r.reweigh) {
			if c.refused == nil || len(c.refused.differences(want)) > 0 {
				change.Result, c.refused = ProbablyRefused, want
				f.found(change)
			}
			return
		}
		if confirmed && !slices.ContainsFunc(change.Settings, func(s string) bool { return slices.Contains(restricted, s) }) {
			change.Result, c.changed = Done, change.Index
		}
		if want.dimension == 0 {
			want.dimension = c.settings.dimension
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

// sorted returns the keys of m, so that changes which begin in the same entry always have the same order.
func sorted[V any](m map[subject]V) []subject {
	if len(m) == 0 {
		return nil
	}
	return slices.SortedFunc(maps.Keys(m), func(a, b subject) int {
		return cmp.Or(strings.Compare(a.collection, b.collection), strings.Compare(a.kind, b.kind))
	})
}

// requests remembers when recent requests were first seen, in two generations.
type requests struct{ young, old map[string]time.Time }

// repeat reports whether the request with this identity was seen within keyPeriod, and otherwise remembers it. nil is no identity.
func (r *requests) repeat(identity []byte, now time.Time) bool {
	if identity == nil {
		return false
	}
	for _, generation := range []map[string]time.Time{r.young, r.old} {
		if first, ok := generation[string(identity)]; ok && now.Sub(first) <= keyPeriod {
			return true
		}
	}
	if r.young == nil || len(r.young) >= maxRemembered {
		r.young, r.old = map[string]time.Time{}, r.young
	}
	r.young[string(identity)] = now
	return false
}
