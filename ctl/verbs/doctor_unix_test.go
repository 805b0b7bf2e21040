//go:build unix

package verbs_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/testenv"
)

// A backup store whose server is gone does not keep the other checks from being shown. A pipe without a writer is read like a file
// there: the read never ends.
func TestDoctor_WhileTheBackupStoreHangs(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	store := storedBackup(t)
	pipe := filepath.Join(store, "backups", "ff.json")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	defer func() { // the reader ends
		if w, err := os.OpenFile(pipe, os.O_RDWR, 0); err == nil {
			w.Close()
		}
	}()
	io, out, errs := iostreams.Test()
	f := withContexts(t, io, "contexts: [{name: prod, endpoints: ['"+member(t, "ok")+"'], backup: "+store+"}]")
	ctl.Run(t.Context(), f, verbs.All, strings.Fields("-c prod doctor --timeout 1s -o wide"))
	if !strings.Contains(out.String(), "has not responded for 1s") || !strings.Contains(out.String(), "no_leader") {
		t.Errorf("%s%s", out, errs)
	}
}
