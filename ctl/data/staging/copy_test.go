package staging

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// testStore is a store with one history, whose full backup is at index 10.
type testStore struct {
	backup.Dir
	history string
	began   time.Time
}

// content is a backup.Source with one file.
type content string

func (c content) Open(context.Context, api.SnapshotFile) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(string(c))), nil
}

func sumOf(data []byte) string {
	sum := blake3.Sum256(data)
	return hex.EncodeToString(sum[:])
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newStore returns a store whose ids consist of the hex digit.
func newStore(t *testing.T, digit string) testStore {
	t.Helper()
	return newHistory(t, t.TempDir(), digit)
}

// newHistory is like newStore, but adds the history to the store in dir.
func newHistory(t *testing.T, dir, digit string) testStore {
	t.Helper()
	id := strings.Repeat(digit, 32)
	s := testStore{Dir: backup.Dir{Path: dir}, history: id, began: time.Date(2026, 12, 25, 12, 0, 0, 0, time.UTC)}

	file := api.SnapshotFile{Name: "000001.sst", Bytes: 32, Sum: sumOf([]byte(id))}
	snapshot := api.Snapshot{ID: id, ClusterID: id, History: id, Index: 10, Bytes: 32, Files: []api.SnapshotFile{file}, Stamp: s.began, Until: s.began}
	snapshot.Capabilities = []string{"base", "future"}
	_, err := backup.Save(t.Context(), s, snapshot, content(id), s.began, nil)
	must(t, err)
	return s
}

// activate appends a segment with one entry, which activates c.
func (s testStore) activate(t *testing.T, index uint64, c ident.Capabilities) {
	t.Helper()
	payload := command.EncodeFeature(c)
	file := binary.LittleEndian.AppendUint64([]byte(archive.EntriesHeader), 1)
	file = binary.LittleEndian.AppendUint64(file, index)
	file = binary.LittleEndian.AppendUint32(append(file, 0), uint32(len(payload)))
	file = append(file, payload...)

	until := s.began.Add(time.Duration(index) * time.Second)
	segment := archive.Segment{History: s.history, After: index - 1, Last: index, Until: until, Sum: sumOf(file), Bytes: int64(len(file))}
	must(t, archive.Put(t.Context(), s, segment, bytes.NewReader(file)))
}

// erase records the deletion of a user at index.
func (s testStore) erase(t *testing.T, index uint64, user byte) {
	t.Helper()
	at := s.began.Add(time.Hour)
	set := entity.Erasures{{User: entity.User{user}, Deletion: entity.Deletion{Stamp: ident.MakeStamp(at.UnixMilli())}}}
	must(t, archive.PutErasures(t.Context(), s, archive.Segment{History: s.history, After: index - 1, Last: index, Until: at}, set))
}

func (s testStore) locate(t *testing.T, target string) Point {
	t.Helper()
	p, _, err := Locate(t.Context(), s.Path+"@"+target, nil)
	must(t, err)
	return p
}

// filesIn returns the contents of the files in dir by name.
func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	entries, err := backup.Dir{Path: dir}.List(t.Context(), "")
	must(t, err)

	files := map[string]string{}
	for _, e := range entries {
		text, err := os.ReadFile(filepath.Join(dir, e.Name))
		must(t, err)
		if strings.HasPrefix(e.Name, "backups/") {
			text = nil // A description records how many bytes were transferred.
		}
		files[e.Name] = string(text)
	}
	return files
}

func TestLocate_ListsTheCapabilitiesUpToThePoint(t *testing.T) {
	t.Parallel()
	s := newStore(t, "a")
	s.activate(t, 11, ident.CapShards)
	s.activate(t, 12, 1<<60)

	for target, want := range map[string][]string{
		"aaaa":     {"base", "future"},
		"index=11": {"base", "future", "shards"},
		"latest":   {"base", "future", "shards", "bit60"},
	} {
		if got := s.locate(t, target).Capabilities; !slices.Equal(got, want) {
			t.Errorf("@%s needs %v, want %v", target, got, want)
		}
	}
	if got, want := s.locate(t, "latest").Unsupported(), []string{"future", "bit60"}; !slices.Equal(got, want) {
		t.Errorf("%v are unsupported, want %v", got, want)
	}
}

func TestCopy_GivesTheSameResultWhateverTheDirectoryHeld(t *testing.T) {
	t.Parallel()
	s, other := newStore(t, "a"), newStore(t, "b")
	for _, store := range []testStore{s, other} {
		store.activate(t, 11, ident.CapShards)
		store.activate(t, 12, ident.CapReset)
		store.erase(t, 13, store.history[0])
	}

	p, fresh := s.locate(t, "index=11"), t.TempDir()
	must(t, Copy(t.Context(), s.Path, nil, p, fresh))
	want := filesIn(t, fresh)
	if got := want[api.StagedTargetFile]; got != "index=11\n" {
		t.Errorf("the target is %q", got)
	}

	for name, prepare := range map[string]func(dir string) error{
		"another store": func(dir string) error { return Copy(t.Context(), other.Path, nil, other.locate(t, "index=11"), dir) },
		"a later point": func(dir string) error { return Copy(t.Context(), s.Path, nil, s.locate(t, "latest"), dir) },
		"a corrupt copy": func(dir string) error {
			must(t, Copy(t.Context(), s.Path, nil, p, dir))
			return os.WriteFile(filepath.Join(dir, backup.ObjectName(sumOf([]byte(s.history)))), make([]byte, 32), 0o600)
		},
	} {
		dir := filepath.Join(t.TempDir(), "copy")
		must(t, prepare(dir))
		must(t, Copy(t.Context(), s.Path, nil, p, dir))
		if got := filesIn(t, dir); !maps.Equal(got, want) {
			t.Errorf("after %s, the copy has %q, want %q", name, got, want)
		}
	}
}

