package verbs_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

func TestBackup_RecipientsForAPlainStoreAreRefused(t *testing.T) {
	t.Parallel()
	key, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	store := t.TempDir()
	if err := os.Mkdir(filepath.Join(store, "objects"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(store, "objects", "a"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range []string{"save", "save --dry-run", "follow", "follow --dry-run"} {
		exit, _, errs := run(t, []string{dead(t)}, append(strings.Fields("backup "+args), store, "--recipient", key.Recipient().String())...)
		if exit != exitcode.Refused || !strings.Contains(errs, "[refused: recipients_differ]") {
			t.Errorf("backup %s: exit %d, want 6\n%s", args, exit, errs)
		}
	}
}
