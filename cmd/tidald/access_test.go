package main

import (
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/config"
)

func TestAccessRemedy(t *testing.T) {
	denied := &fs.PathError{Op: "open", Path: "/var/lib/tidal/LOCK", Err: syscall.EACCES}
	for _, err := range []error{denied, &config.InvalidError{Problems: []config.Problem{{Key: "auth.key_file", Err: denied}}}} {
		if got := accessRemedy(err, 65532, 100); !strings.Contains(got, "chown -R 65532:100") {
			t.Errorf("the remedy for %q is %q, want the user and the group", err, got)
		}
	}

	if got := accessRemedy(syscall.ENOSPC, 65532, 100) + accessRemedy(denied, 0, 0); got != "" {
		t.Errorf("another error, or one of root, has the remedy %q", got)
	}
}
