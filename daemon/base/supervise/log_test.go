package supervise

import (
	"strings"
	"testing"
)

func TestCauseIn_FindsTheErrorOrTheCrash(t *testing.T) {
	const logged = "time=2026-01-01T00:00:00Z level=WARN msg=\"error: not the cause\"\n"
	for output, want := range map[string]string{
		logged:                          "",
		logged + "error: port in use\n": "port in use",
		"error: 2 problems:\n  first\n  second\n" + logged:      "2 problems: first; second",
		logged + "panic: nil map\n\ngoroutine 1 [running]:\n":   "panic: nil map",
		"fatal error: out of memory\n\nruntime stack:\n":        "fatal error: out of memory",
		"error: \x1b[2Jname\n":                                  "\ufffd[2Jname",
		"error: " + strings.Repeat("é", maxCauseRunes+1) + "\n": strings.Repeat("é", maxCauseRunes) + "…",
	} {
		if got := causeIn(output); got != want {
			t.Errorf("causeIn(%q) = %q, want %q", output, got, want)
		}
	}
}
