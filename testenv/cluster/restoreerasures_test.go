package cluster

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	encryption "filippo.io/age"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/testenv"
)

// A copy has only the earlier backup, so it must get the later deletion in another way. That also holds for a store
// without erasure files, as 0.8.0 wrote it, and for an encrypted one.
func TestRestore_CopiesCarryLaterDeletions(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	p := &twoClusters{t: t, dir: t.TempDir(), old: Start(t, Binary(t), Options{Nodes: 1})}
	identity, err := encryption.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(p.dir, "identity"), []byte(identity.String()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	p.must(p.old, http.MethodPost, "/items", `{"id":"dune"}`)
	for _, user := range []string{"ada", "bob"} {
		p.must(p.old, http.MethodPost, "/signals", fmt.Sprintf(`{"user":%q,"item":"dune","signal":"view"}`, user))
	}
	p.tidalctlOn(p.old, exitcode.OK, "backup save DIR/old", "")
	p.tidalctlOn(p.old, exitcode.OK, "backup copy DIR/old DIR/secret --recipient "+identity.Recipient().String(), "")
	base, err := backup.Find(t.Context(), backup.Dir{Path: filepath.Join(p.dir, "old")}, "")
	if err != nil {
		t.Fatal(err)
	}

	p.tidalctlOn(p.old, exitcode.OK, "users delete ada --confirm=ada", "")
	p.tidalctlOn(p.old, exitcode.OK, "backup save DIR/old", "")
	p.tidalctlOn(p.old, exitcode.OK, "backup save DIR/secret", "")
	if err := os.RemoveAll(filepath.Join(p.dir, "old", "erasures")); err != nil {
		t.Fatal(err)
	}

	// This copy starts a temporary member, so it must find tidald.
	copying := exec.CommandContext(t.Context(), Ctl(t), "backup", "copy", "old@"+base.ID, "of-old")
	copying.Dir = p.dir
	copying.Env = []string{"PATH=" + filepath.Dir(Binary(t)), "HOME=" + p.dir, "TMPDIR=" + p.dir}
	if said, err := copying.CombinedOutput(); err != nil {
		t.Fatalf("backup copy: %v\n%s", err, said)
	}
	p.tidalctlOn(p.old, exitcode.OK, "backup copy DIR/secret@"+base.ID+" DIR/offsite", "")
	p.tidalctlOn(p.old, exitcode.OK, "backup copy DIR/offsite DIR/of-secret --identity DIR/identity", "")

	// Without erasure files, the deletion is only in data that cannot be read without the identity.
	if err := os.RemoveAll(filepath.Join(p.dir, "secret", "erasures")); err != nil {
		t.Fatal(err)
	}
	p.tidalctlOn(p.old, exitcode.Refused, "backup copy DIR/secret@"+base.ID+" DIR/blind", "--identity")
	p.tidalctlOn(p.old, exitcode.OK, "backup copy DIR/secret@"+base.ID+" DIR/blind --override=unread_deletions", "")
	p.tidalctlOn(p.old, exitcode.OK, "backup copy DIR/secret DIR/latest", "")

	for _, store := range []string{"old", "of-old", "of-secret"} {
		restored := Start(t, Binary(t), Options{Nodes: 1, Args: []string{"--restore", filepath.Join(p.dir, store) + "@" + base.ID}})
		if restored.hasHistory("ada") || !restored.hasHistory("bob") {
			t.Errorf("after a restore from %s, want only ada to be deleted", store)
		}
		restored.Stop()
	}
}
