package crypt

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"filippo.io/age"
	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/testenv"
)

const secret = "a secret row"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newKey() (*Recipients, *Identities) {
	key := must(age.GenerateX25519Identity()) //nolint:staticcheck // Existing stores have such keys.
	name := []string{key.Recipient().String()}
	return must(ParseRecipients(name)), &Identities{keys: []age.Identity{key}, public: name}
}

func fileOf(text string) api.SnapshotFile {
	sum := blake3.Sum256([]byte(text))
	return api.SnapshotFile{Name: "1.sst", Bytes: int64(len(text)), Sum: hex.EncodeToString(sum[:])}
}

type source string

func (s source) Open(context.Context, api.SnapshotFile) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(string(s))), nil
}

func save(t *testing.T, to backup.Store, id int, text string) (backup.Saved, error) {
	f := fileOf(text)
	s := api.Snapshot{ID: fmt.Sprintf("%032x", id), History: "0123abcd", Index: 1, Until: time.UnixMilli(1e12), Bytes: f.Bytes, Files: []api.SnapshotFile{f}}
	return (&backup.Saver{To: to}).Save(t.Context(), s, source(text), time.Now())
}

func objectOf(dir backup.Dir, text string) string {
	sum := fileOf(text).Sum
	return filepath.Join(dir.Path, subtree, "objects", sum[:2], sum)
}

func write(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("error %v, want one with %q", err, part)
		}
	}
}

func noPlaintext(t *testing.T, dir backup.Dir) {
	t.Helper()
	for _, e := range must(dir.List(t.Context(), "")) {
		if bytes.Contains(must(os.ReadFile(filepath.Join(dir.Path, e.Name))), []byte(secret)) {
			t.Errorf("%s has plaintext", e.Name)
		}
	}
}

func TestStore_FilesAreThoseOfAge(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	hybrid := must(age.GenerateHybridIdentity())
	name := []string{hybrid.Recipient().String()}
	r, ids := newKey()
	for r, ids := range map[*Recipients]*Identities{r: ids, must(ParseRecipients(name)): {[]age.Identity{hybrid}, name}} {
		dir := backup.Dir{Path: t.TempDir()}
		for _, size := range []int{1, chunkBytes - 1, chunkBytes, chunkBytes + 1, readBytes - int(r.overhead) - tagBytes, 2 * chunkBytes, 5*chunkBytes + 7} {
			text := strings.Repeat(secret, size)[:size]
			must(save(t, New(dir, Keys{Recipients: r}), size, text))
			if again := must(save(t, New(dir, Keys{}), size+1e7, text)); again.NewBytes != 0 || again.CheckedBytes != int64(size) {
				t.Errorf("%d bytes, saved again without keys: %d new, %d checked", size, again.NewBytes, again.CheckedBytes)
			}
			var got strings.Builder
			if err := backup.Read(t.Context(), New(dir, Keys{Identities: ids}), fileOf(text), &got); err != nil || got.String() != text {
				t.Errorf("%d bytes: read %d, %v", size, got.Len(), err)
			}
			file := must(os.ReadFile(objectOf(dir, text)))
			if plain := must(io.ReadAll(must(age.Decrypt(bytes.NewReader(file[:len(file)-32]), ids.keys...)))); string(plain) != text {
				t.Errorf("%d bytes: age decrypts %d", size, len(plain))
			}
		}
		noPlaintext(t, dir)
	}
}

func TestStore_DamageIsFoundAndRepairedWithoutTheIdentity(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r, ids := newKey()
	dir, other := backup.Dir{Path: t.TempDir()}, strings.ToUpper(secret)
	must(save(t, New(dir, Keys{Recipients: r}), 2, other))
	all := []backup.Backup{must(save(t, New(dir, Keys{}), 1, secret)).Backup}
	sound := must(os.ReadFile(objectOf(dir, secret)))
	flip := func(i int) []byte {
		b := bytes.Clone(sound)
		b[i] ^= 1
		return b
	}
	for name, data := range map[string][]byte{
		"header": flip(40), "payload": flip(len(sound) - 40), "sum": flip(len(sound) - 1), "short": sound[:len(sound)-1], "empty": nil,
		"long": append(slices.Clip(sound), 0), "plaintext": []byte(secret), "another file": must(os.ReadFile(objectOf(dir, other))),
	} {
		write(t, objectOf(dir, secret), data)
		for _, keys := range []Keys{{}, {Identities: ids}} {
			if damaged, err := backup.Verify(t.Context(), New(dir, keys), all, func(backup.Progress) {}); err != nil || len(damaged) != 1 {
				t.Errorf("%s: %v, %v", name, damaged, err)
			}
		}
		to := backup.Dir{Path: t.TempDir()}
		_, err := backup.Copy(t.Context(), New(to, Keys{Recipients: r}), New(dir, Keys{}), all[0], nil)
		if _, damaged := errors.AsType[*backup.DamagedError](err); !damaged {
			t.Errorf("%s: copy: %v", name, err)
		}
		if _, err := os.Stat(objectOf(to, secret)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: the damage was copied: %v", name, err)
		}
		if saved := must(save(t, New(dir, Keys{}), 3, secret)); len(saved.Repaired) != 1 {
			t.Errorf("%s: repaired %v", name, saved.Repaired)
		}
		if err := backup.Read(t.Context(), New(dir, Keys{Identities: ids}), fileOf(secret), io.Discard); err != nil {
			t.Errorf("%s: after the repair: %v", name, err)
		}
	}
}

