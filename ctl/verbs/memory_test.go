package verbs_test

import (
	"runtime"
	"strings"
	"testing"
	"weak"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
)

// The console and the runbooks run many command lines in one process. Every tree refers to its factory, so a tree that
// stays in memory keeps that alive too.
func TestRun_LeavesNoCommandTreeInMemory(t *testing.T) {
	for _, line := range []string{"--version", "help backup", "no-such-command", "__complete status --color a"} {
		t.Run(line, func(t *testing.T) {
			streams, _, _ := iostreams.Test()
			f := &ctl.Factory{IO: streams, Env: func(string) string { return "" }}
			factory := weak.Make(f)

			ctl.Run(t.Context(), f, verbs.All, strings.Fields(line))

			runtime.GC()
			if factory.Value() != nil {
				t.Error("the command's factory is still reachable")
			}
		})
	}
}
