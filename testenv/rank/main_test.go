package main

import (
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestQuality_FailsBelowTheFloor(t *testing.T) {
	for _, tt := range []struct {
		figure float64
		fails  bool
	}{{0.5, false}, {0.499, true}, {math.NaN(), true}} {
		var rows table
		rows.quality("figure", 0.5, tt.figure, "")
		if (rows.missed != nil) != tt.fails {
			t.Errorf("%v with a floor of 0.5: error %v, want one: %t", tt.figure, rows.missed, tt.fails)
		}
	}
}

func TestRun_FailsWithoutData(t *testing.T) {
	if err := run(t.TempDir(), false, false); err == nil || !strings.Contains(err.Error(), "corpus.jsonl.gz") {
		t.Errorf("run = %v, want an error that names the missing file", err)
	}
}

func TestReadTSV_RefusesMalformedFiles(t *testing.T) {
	for content, want := range map[string]string{
		"":            "has 0 records",
		"1\ta\n":      "has 1 records",
		"1\ta\n2 b\n": "line 2 has 1 columns",
	} {
		name := filepath.Join(t.TempDir(), "queries.tsv")
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readTSV(name, 2, 2); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("readTSV(%q) = %v, want an error with %q", content, err, want)
		}
	}
}
