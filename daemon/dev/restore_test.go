package dev

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestRepeatRestoreWarnings_ReadsWhatEveryMemberHasLoggedSinceTheStart(t *testing.T) {
	members := []api.DevMember{{Name: "a"}, {Name: "b"}, {Name: "c"}}
	f := newFamily(Options{}, filepath.Join(t.TempDir(), "tidal.yaml"), members, nil, nil)
	open := func(name string) *os.File {
		file, err := os.Create(f.logPath(name))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = file.Close() })
		return file
	}
	a, b, c := slog.New(slog.NewTextHandler(open("a"), nil)), slog.New(slog.NewJSONHandler(open("b"), nil)), slog.New(slog.NewTextHandler(open("c"), nil))
	a.Warn("of an earlier run", "backup", "dir")
	newLogs := f.followLogs()
	a.Warn("of another subject", "peer", "b")
	a.Info("of no concern", "backup", "dir")
	b.Warn("it is partial", "member", "b", "backup", "dir")
	b.Warn("it is ignored", "backup", "dir")
	c.Warn("it is ignored", "backup", "dir")
	c.Warn("it is older", "backup", "dir")

	var notes strings.Builder
	repeatRestoreWarnings(newLogs(), &notes)
	if want := "warning: it is partial\nwarning: it is ignored\nwarning: it is older\n"; notes.String() != want {
		t.Errorf("the notes are %q, want %q", notes.String(), want)
	}
}
