package ctl_test

import (
	"testing"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestRun_VersionFlag(t *testing.T) {
	t.Parallel()
	io, out, errs := iostreams.Test()
	f := &ctl.Factory{IO: io, Env: func(string) string { return "" }, Build: api.VersionInfo{Version: "1.2.3"}}
	exit := ctl.Run(t.Context(), f, func(*ctl.Factory) []*cobra.Command { return nil }, []string{"--version"})
	if want := "tidalctl version 1.2.3\n"; exit != exitcode.OK || out.String() != want || errs.Len() > 0 {
		t.Errorf("tidalctl --version = exit %d, %q, %q; want %q", exit, out, errs, want)
	}
}
