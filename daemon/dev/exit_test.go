package dev

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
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

func TestFamily_SaysWhyAMemberEnded(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the member is a shell script")
	}
	for _, tc := range []struct {
		name, script string
		restart      bool
		want         string
	}{
		{"a restart cannot correct a setting", "echo 'error: bad key' >&2; exit 78", true, "us-east exited (exit status 78) before it was ready: bad key"},
		{"an earlier error is not the cause of a kill", "kill -9 $$", false, "us-east exited (signal: killed) before it was ready"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			var said strings.Builder
			o := Options{Nodes: 1, Restart: tc.restart, Exe: filepath.Join(dir, "tidald"), Err: &said}
			for name, content := range map[string]string{"tidald": "#!/bin/sh\n" + tc.script, "us-east.log": "error: of an earlier run\n"} {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			ctx, fail := context.WithCancelCause(t.Context())
			f := newFamily(o, filepath.Join(dir, configName), o.members(dir), nil, fail)
			if err := f.start(); err != nil {
				t.Fatal(err)
			}
			<-ctx.Done()
			f.stop()
			if got := context.Cause(ctx).Error(); got != tc.want {
				t.Errorf("cause: %s, want %s; output: %s", got, tc.want, &said)
			}
		})
	}
}
