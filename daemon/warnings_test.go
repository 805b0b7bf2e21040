package daemon

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/config"
)

func TestWarnings_NameAKeyInQuotes(t *testing.T) {
	t.Parallel()
	var c config.Config
	c.Auth.KeyFile = filepath.Join(t.TempDir(), "api.keys")
	if err := os.WriteFile(c.Auth.KeyFile, []byte(`q read "9f86d081884c7d65"`), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := Warnings(&c); len(got) != 1 || !strings.Contains(got[0], "api.keys: line 1: the quotes are part of the key") {
		t.Errorf("warnings: %q, want one about the quotes", got)
	}
}
