package auth

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/auth/authtest"
)

func write(t *testing.T, mode os.FileMode, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(path, mode); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestPeerKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), "peer.key")
	if err := MakePeerKey(path, rand.Reader); err != nil {
		t.Fatal(err)
	}
	keys, err := ReadPeerKeys(path)
	if err != nil || len(keys) != 1 || len(keys[0]) != 2*PeerKeyBytes || strings.Trim(keys[0], "0") == "" {
		t.Fatalf("read %q, %v", keys, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v; want 0600", info.Mode(), err)
	}
	if err := MakePeerKey(path, rand.Reader); !errors.Is(err, fs.ErrExist) {
		t.Errorf("made over the old one: %v", err)
	}
	if again, err := ReadPeerKeys(path); err != nil || !slices.Equal(again, keys) {
		t.Errorf("then it is %q, %v", again, err)
	}
}

func TestReadSecret_Refuses(t *testing.T) {
	secret := strings.Repeat("s", PeerKeyBytes)
	for _, tc := range []struct {
		name, path, want string
	}{
		{"readable by others", write(t, 0o644, secret), "mode 0644"},
		{"writable by the group", write(t, 0o660, secret), "mode 0660"},
		{"too short", write(t, 0o600, secret[1:]), "31 bytes"},
		{"too long", write(t, 0o600, secret+"\n"), "33 bytes"},
		{"empty", write(t, 0o600, ""), "0 bytes"},
		{"too many keys", write(t, 0o600, strings.Repeat(secret, maxPeerKeys+1)), "288 bytes"},
		{"missing", filepath.Join(t.TempDir(), "none"), "no such file"},
		{"a directory", t.TempDir(), "not a regular file"},
	} {
		_, err := ReadPeerKeys(tc.path)
		if e, ok := errors.AsType[*FileError](err); !ok || e.Path != tc.path || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", tc.name, err, tc.want)
		}
		if err != nil && strings.Contains(err.Error(), "sss") {
			t.Errorf("%s: the secret is in %q", tc.name, err)
		}
	}
	for _, mode := range []os.FileMode{0o400, 0o600, 0o440, 0o640} {
		if _, err := ReadPeerKeys(write(t, mode, secret)); err != nil {
			t.Errorf("mode %04o: %v", mode, err)
		}
	}
}

func TestFiles_AsPowerShellSavesThem(t *testing.T) {
	dir := t.TempDir()
	ca := authtest.NewCA(t, dir, "ca")
	files := TLSFiles{Cert: filepath.Join(dir, "cert"), Key: filepath.Join(dir, "key"), CA: ca.File, Hosts: []string{"a.example"}}
	ca.Issue(files.Cert, files.Key, time.Hour, files.Hosts...)
	password := write(t, 0o600, " pässword \n")
	authtest.SaveAsPowerShell(t, files.Cert, files.Key, files.CA, password)

	for _, err := range files.Check() {
		t.Error(err)
	}
	if got, err := ReadPassword(password); err != nil || got != " pässword " {
		t.Errorf("the password is read as %q, %v", got, err)
	}
}
