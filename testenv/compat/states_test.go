//go:build soak

package compat

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Each release applies the part of the recorded log that it supports, and gets the recorded outcomes and digests. Package replay
// shows the same for this version, so every version agrees with every other.
func TestSoak_ReleasesComputeTheRecordedStates(t *testing.T) {
	t.Parallel()
	log := slices.Collect(strings.Lines(readFile(t, "replay/testdata/log.txt")))
	recorded := map[string]string{} // by step and subject
	for line := range strings.Lines(readFile(t, "replay/testdata/states.txt")) {
		about, value := splitFact(line)
		recorded[about] = value
	}
	for _, r := range builtReleases() {
		t.Run(r.commit, func(t *testing.T) {
			end := len(log)
			for end > 0 && !strings.HasPrefix(log[end-1], r.phase+" ") {
				end--
			}
			if end == 0 {
				t.Fatalf("the recorded log has no steps of release %s", r.commit)
			}
			play := exec.Command(playerOf(t, r.commit))
			play.Stdin, play.Stderr = strings.NewReader(strings.Join(log[:end], "")), t.Output()
			facts, err := play.Output()
			if err != nil {
				t.Fatalf("the release does not apply the log: %v", err)
			}
			var differ []string
			digests := 0
			for line := range strings.Lines(string(facts)) {
				about, value := splitFact(line)
				if strings.HasSuffix(about, "\tdigest") {
					digests++
				}
				if value != recorded[about] && !slices.ContainsFunc(r.otherSubjects, func(s string) bool { return strings.HasSuffix(about, "\t"+s) }) {
					differ = append(differ, about)
					t.Logf("%s: the release has %s, recorded is %s", about, value, recorded[about])
				}
			}
			if digests != end || !slices.Equal(differ, r.otherFacts) {
				t.Errorf("%d digests after %d steps; the facts that differ are %q, want %q", digests, end, differ, r.otherFacts)
			}
		})
	}
}

// splitFact returns the step and the subject of a fact, and its value.
func splitFact(line string) (about, value string) {
	i := strings.LastIndexByte(line, '\t')
	return line[:i], strings.TrimSpace(line[i+1:])
}

// playerOf builds the program replay/play with the packages of a release.
func playerOf(t *testing.T, commit string) string {
	t.Helper()
	here, err := filepath.Abs("replay")
	if err != nil {
		t.Fatal(err)
	}
	source := Source(t, commit)
	there := filepath.Join(source, "testenv", "compat", "replay")
	files := map[string]string{"version.go": "testdata/version-" + commit + ".txt", "log.go": "log.go", "play.go": "play.go", "play/main.go": "play/main.go"}
	if AtLeast(commit, Release010) {
		files["shards.go"] = "shards.go"
	}

	replace := map[string]string{}
	for name, ours := range files {
		adapted := filepath.Join(t.TempDir(), "adapted.go")
		if err := os.WriteFile(adapted, []byte(withImportsOf(t, source, readFile(t, here, ours))), 0o600); err != nil {
			t.Fatal(err)
		}
		replace[filepath.Join(there, name)] = adapted
	}

	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	overlay, program := filepath.Join(t.TempDir(), "overlay.json"), filepath.Join(t.TempDir(), "play")
	if err := os.WriteFile(overlay, text, 0o600); err != nil {
		t.Fatal(err)
	}
	run(t, source, "go", "build", "-buildvcs=false", "-ldflags=-w", "-overlay", overlay, "-o", program, "./testenv/compat/replay/play")
	return program
}

var daemonImport = regexp.MustCompile(`tidaldb/tidal/(daemon/[a-z/]+)"`)

// withImportsOf rewrites the imports in the Go source text to the paths that those packages have in tree.
func withImportsOf(t *testing.T, tree, text string) string {
	t.Helper()
	for _, m := range daemonImport.FindAllStringSubmatch(text, -1) {
		text = strings.ReplaceAll(text, m[1]+`"`, packageIn(t, tree, m[1])+`"`)
	}
	return text
}
