package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../.ci", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// runner is a directory with a copy of .ci/run whose stages are those of a test.
type runner string

// row matches a row of the table of stages.
var row = regexp.MustCompile(`(?m)^(\w+) +(first|front|back|deep) .*\n`)

// newRunner takes the branches of a case statement over the name of the stage. Every other stage passes. To be quick, the copy
// has only a few stages of each lane, and runs them all at the usual priority.
func newRunner(t *testing.T, stages string) runner {
	t.Helper()
	t.Parallel()
	for _, program := range []string{"bash", "timeout"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed", program)
		}
	}
	r := runner(t.TempDir())
	script := row.ReplaceAllStringFunc(read(t, "run"), func(row string) string {
		if slices.Contains([]string{"format", "lint", "drills", "containers", "mysql", "race", "sweeps", "mutants", "fuzz"}, strings.Fields(row)[0]) {
			return row
		}
		return ""
	})
	r.write(t, ".ci/run", strings.ReplaceAll(script, "run_parts 19", "run_parts 0"))
	r.write(t, ".ci/helpers.sh", read(t, "helpers.sh"))
	r.write(t, ".ci/stages.sh", "set -euo pipefail\nsource .ci/helpers.sh\ncase $1 in\n"+stages+"\nesac\n")
	return r
}

func (r runner) write(t *testing.T, name, text string) {
	t.Helper()
	name = filepath.Join(string(r), name)
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// run runs a command line and checks its exit code. Each pattern must match whole lines of the output.
func (r runner) run(t *testing.T, line string, code int, patterns ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-c", strings.Replace(line, ".ci/run", "bash .ci/run", 1))
	cmd.Dir, cmd.Env = string(r), []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + string(r)}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		t.Fatalf("%s: %v, want exit code %d\n%s", line, err, code, out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(`(?m)^` + pattern + `$`).Match(out) {
			t.Errorf("%s printed nothing like %q:\n%s", line, pattern, out)
		}
	}
	return string(out)
}

func TestRun_SummaryHasTheSkips(t *testing.T) {
	r := newRunner(t, `containers) skip 'no engine' ;;
		mysql) echo 'passed 3' >> "$CI_RECORD"; skip 'no MySQL' ;;`)
	r.run(t, ".ci/run format containers mysql", 0,
		`format +passed +0m\d\ds`,
		`containers +SKIPPED +0m\d\ds\n +SKIPPED: no engine`,
		`mysql +partly SKIPPED +0m\d\ds +3 tests passed\n +SKIPPED: no MySQL`,
		`1 of 3 stages passed in \w+; 2 SKIPPED, wholly or partly`)
}

func TestRun_FailsWithAStageOfAnyLane(t *testing.T) {
	testenv.Slow(t)
	r := newRunner(t, `"$(< failing)") echo "output of $1"; skip 'a part'; false; echo 'passed 1' >> "$CI_RECORD" ;;`)
	for stage, last := range map[string]string{"format": "NOT RUN", "lint": "passed .*", "drills": "passed .*"} {
		r.run(t, "echo "+stage+" > failing; .ci/run", 1, "output of "+stage,
			stage+` +FAILED +0m\d\ds`, ` +to repeat the stage: .ci/run `+stage, `sweeps +`+last)
	}
}

func TestRun_OnlyTheDeepRunHasFreshSeeds(t *testing.T) {
	testenv.Slow(t)
	r := newRunner(t, `mutants) echo "played $CI_FORM $CI_SEED"; ! deep ;;`)
	r.run(t, "CI_SEED=7 .ci/run mutants", 0, "played short 1001")
	r.run(t, "CI_SEED=7 .ci/run deep mutants 2/6", 1, "played deep 7", " +to repeat the stage: CI_SEED=7 .ci/run deep mutants 2/6")
	played := regexp.MustCompile(`played deep \d+`)
	if first := played.FindString(r.run(t, ".ci/run deep mutants", 1)); first == played.FindString(r.run(t, ".ci/run all mutants", 1)) {
		t.Errorf("two deep runs printed %q", first)
	}
}

func TestRun_OnlyTheDeepRunHasTheDeepLane(t *testing.T) {
	testenv.Slow(t)
	r := newRunner(t, `fuzz) echo fuzzed ;;`)
	for _, line := range []string{".ci/run", ".ci/run list"} {
		if out := r.run(t, line, 0, "drills .*"); strings.Contains(out, "fuzz") || strings.Contains(out, "mutants") {
			t.Errorf("%s has a stage of the deep lane:\n%s", line, out)
		}
	}
	r.run(t, ".ci/run fuzz", 64, "the stage fuzz has no short form; use: .ci/run deep fuzz")
	r.run(t, ".ci/run deep", 0, "fuzzed", "fuzz +passed .*")
	r.run(t, ".ci/run parts", 0, "fuzz 1/3")
}

func TestRun_SlicesCoverAStageOnce(t *testing.T) {
	testenv.Slow(t)
	r := newRunner(t, `*) printf 'item-%s\n' {z..a} | slice ;;`)
	items := func(args string) []string {
		return slices.Sorted(slices.Values(regexp.MustCompile(`item-\w`).FindAllString(r.run(t, ".ci/run deep "+args, 0), -1)))
	}
	parts := regexp.MustCompile(`mutants .*`).FindAllString(r.run(t, ".ci/run parts", 0, "format", "mutants 2/6"), -1)
	if got, want := items(strings.Join(parts, " ")), items("mutants"); len(want) != 26 || !slices.Equal(got, want) {
		t.Errorf("%v have %v, want %v", parts, got, want)
	}
	r.run(t, ".ci/run deep mutants 27/27", 1, "slice 27/27 of this stage is empty")
	for _, args := range []string{"deep mutants 7/6", "deep mutants 0/6", "deep 1/2", "deep format 1/2", "mutants 1/2", "mutant"} {
		r.run(t, ".ci/run "+args, 64)
	}
}

// A function without a row in the table would never run.
func TestRun_HasEveryStage(t *testing.T) {
	var listed, defined []string
	for _, m := range row.FindAllStringSubmatch(read(t, "run"), -1) {
		listed = append(listed, m[1])
	}
	for _, m := range regexp.MustCompile(`(?m)^stage_(\w+)\(\)`).FindAllStringSubmatch(read(t, "stages.sh"), -1) {
		defined = append(defined, m[1])
	}
	slices.Sort(listed)
	slices.Sort(defined)
	if !slices.Equal(listed, defined) {
		t.Errorf(".ci/run lists %v, but .ci/stages.sh defines %v", listed, defined)
	}
}

func TestHelpers_FindGoroutinesAndFuzzTargets(t *testing.T) {
	r := newRunner(t, `race) concurrent_packages | xargs echo found ;; fuzz) fuzz_targets | xargs echo found ;;`)
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	for name, text := range map[string]string{
		"a/a.go":          "\tgo s.serve()\n",
		"b/b.go":          "\tstart := func() { go func() {}() }\n",
		"c/c.go":          "\twg.Go(f)\n",
		"d/d_test.go":     "\ttime.AfterFunc(d, f)\nfunc FuzzD(f *testing.F) {\n",
		"prose/prose.go":  "// Entries go to the log.\n",
		"other/go.mod":    "module other\n",
		"other/o_test.go": "\tgo f()\nfunc FuzzO(f *testing.F) {\n",
	} {
		r.write(t, name, text)
	}
	r.run(t, "git init -q; .ci/run deep race fuzz", 0, "found ./a ./b ./c ./d", "found ./d FuzzD")
}
