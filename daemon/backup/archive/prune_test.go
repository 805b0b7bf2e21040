package archive

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
)

// fourBackups returns a store with backups at the indexes 1, 3, 5 and 7, and a segment for each entry up to 9.
func fourBackups(t *testing.T) process {
	t.Helper()
	store := process{memory: newMemory()}
	fill(t, store, 9)
	for _, index := range []int{3, 5, 7} {
		if _, err := save(t.Context(), store, history, index); err != nil {
			t.Fatal(err)
		}
	}
	return store
}

// objectAt returns the name of the only file in the backup at an index.
func objectAt(index string) string {
	sum := sumOf(history + index)
	return "objects/" + sum[:2] + "/" + sum
}

// segmentAfter returns the name of the segment with the entry that follows an index.
func segmentAfter(index int) string {
	s, _ := segmentOf(history, index, index+1)
	return s.Name()
}

func backupIndexes(t *testing.T, store backup.Store) (indexes []uint64) {
	t.Helper()
	c, err := backup.Scan(t.Context(), store)
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range c.Backups {
		indexes = append(indexes, b.Index)
	}
	return indexes
}

// countReads returns store with a counter for the reads of each data file.
func countReads(store process) (process, map[string]int) {
	reads := map[string]int{}
	store.after = func(verb, name string) {
		if verb == "open" && !strings.HasPrefix(name, "backups/") && !strings.HasPrefix(name, "locks/") {
			reads[name]++
		}
	}
	return store, reads
}

func TestPrune_DoesNotCountACorruptBackup(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		policy           Policy
		corrupt, missing []string
		kept             []uint64
		reported         string
	}{
		"nothing is corrupt":       {kept: []uint64{7}},
		"only expired data":        {corrupt: []string{objectAt("5"), segmentAfter(5)}, kept: []uint64{7}},
		"the newest backup":        {corrupt: []string{objectAt("7")}, kept: []uint64{7, 5}, reported: objectAt("7")},
		"its replacement too":      {corrupt: []string{objectAt("7"), objectAt("5")}, kept: []uint64{7, 5, 3}, reported: objectAt("5")},
		"the second of two":        {policy: Policy{Keep: 2}, corrupt: []string{objectAt("5")}, kept: []uint64{7, 5, 3}, reported: objectAt("5")},
		"the base of the period":   {policy: Policy{Within: 3 * time.Minute}, corrupt: []string{objectAt("5")}, kept: []uint64{7, 5, 3}, reported: objectAt("5")},
		"a corrupt segment":        {corrupt: []string{segmentAfter(8)}, kept: []uint64{7, 5}, reported: segmentAfter(8)},
		"a missing segment":        {missing: []string{segmentAfter(7)}, kept: []uint64{7, 5}, reported: "from 8 to 8 are missing"},
		"a missing file":           {missing: []string{objectAt("7")}, kept: []uint64{7, 5}, reported: objectAt("7")},
		"missing, nothing expires": {policy: Policy{Keep: 3}, missing: []string{objectAt("7")}, kept: []uint64{7, 5, 3, 1}, reported: "are missing"},
	} {
		t.Run(name, func(t *testing.T) {
			store := fourBackups(t)
			for _, file := range c.corrupt {
				store.data[file][0] ^= 1
			}
			for _, file := range c.missing {
				delete(store.data, file)
			}

			counted, reads := countReads(store)
			_, err := Prune(t.Context(), counted, c.policy, at(9), false, nil)

			_, isDamage := errors.AsType[*backup.DamagedError](err)
			if c.reported == "" && err != nil || c.reported != "" && (!isDamage || !strings.Contains(err.Error(), c.reported)) {
				t.Errorf("the error is %v, want one that reports %q", err, c.reported)
			}
			if kept := backupIndexes(t, store); !slices.Equal(kept, c.kept) {
				t.Errorf("kept the backups at %v, want %v", kept, c.kept)
			}
			if oldest := int(slices.Min(c.kept)); store.data[segmentAfter(oldest)] == nil {
				t.Errorf("the log after index %d was removed", oldest)
			}
			for file, n := range reads {
				if n > 1 {
					t.Errorf("%s was read %d times", file, n)
				}
			}
		})
	}
}

func TestPrune_ReadsNothingIfNothingExpires(t *testing.T) {
	t.Parallel()
	store := fourBackups(t)
	if err := PutErasures(t.Context(), store, Segment{History: history, Last: 7, Until: at(7)}, nil); err != nil {
		t.Fatal(err)
	}

	counted, reads := countReads(store)
	if _, err := Prune(t.Context(), counted, Policy{Keep: 4}, time.Now(), false, nil); err != nil || len(reads) > 0 {
		t.Errorf("read %v: %v", reads, err)
	}
}

// A prune's lock makes saves wait, and lapses in a bucket that forbids overwrites.
func TestPrune_VerifiesWithoutTheLock(t *testing.T) {
	t.Parallel()
	store := fourBackups(t)
	var calls []string
	store.after = func(verb, name string) { calls = append(calls, verb+" "+name) }
	if _, err := Prune(t.Context(), store, Policy{}, at(9), false, nil); err != nil {
		t.Fatal(err)
	}

	read := slices.Index(calls, "open "+objectAt("7"))
	if locked := slices.Index(calls, "put locks/"); read < 0 || read > locked {
		t.Errorf("the calls are %q", calls)
	}
}

// failingReads is a store whose backup files cannot be opened.
type failingReads struct{ process }

func (s failingReads) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if strings.HasPrefix(name, "objects/") {
		return nil, errCall
	}
	return s.process.Open(ctx, name)
}

func TestPrune_RemovesNothingIfItCannotVerify(t *testing.T) {
	t.Parallel()
	store := fourBackups(t)
	_, err := Prune(t.Context(), failingReads{store}, Policy{}, at(9), false, nil)
	if kept := backupIndexes(t, store); !errors.Is(err, errCall) || len(kept) != 4 {
		t.Errorf("kept the backups at %v: %v", kept, err)
	}
}

func TestPruner_ReliesOnlyOnWhatItsPlanHasVerified(t *testing.T) {
	t.Parallel()
	store := fourBackups(t)
	counted, reads := countReads(store)
	p := NewPruner(counted, Policy{}, at(9), nil)
	if _, err := p.Plan(t.Context()); err != nil {
		t.Fatal(err)
	}

	// This backup arrives while the operator reads the prompt.
	if _, err := save(t.Context(), store, history, 9); err != nil {
		t.Fatal(err)
	}
	store.data[objectAt("9")][0] ^= 1

	clear(reads)
	_, err := p.Apply(t.Context())
	if kept := backupIndexes(t, store); err != nil || len(reads) > 0 || !slices.Equal(kept, []uint64{9, 7}) {
		t.Errorf("kept the backups at %v, and read %v: %v", kept, reads, err)
	}
}
