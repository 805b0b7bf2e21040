package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestDocsMan_HasEveryCommand(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "man")
	root := newRoot()
	root.SetArgs([]string{"docs", "man", "--dir", dir})
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	var pages []string
	for file, wants := range map[string][]string{
		"tidald.1":         {`.TH "TIDALD" 1 "" "tidald `, `\fBtidald\-serve\fR(1)`, `.SH "EXIT STATUS"`, "/etc/tidal/tidal.yaml"},
		"tidald-serve.1":   {`\fB\-\-data\-dir\fR`, "TIDAL_CONFIG", `\fBtidald\fR(1)`},
		"tidald-dev.1":     {"members, 1 to 7 (default 3)"},
		"tidald-config.1":  {`.SH "TIDALD CONFIG CHECK"`},
		"tidald-wal.1":     {`.SH "TIDALD WAL VERIFY"`},
		"tidald-inspect.1": {"tidald inspect DIR"},
	} {
		pages = append(pages, filepath.Join(dir, file))
		text, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range wants {
			if !strings.Contains(string(text), want) {
				t.Errorf("%s lacks %s", file, want)
			}
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "tidald-docs.1")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the hidden command docs has a page: %v", err)
	}
	t.Run("mandoc", func(t *testing.T) {
		if _, err := exec.LookPath("mandoc"); err != nil {
			t.Skip("mandoc is not installed")
		}
		if out, err := exec.CommandContext(t.Context(), "mandoc", append([]string{"-T", "lint", "-W", "error"}, pages...)...).CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
}

func TestDocsMan_NeedsADirectory(t *testing.T) {
	root := newRoot()
	root.SetArgs([]string{"docs", "man"})
	err := root.Execute()
	if e, ok := errors.AsType[*exitError](err); !ok || e.code != exitUsage {
		t.Errorf("tidald docs man = %v, want a usage error", err)
	}
}
