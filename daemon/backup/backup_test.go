package backup

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
)

// files is the source of a snapshot, by name.
type files map[string]string

func (f files) Open(_ context.Context, file api.SnapshotFile) (io.ReadCloser, error) {
	text, ok := f[file.Name]
	if !ok {
		return nil, errors.New("the member is gone")
	}
	return io.NopCloser(strings.NewReader(text)), nil
}

func snapshotOf(id byte, f files, names ...string) api.Snapshot {
	s := api.Snapshot{ID: hex.EncodeToString(bytes.Repeat([]byte{id}, 16)), Index: uint64(id)}
	for _, name := range names {
		sum := blake3.Sum256([]byte(f[name]))
		s.Files = append(s.Files, api.SnapshotFile{Name: name, Bytes: int64(len(f[name])), Sum: hex.EncodeToString(sum[:])})
		s.Bytes += int64(len(f[name]))
	}
	return s
}

func quiet(Progress) {}

var day = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// A file is kept once, whatever contains it, and copied once, also if the command was interrupted.
func TestSave_CopiesOnlyWhatIsNew(t *testing.T) {
	t.Parallel()
	store := Dir{Path: filepath.Join(t.TempDir(), "new", "store")}
	f := files{"1.sst": "one", "2.sst": "two", "same.sst": "one"}
	first, err := Save(t.Context(), store, snapshotOf(1, f, "1.sst", "same.sst"), f, day, quiet)
	if err != nil || first.NewBytes != 3 {
		t.Fatalf("%+v, %v", first, err)
	}
	gone := files{"1.sst": "one"} // the source ends before the second file
	if _, err := Save(t.Context(), store, snapshotOf(2, f, "1.sst", "2.sst"), gone, day, quiet); err == nil {
		t.Fatal("a backup without all of its files")
	}
	if all, err := List(t.Context(), store); err != nil || len(all) != 1 {
		t.Fatalf("%d backups, %v", len(all), err)
	}
	second, err := Save(t.Context(), store, snapshotOf(2, f, "1.sst", "2.sst"), files{"2.sst": "two"}, day.Add(time.Hour), quiet)
	if err != nil || second.NewBytes != 3 {
		t.Fatalf("%+v, %v", second, err)
	}
	for id, want := range map[string]string{"": second.ID, "0101": first.ID, second.ID: second.ID} {
		if b, err := Find(t.Context(), store, id); err != nil || b.ID != want {
			t.Errorf("Find(%q) = %s, %v, want %s", id, b.ID, err, want)
		}
	}
	for _, id := range []string{"0", "ff"} {
		if _, err := Find(t.Context(), store, id); err == nil {
			t.Errorf("Find(%q) found one", id)
		}
	}
}

// What arrives damaged is not stored.
func TestSave_RefusesWhatIsNotTheFile(t *testing.T) {
	t.Parallel()
	store := Dir{Path: t.TempDir()}
	f := files{"1.sst": "one"}
	s := snapshotOf(1, f, "1.sst")
	for _, text := range []string{"two", "on", "ones"} {
		if _, err := Save(t.Context(), store, s, files{"1.sst": text}, day, quiet); err == nil {
			t.Errorf("%q was stored as %q", text, f["1.sst"])
		}
	}
	if all, err := store.List(t.Context(), ""); err != nil || len(all) > 0 {
		t.Errorf("left: %+v, %v", all, err)
	}
	for _, name := range []string{"", "../1.sst", "a/b", `a\b`} {
		s.Files[0].Name = name
		if _, err := Save(t.Context(), store, s, f, day, quiet); err == nil {
			t.Errorf("a file named %q was stored", name)
		}
	}
}

func TestVerify_NamesDamage(t *testing.T) {
	t.Parallel()
	store := Dir{Path: t.TempDir()}
	f := files{"1.sst": "one", "2.sst": "two", "3.sst": "three"}
	b, err := Save(t.Context(), store, snapshotOf(1, f, "1.sst", "2.sst", "3.sst"), f, day, quiet)
	if err != nil {
		t.Fatal(err)
	}
	if damaged, err := Verify(t.Context(), store, []Backup{b, b}, quiet); err != nil || len(damaged) > 0 {
		t.Fatalf("a sound store: %+v, %v", damaged, err)
	}
	if err := errors.Join(os.WriteFile(store.file(ObjectName(b.Files[0].Sum)), []byte("One"), 0o600), os.Remove(store.file(ObjectName(b.Files[1].Sum)))); err != nil {
		t.Fatal(err)
	}
	damaged, err := Verify(t.Context(), store, []Backup{b}, quiet)
	if err != nil || len(damaged) != 2 || damaged[0].Name != ObjectName(b.Files[0].Sum) || damaged[1].Name != ObjectName(b.Files[1].Sum) {
		t.Errorf("%+v, %v", damaged, err)
	}
}