func TestStore_KeepsNothingOfASourceThatFails(t *testing.T) {
	t.Parallel()
	r, _ := newKey()
	s := New(backup.Dir{Path: t.TempDir()}, Keys{Recipients: r})
	for _, broken := range []error{io.ErrUnexpectedEOF, io.ErrClosedPipe} {
		from := iotest.DataErrReader(io.MultiReader(strings.NewReader(secret), iotest.ErrReader(broken)))
		if err := s.Put(t.Context(), "log/a", from, int64(len(secret))); !errors.Is(err, broken) {
			t.Errorf("error %v, want %v", err, broken)
		}
	}
	if has := must(s.List(t.Context(), "log/")); len(has) > 0 {
		t.Errorf("stored: %v", has)
	}
}

func TestStore_NeverMixes(t *testing.T) {
	t.Parallel()
	r, _ := newKey()
	stranger, _ := newKey()
	plain, dir := backup.Dir{Path: t.TempDir()}, backup.Dir{Path: t.TempDir()}
	must(save(t, New(plain, Keys{}), 1, secret))
	_, err := save(t, New(plain, Keys{Recipients: r}), 2, secret)
	wantError(t, err, "is not encrypted")

	// These commands found the store empty, before another one encrypted it.
	early := []*Store{New(dir, Keys{}), New(dir, Keys{Recipients: stranger})}
	for _, s := range early {
		must(s.Recipients(t.Context()))
	}
	must(save(t, New(dir, Keys{Recipients: r}), 1, secret))
	for _, s := range early {
		if _, err := save(t, s, 2, secret+"2"); !errors.Is(err, errChanged) {
			t.Errorf("a save that began earlier: %v", err)
		}
	}
	if _, err := save(t, dir, 2, secret); err == nil { // as a version without encryption does
		t.Error("a plain save succeeded")
	}
	if _, err := backup.Find(t.Context(), dir, ""); !errors.Is(err, backup.ErrEncrypted) {
		t.Errorf("a member gets %v", err)
	}
	noPlaintext(t, dir)

	// Somebody replaces the markers with those for one more recipient.
	both := must(ParseRecipients(append(r.Names(), stranger.Names()...)))
	for i, name := range r.markers() {
		if err := errors.Join(dir.Remove(t.Context(), name), writeMarker(t.Context(), dir, both.markers()[i], both)); err != nil {
			t.Fatal(err)
		}
		_, err = save(t, New(dir, Keys{Recipients: r}), 2, secret)
		wantError(t, err, stranger.String(), "not for "+r.String())
	}
}

func TestStore_SurvivesTheLossOfItsMarkers(t *testing.T) {
	t.Parallel()
	r, _ := newKey()
	dir := backup.Dir{Path: t.TempDir()}
	must(save(t, New(dir, Keys{Recipients: r}), 1, secret))
	for _, name := range r.markers() { // The second round shows that the first has repaired its marker.
		write(t, filepath.Join(dir.Path, name), []byte("{}"))
		var warning string
		if saved := must(save(t, New(dir, Keys{Warn: func(w string) { warning = w }}), 2, secret)); saved.NewBytes != 0 || !strings.Contains(warning, name) {
			t.Errorf("without %s: %d new bytes, warning %q", name, saved.NewBytes, warning)
		}
	}
	for _, name := range r.markers() {
		if err := dir.Remove(t.Context(), name); err != nil {
			t.Fatal(err)
		}
	}
	_, err := save(t, New(dir, Keys{}), 3, secret)
	wantError(t, err, "damaged or missing")
	must(save(t, New(dir, Keys{Recipients: r}), 3, secret))
	must(save(t, New(dir, Keys{}), 4, secret))
	noPlaintext(t, dir)
}

func TestStore_EncryptsTheLog(t *testing.T) {
	t.Parallel()
	r, ids := newKey()
	ctx, dir, to := t.Context(), backup.Dir{Path: t.TempDir()}, backup.Dir{Path: t.TempDir()}
	all := []backup.Backup{must(save(t, New(dir, Keys{Recipients: r}), 1, secret)).Backup}
	from, f := New(dir, Keys{}), fileOf(secret)
	s := archive.Segment{History: all[0].History, After: 1, Last: 2, Until: time.UnixMilli(2e12).UTC(), Sum: f.Sum, Bytes: f.Bytes}
	if err := archive.Put(ctx, from, s, strings.NewReader(secret)); err != nil {
		t.Fatal(err)
	}
	noPlaintext(t, dir)
	if n, damage, err := archive.Verify(ctx, from, all, nil); n != 1 || len(damage) > 0 || err != nil {
		t.Errorf("%d segments, %v, %v", n, damage, err)
	}
	latest := archive.Target{Latest: true}
	plan := must(archive.Choose(all, must(archive.List(ctx, from)), latest))
	must(archive.CopyLog(ctx, New(to, Keys{Recipients: r}), from, plan, latest, nil, nil))
	var got strings.Builder
	if err := archive.Read(ctx, New(to, Keys{Identities: ids}), s, &got); err != nil || got.String() != secret {
		t.Errorf("the copy has %q, %v", got.String(), err)
	}
	path := filepath.Join(dir.Path, subtree, s.Name())
	write(t, path, make([]byte, len(must(os.ReadFile(path)))))
	if _, damage, err := archive.Verify(ctx, from, all, nil); len(damage) != 1 || err != nil {
		t.Errorf("after damage: %v, %v", damage, err)
	}
}
