//go:build soak

package compat

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv/cluster"
)

var record = flag.String("record", "", "build this `commit` and write its surface to testdata")

func TestSoak_SurfaceOfTheLastReleaseRemains(t *testing.T) {
	t.Parallel()
	if commit := *record; commit != "" {
		lines := surfaceOf(t, Source(t, commit), Program(t, commit, "tidald"), Program(t, commit, "tidalctl"))
		if err := os.WriteFile(surfaceFile(commit), []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	have := surfaceOf(t, root, cluster.Binary(t), cluster.Ctl(t))
	released := strings.Split(strings.TrimSpace(readFile(t, surfaceFile(Latest))), "\n")
	for _, line := range unannounced(t, missing(released, have)) {
		t.Errorf("gone or changed since %s: %s", Latest, line)
	}
	t.Logf("compared the %d lines of %s", len(released), Latest)
}

func surfaceFile(commit string) string { return filepath.Join("testdata", commit+".txt") }

// surface is a set of facts on which a user's program can depend. The first word of a fact is its kind.
type surface map[string]bool

func (s surface) add(format string, args ...any) {
	s[strings.TrimSpace(fmt.Sprintf(format, args...))] = true
}

// surfaceOf returns the sorted surface of a source tree and of the programs that were built from it.
func surfaceOf(t *testing.T, tree, tidald, tidalctl string) []string {
	t.Helper()
	s := surface{}
	s.addTables(t, tree)
	s.addSources(t, tree)
	s.addOpenAPI(t, tidald)
	s.addDocuments(t, tidalctl)
	for _, program := range []string{tidald, tidalctl} {
		s.addCommand(t, program, nil, help(t, program, nil))
	}
	s.addExit(t, tidald, "--no-such-flag")
	s.addExit(t, tidald, "config", "check", "no-such-file.yaml")
	s.addExit(t, tidalctl, "--no-such-flag")
	s.addExit(t, tidalctl, "explain", "no_such_code")

	// A collector that finds nothing would record a list that checks nothing.
	lines := slices.Sorted(maps.Keys(s))
	for kind := range strings.FieldsSeq("command document error event exit flag json metric route schema setting variable") {
		if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, kind+" ") }) {
			t.Fatalf("the surface of %s has no line of the kind %q", tree, kind)
		}
	}
	return lines
}

// missing returns the elements of want that the sorted list have lacks.
func missing(want, have []string) []string {
	return slices.DeleteFunc(slices.Clone(want), func(line string) bool {
		_, found := slices.BinarySearch(have, line)
		return found
	})
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