// Prune keeps every file that a backup which stays contains, and what a backup may need that is being written.
func TestPrune(t *testing.T) {
	t.Parallel()
	store := Dir{Path: t.TempDir()}
	f := files{"1.sst": "one", "2.sst": "two", "3.sst": "three"}
	for i, names := range [][]string{{"1.sst", "2.sst"}, {"2.sst"}, {"3.sst"}} {
		if _, err := Save(t.Context(), store, snapshotOf(byte(i+1), f, names...), f, day.Add(time.Duration(i)*time.Hour), quiet); err != nil {
			t.Fatal(err)
		}
	}
	later := time.Now().Add(2 * spareNew)
	for _, step := range []struct {
		name           string
		keep           int
		now            time.Time
		dry            bool
		backups, files int
	}{
		{"dry", 2, later, true, 1, 1},
		{"files of today stay", 2, time.Now(), false, 1, 0},
		{"files of yesterday go", 2, later, false, 0, 1},
		{"more than there are", 9, later, false, 0, 0},
		{"all but one", 1, later, false, 1, 1},
	} {
		p, err := (&Pruner{Store: store, Keep: step.keep, Dry: step.dry}).Prune(t.Context(), step.now)
		if err != nil || len(p.Backups) != step.backups || p.Files != step.files {
			t.Errorf("%s: %d backups and %d files, want %d and %d; %v", step.name, len(p.Backups), p.Files, step.backups, step.files, err)
		}
		all, err := List(t.Context(), store)
		if err != nil {
			t.Fatal(err)
		}
		if damaged, err := Verify(t.Context(), store, all, quiet); err != nil || len(damaged) > 0 {
			t.Fatalf("%s: %+v, %v", step.name, damaged, err)
		}
	}
}

// Two backups at once store the same files, and both are whole.
func TestSave_TwoAtOnce(t *testing.T) {
	t.Parallel()
	store := Dir{Path: t.TempDir()}
	f := files{"1.sst": strings.Repeat("one", 1<<16), "2.sst": "two"}
	var saving sync.WaitGroup
	for i := range 8 {
		saving.Go(func() {
			if _, err := Save(t.Context(), store, snapshotOf(byte(i+1), f, "1.sst", "2.sst"), f, day, quiet); err != nil {
				t.Error(err)
			}
		})
	}
	saving.Wait()
	all, err := List(t.Context(), store)
	if err != nil || len(all) != 8 {
		t.Fatalf("%d backups, %v", len(all), err)
	}
	if damaged, err := Verify(t.Context(), store, all, quiet); err != nil || len(damaged) > 0 {
		t.Errorf("%+v, %v", damaged, err)
	}
}

// A backup of any release can be read forever.
func TestList_ReadsItsFixture(t *testing.T) {
	t.Parallel()
	const fixture = `{
  "id": "7c1f20aa7c1f20aa7c1f20aa7c1f20aa",
  "cluster_id": "8f29d7a6f1eaf284a378b921c43a254c",
  "member": "us-west",
  "version": "0.1.0",
  "term": 3,
  "index": 300,
  "bytes": 3,
  "files": [
    {
      "name": "000007.sst",
      "bytes": 3,
      "blake3": "f2e897eed7d206cd855d441598fa521abc75aa96953e97c030c9612c30c1293d"
    }
  ],
  "taken_at": "2026-01-01T00:00:00Z",
  "new_bytes": 3
}`
	want := Backup{TakenAt: day, NewBytes: 3, Snapshot: api.Snapshot{
		ID: "7c1f20aa7c1f20aa7c1f20aa7c1f20aa", ClusterID: "8f29d7a6f1eaf284a378b921c43a254c", Member: "us-west", Version: "0.1.0", Term: 3, Index: 300, Bytes: 3,
		Files: []api.SnapshotFile{{Name: "000007.sst", Bytes: 3, Sum: "f2e897eed7d206cd855d441598fa521abc75aa96953e97c030c9612c30c1293d"}},
	}}
	store := Dir{Path: t.TempDir()}
	if err := store.Put(t.Context(), "backups/7c1f20aa.json", strings.NewReader(fixture), int64(len(fixture))); err != nil {
		t.Fatal(err)
	}
	all, err := List(t.Context(), store)
	if err != nil || len(all) != 1 || !reflect.DeepEqual(all[0], want) {
		t.Errorf("%+v, %v, want %+v", all, err, want)
	}
	if text, err := json.MarshalIndent(want, "", "  "); err != nil || string(text) != fixture {
		t.Errorf("it is written as %s, %v", text, err)
	}
}

// A backup has all data of a cluster, so not every user of the machine may read it.
func TestDir_IsNotForEveryUser(t *testing.T) {
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	f := files{"1.sst": "one"}
	if _, err := Save(t.Context(), Dir{Path: store}, snapshotOf(1, f, "1.sst"), f, day, quiet); err != nil {
		t.Fatal(err)
	}
	err := filepath.WalkDir(store, func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err == nil && info.Mode().Perm()&0o007 != 0 {
			t.Errorf("%s has mode %s", name, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