func TestCopy_RefreshesTheErasuresOfACompleteCopyIfItCan(t *testing.T) {
	t.Parallel()
	s, dir := newStore(t, "a"), t.TempDir()
	p := s.locate(t, "latest")
	must(t, Copy(t.Context(), s.Path, nil, p, dir))

	s.erase(t, 11, 1)
	must(t, Copy(t.Context(), s.Path, nil, p, dir))
	must(t, os.RemoveAll(s.Path))
	must(t, Copy(t.Context(), s.Path, nil, p, dir))

	stored, err := archive.ReadErasures(t.Context(), backup.Dir{Path: dir}, archive.Scope{}, nil)
	if err != nil || stored.Users.Users() != 1 {
		t.Errorf("the copy erases %d users, %v; want 1", stored.Users.Users(), err)
	}
	if err := Copy(t.Context(), s.Path, nil, p, t.TempDir()); err == nil {
		t.Error("a new copy of a missing store succeeded")
	}
}

func TestCopy_HasTheLatestPoliciesOfTheStore(t *testing.T) {
	t.Parallel()
	s, dir := newStore(t, "a"), t.TempDir()
	p := s.locate(t, "latest")

	for _, revision := range []uint64{1, 2} { // The second copy finds the first one complete.
		must(t, backup.SavePolicies(t.Context(), s, backup.Policies{BackupPolicies: api.BackupPolicies{Revision: revision}}))
		must(t, Copy(t.Context(), s.Path, nil, p, dir))
		if got, err := backup.ReadPolicies(t.Context(), backup.Dir{Path: dir}); err != nil || got.Revision != revision {
			t.Errorf("the copy has revision %d, %v; want %d", got.Revision, err, revision)
		}
	}
}

func TestStaging_RefusesIfOnlyACorruptFileHasADeletion(t *testing.T) {
	t.Parallel()
	s := newStore(t, "a")
	p := s.locate(t, "latest")
	s.erase(t, 11, 1)
	files, err := archive.ListErasures(t.Context(), s)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(s.Path, files[0].Name()), make([]byte, files[0].Bytes), 0o600))

	dir := t.TempDir()
	_, _, planErr := Locate(t.Context(), s.Path+"@latest", nil)
	for step, err := range map[string]error{"the plan": planErr, "the copy": Copy(t.Context(), s.Path, nil, p, dir)} {
		refused, ok := errors.AsType[*cmderr.RefusedError](err)
		if !ok || refused.Code != "unread_deletions" {
			t.Errorf("%s returned %v, want a refusal", step, err)
		}
	}
	if _, complete := filesIn(t, dir)[api.StagedTargetFile]; complete {
		t.Error("a member would restore from the refused copy")
	}
}

func TestLocate_RefusesIfTheDataThatCouldReplaceACorruptFileIsCorruptToo(t *testing.T) {
	t.Parallel()
	s := newStore(t, "a")
	other := newHistory(t, s.Path, "b")
	set := entity.Erasures{{User: entity.User{1}, Deletion: entity.Deletion{Stamp: 1}}}
	must(t, archive.PutErasures(t.Context(), s, archive.Segment{History: other.history, Last: 10, Until: s.began}, set))
	files, err := archive.ListErasures(t.Context(), s)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(s.Path, files[0].Name()), make([]byte, files[0].Bytes), 0o600))

	s.locate(t, "aaaa") // The other history's backup has the deletion.

	object := backup.ObjectName(sumOf([]byte(other.history)))
	must(t, os.WriteFile(filepath.Join(s.Path, object), make([]byte, len(other.history)), 0o600))
	_, _, err = Locate(t.Context(), s.Path+"@aaaa", nil)
	if refused, ok := errors.AsType[*cmderr.RefusedError](err); !ok || refused.Code != "unread_deletions" {
		t.Errorf("Locate returned %v, want a refusal", err)
	}
}

func TestCopy_RefusesADirectoryThatContainsTheStore(t *testing.T) {
	t.Parallel()
	s := newStore(t, "a")
	before := filesIn(t, s.Path)

	err := Copy(t.Context(), s.Path, nil, s.locate(t, "latest"), filepath.Dir(s.Path))
	if err == nil || !maps.Equal(filesIn(t, s.Path), before) {
		t.Errorf("got %v, want an error and an unchanged store", err)
	}
}
