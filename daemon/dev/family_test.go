package dev

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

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
