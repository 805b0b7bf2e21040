package importer

import (
	"os"
	"strings"
	"testing"
)

func TestRefusedFile_GoesToAStreamOrStaysInMemory(t *testing.T) {
	t.Chdir(t.TempDir())
	var pipe, terminal strings.Builder
	kept := &RefusedFile{KeepAll: true}
	for _, f := range []*RefusedFile{{Path: "-", Out: &pipe}, {Path: "-", Out: &terminal, Terminal: true}, kept} {
		for line := 2 * firstRefusals; line > 0; line-- {
			if err := f.Add(Refusal{Line: line, Reason: "no id", Row: "a\x1b[2J"}); err != nil {
				t.Fatal(err)
			}
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}

	if got := pipe.String(); !strings.HasPrefix(got, "line,reason,row\n10,no id,a\x1b[2J\n9,") {
		t.Errorf("the pipe got %q", got)
	}
	if got := terminal.String(); strings.Contains(got, "\x1b") || strings.Count(got, "no id") != 2*firstRefusals {
		t.Errorf("the terminal got %q", got)
	}
	if len(kept.First) != 2*firstRefusals || kept.First[0].Line != 1 {
		t.Errorf("kept %v, want all rows in the order of their lines", kept.First)
	}
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("the directory has %v (%v), want no file", files, err)
	}
}
