package main

import (
	"encoding/json"
	"strings"
	"testing"
)

// events turns lines of the form "ACTION TEST OUTPUT" into the output of `go test -json`. The test "-" is the package.
func events(t *testing.T, script string) string {
	t.Helper()
	var all strings.Builder
	for line := range strings.Lines(script) {
		action, rest, _ := strings.Cut(strings.Trim(line, "\t\n"), " ")
		name, output, _ := strings.Cut(rest, " ")
		if output != "" {
			output += "\n"
		}
		e := event{Action: action, Package: "github.com/tidaldb/tidal/p", Test: strings.TrimPrefix(name, "-"), Output: output}
		if err := json.NewEncoder(&all).Encode(e); err != nil {
			t.Fatal(err)
		}
	}
	return all.String()
}

func TestReport(t *testing.T) {
	const passes = `output TestA === RUN   TestA
		output TestA   a_test.go:1: a detail
		pass TestA
		output - PASS
		output - ok p 1s
		pass -`
	for _, c := range []struct{ name, args, events, out, record, err string }{
		{name: "the closing line stays", events: passes, out: "ok p 1s\n", record: "passed 1\n"},
		{name: "verbose", args: "-v", events: passes, out: "=== RUN   TestA\n  a_test.go:1: a detail\nPASS\nok p 1s\n", record: "passed 1\n"},
		{name: "every alternative selects a test", args: "-run Test(A|B)|^TestA$", events: passes, out: "ok p 1s\n", record: "passed 1\n"},
		{name: "an alternative selects none", args: "-run TestA|TestB", events: passes, out: "ok p 1s\n", record: "passed 1\n", err: "-run TestB selects no test"},
		{name: "a subtest is missing", args: "-run TestA/x", events: passes, out: "ok p 1s\n", record: "passed 1\n", err: "-run TestA/x selects no test"},
		{name: "no test", events: "pass -", record: "passed 0\n", err: "ran no test"},
		{name: "a parent of skipped tests has not passed", events: `run TestA
			output TestA/x   a_test.go:1: a detail
			output TestA/x   a_test.go:2: skipped: this needs root
			skip TestA/x
			pass TestA`, record: "skipped p TestA/x: this needs root\npassed 0\n"},
		{name: "a test of another stage is not reported", events: `output TestB   a_test.go:1: a long scenario: it needs -tags soak
			skip TestB
			pass TestA`, record: "passed 1\n"},
		{name: "a failure", events: `output TestA   a_test.go:1: got 1, want 2
			fail TestA
			fail -`, out: "  a_test.go:1: got 1, want 2\n", record: "failed p TestA\npassed 0\n", err: "failed"},
		{name: "a timeout", events: `output TestA panic: test timed out
			fail -`, out: "panic: test timed out\n", record: "passed 0\n", err: "failed"},
		{name: "a build fails", events: `build-output - a.go:1: undefined: x
			fail -`, out: "a.go:1: undefined: x\n", record: "passed 0\n", err: "failed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out, record strings.Builder
			err := report(strings.Fields(c.args), strings.NewReader(events(t, c.events)), &out, &record)
			if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
				t.Errorf("error %v, want %q", err, c.err)
			}
			if out.String() != c.out || record.String() != c.record {
				t.Errorf("printed %q and recorded %q, want %q and %q", &out, &record, c.out, c.record)
			}
		})
	}
}
