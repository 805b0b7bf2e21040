package backuplog

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

var defaults = Options{MinDeleted: 100, Pause: time.Minute, Limit: 1000}

func stamp(at time.Duration) ident.Stamp {
	return ident.MakeStamp(1_700_000_000_000 + at.Milliseconds())
}

func payload(at time.Duration, records ...command.Record) []byte {
	return command.EncodeWrites(stamp(at), [][]byte{command.EncodeWrite(command.Write{Records: records})})
}

func deletions(collection string, n int) []command.Record {
	return slices.Repeat([]command.Record{command.Delete{Collection: collection, ID: "a"}}, n)
}

// find returns the changes in a log whose first entry has index 1.
func find(t rapid.TB, log [][]byte) []*Change {
	found := newest{limit: defaults.Limit}
	f := newFinder(defaults, "h", found.add)
	for i, data := range log {
		if err := f.add(archive.Entry{Index: uint64(i + 1), Data: data}); err != nil {
			t.Fatal(err)
		}
	}
	f.finish()
	found.trim()
	return found.changes
}

func TestFinder(t *testing.T) {
	schema := func(halfLife time.Duration, dimension int, personal bool) command.Collection {
		s := entity.DefaultCollection().Schema
		s.HalfLife, s.Dimension, s.NoInteractions = halfLife, dimension, !personal
		return command.Collection{Name: "c", Schema: s}
	}
	each := func(records ...command.Record) (log [][]byte) {
		for _, r := range records {
			log = append(log, payload(0, r))
		}
		return log
	}
	a, longer, impersonal := schema(time.Hour, 0, true), schema(2*time.Hour, 0, true), schema(time.Hour, 0, false)
	signal, drop := command.Signal{Collection: "c", Type: "view"}, command.DeleteCollection{Name: "c"}
	keyed := func(at time.Duration) []byte {
		return command.EncodeWrites(stamp(at), [][]byte{command.EncodeWrite(command.Write{Key: &command.Key{}, Records: deletions("c", 100)})})
	}
	withNewSecret := func(body byte) []byte {
		others := command.OtherKeys{OfWrite: []command.Key{{Body: [16]byte{body}}}}
		w := command.Write{Key: &command.Key{Hash: [16]byte{1}}, Records: deletions("c", 100), OtherKeys: others}
		return command.EncodeWrites(stamp(time.Hour), [][]byte{command.EncodeWrite(w)})
	}
	part := func(from uint64) []byte {
		p := command.Part{Collection: "c", Source: "s", From: entity.SourcePosition{Lines: from}}
		return payload(0, append([]command.Record{p}, deletions("c", 100)...)...)
	}
	var singles [][]byte
	for i := range 300 {
		at := time.Duration(i) * 10 * time.Second
		singles = append(singles, payload(at, signal), payload(at, command.Delete{Collection: "c"}, command.DeleteUser{Collection: "d", Everywhere: i%2 == 0}))
	}
	for name, c := range map[string]struct {
		log  [][]byte
		want string
	}{
		"slow single deletions among other writes": {singles, "2 c items_deleted 300 [] requested; 2 d users_deleted 300 [] requested"},
		"a pause ends a burst": {
			[][]byte{payload(0, deletions("c", 99)...), payload(61*time.Second, deletions("c", 60)...), payload(121*time.Second, deletions("c", 40)...)},
			"2 c items_deleted 100 [] requested",
		},
		"another secret":   {[][]byte{keyed(0), withNewSecret(0), withNewSecret(1)}, "1 c items_deleted 100 [] requested; 3 c items_deleted 100 [] requested"},
		"a repeated key":   {[][]byte{keyed(0), keyed(time.Hour), keyed(25 * time.Hour)}, "1 c items_deleted 100 [] requested; 3 c items_deleted 100 [] requested"},
		"a repeated part":  {[][]byte{part(0), part(0), part(100)}, "1 c items_deleted 200 [] requested"},
		"reserved":         {[][]byte{payload(0, deletions("__feeds", 100)...)}, ""},
		"an absent one":    {append(each(drop, drop, command.Amend{Collection: a}), payload(0, deletions("c", 100)...)), "1 c collection_deleted 0 [] done"},
		"the default":      {each(command.DeleteCollection{}, command.DeleteCollection{}), "1 default collection_deleted 0 [] done; 2 default collection_deleted 0 [] done"},
		"created again":    {each(a, drop, a), "1 c settings_declared 0 [] requested; 2 c collection_deleted 0 [] done; 3 c settings_declared 0 [] requested"},
		"a repeated PUT":   {each(a, a, longer, longer), "1 c settings_declared 0 [] requested; 3 c settings_changed 0 [half_life] requested"},
		"a refused PUT":    {each(a, signal, longer, longer, a), "1 c settings_declared 0 [] requested; 3 c settings_changed 0 [half_life] probably_refused"},
		"a kept dimension": {each(a, command.Embedding{Collection: "c", Vector: make([]byte, 8)}, schema(time.Hour, 2, true), a), "1 c settings_declared 0 [] requested"},
		"racing and repeated patches": {
			each(a, command.Amend{Collection: impersonal, Version: 1}, command.Amend{Collection: longer, Version: 1}, command.Amend{Collection: impersonal, Version: 2}),
			"1 c settings_declared 0 [] done; 2 c settings_changed 0 [personal_feeds] done",
		},
		"a patch after a PUT that may have been refused": {
			each(signal, longer, command.Amend{Collection: longer, Version: 1, Reweigh: true}),
			"2 c settings_declared 0 [] requested; 3 c settings_declared 0 [] requested",
		},
	} {
		var got []string
		for _, c := range find(t, c.log) {
			got = append(got, fmt.Sprint(c.Index, " ", c.Collection, " ", c.Kind, " ", c.Count, " ", c.Settings, " ", c.Result))
		}
		if got := strings.Join(got, "; "); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

func TestFinder_ConsidersEveryKind(t *testing.T) {
	considered := map[string]uint8{command.ScopeEntry: uint8(command.KindErase), command.ScopeRecord: uint8(command.RecordAgedItem)}
	for _, k := range command.Kinds() {
		if k.Number > considered[k.Scope] {
			t.Errorf("the %s %s is new: add it to the finder if it deletes data or changes settings, and then to this test", k.Scope, k.Name)
		}
	}
}

// Each large deletion is in one row, which begins before it, and not long before it, although clients delete all the time.
func TestFinder_SeparatesLargeDeletionsFromRoutineOnes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		every := rapid.IntRange(1, 90).Draw(t, "seconds between routine deletions")
		var log [][]byte
		second := 0
		advance := func(seconds, large, step int) (first, last uint64) {
			for i := range seconds {
				at := time.Duration(second) * time.Second
				if second%every == 0 {
					log = append(log, payload(at, deletions("c", 1)...))
				}
				if large > 0 && i%step == 0 {
					log = append(log, payload(at, deletions("c", large)...))
					last = uint64(len(log))
					if first == 0 {
						first = last
					}
				}
				second++
			}
			return first, last
		}
		type large struct {
			first, last uint64
			at          time.Time
		}
		var all []large
		for range 2 {
			advance(rapid.IntRange(300, 900).Draw(t, "quiet"), 0, 1)
			l := large{at: time.UnixMilli(stamp(time.Duration(second) * time.Second).Millis())}
			l.first, l.last = advance(rapid.IntRange(1, 200).Draw(t, "duration"), 1000, rapid.IntRange(5, 50).Draw(t, "step"))
			all = append(all, l)
		}
		found := find(t, log)
		for _, l := range all {
			if !slices.ContainsFunc(found, func(c *Change) bool {
				return c.Index <= l.first && c.LastIndex >= l.last && l.at.Sub(c.Time) <= 2*defaults.Pause
			}) {
				t.Fatalf("no row has exactly the deletion %+v", l)
			}
		}
	})
}

func BenchmarkFinder(b *testing.B) {
	records := slices.Repeat([]command.Record{command.Signal{Collection: "films", Item: "item-123456", Type: "view", User: "user-123456", Milli: 1000}}, 100)
	e := archive.Entry{Data: payload(0, append(records, deletions("films", 1)...)...)}
	f := newFinder(defaults, "h", func(*Change) {})
	b.SetBytes(int64(len(e.Data)))
	for b.Loop() {
		if err := f.add(e); err != nil {
			b.Fatal(err)
		}
	}
}
