package cluster

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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
	identity, err := encryption.GenerateHybridIdentity()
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

	p.withTidald("backup copy old@" + base.ID + " of-old")
	p.tidalctlOn(p.old, exitcode.OK, "backup copy DIR/secret@"+base.ID+" DIR/offsite", "")
	p.tidalctlOn(p.old, exitcode.OK, "backup copy DIR/offsite DIR/of-secret --identity DIR/identity", "")

	// If the erasure files are corrupt or missing, the deletion is only in data that cannot be read without the identity.
	files, err := filepath.Glob(filepath.Join(p.dir, "secret", "*", "erasures", "*", "*"))
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		flipLastByte(t, file)
	}
	p.tidalctlOn(p.old, exitcode.Refused, "backup copy DIR/secret@"+base.ID+" DIR/blind", "--identity")

	if err := os.RemoveAll(filepath.Dir(filepath.Dir(files[0]))); err != nil {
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

// A copy leaves a corrupt erasure file out, so it must not be made without the override either.
func TestRestore_NeedsAnOverrideForACorruptErasureFile(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	p := &twoClusters{t: t, dir: t.TempDir(), old: Start(t, Binary(t), Options{Nodes: 1})}
	p.must(p.old, http.MethodPut, "/collections/films", `{}`)
	p.must(p.old, http.MethodPost, "/items", `{"collection":"films","id":"dune"}`)
	p.userViews(p.old, "films", "ada", "dune")
	p.tidalctlOn(p.old, exitcode.OK, "backup save DIR/store", "")
	base, err := backup.Find(t.Context(), backup.Dir{Path: filepath.Join(p.dir, "store")}, "")
	if err != nil {
		t.Fatal(err)
	}

	// The copy has the first backup, and has the deletion only in an erasure file.
	p.tidalctlOn(p.old, exitcode.OK, "users delete ada --collection films --confirm=ada", "")
	p.tidalctlOn(p.old, exitcode.OK, "backup save DIR/store", "")
	p.tidalctlOn(p.old, exitcode.OK, "backup copy DIR/store@"+base.ID+" DIR/offsite", "")
	files, err := filepath.Glob(filepath.Join(p.dir, "offsite", "erasures", "*", "*"))
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		flipLastByte(t, file)
	}

	const override = "--override=unread_deletions"
	p.tidalctlOn(p.old, exitcode.Refused, "backup copy DIR/offsite DIR/copy", override)
	p.tidalctlOn(p.old, exitcode.Refused, "backup restore DIR/offsite", override)
	restoreFilms := " --collection films --as restored --yes --endpoint " + p.old.Members[0].HTTP
	if said, err := p.tryWithTidald("backup restore offsite" + restoreFilms); err == nil || !strings.Contains(string(said), override) {
		t.Errorf("the collection restore returned %v, want a refusal:\n%s", err, said)
	}

	p.tidalctlOn(p.old, exitcode.OK, "backup copy DIR/offsite DIR/copy "+override, "")
	p.withTidald("backup restore copy" + restoreFilms)
}

// withTidald runs a command that starts a temporary member, and so must find tidald. Paths are relative to p.dir.
func (p *twoClusters) withTidald(line string) {
	p.t.Helper()
	if said, err := p.tryWithTidald(line); err != nil {
		p.t.Fatalf("tidalctl %s: %v\n%s", line, err, said)
	}
}

// tryWithTidald is like withTidald, but returns the command's output and its failure.
func (p *twoClusters) tryWithTidald(line string) ([]byte, error) {
	cmd := exec.CommandContext(p.t.Context(), Ctl(p.t), strings.Fields(line)...)
	cmd.Dir = p.dir
	cmd.Env = []string{"PATH=" + filepath.Dir(Binary(p.t)), "HOME=" + p.dir, "TMPDIR=" + p.dir}
	return cmd.CombinedOutput()
}

func flipLastByte(t *testing.T, file string) {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	content[len(content)-1] ^= 1
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestRestoreCollection_IgnoresTheDeletionsOfAClone(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	p := &twoClusters{t: t, dir: t.TempDir(), old: Start(t, Binary(t), Options{Nodes: 1})}
	p.must(p.old, http.MethodPut, "/collections/films", `{}`)
	p.must(p.old, http.MethodPost, "/items", `{"collection":"films","id":"dune"}`)
	p.userViews(p.old, "films", "ada", "dune")
	p.userViews(p.old, "films", "bob", "dune")

	store := filepath.Join(p.dir, "store")
	p.tidalctlOn(p.old, exitcode.OK, "backup save DIR/store", "")
	base, err := backup.Find(t.Context(), backup.Dir{Path: store}, "")
	if err != nil {
		t.Fatal(err)
	}

	clone := Start(t, Binary(t), Options{Nodes: 1, Args: []string{"--restore", store}})
	p.tidalctlOn(clone, exitcode.OK, "users delete bob --all-collections --confirm=bob", "")
	p.tidalctlOn(clone, exitcode.OK, "backup save DIR/store --override=other_cluster", "")
	clone.Stop()

	p.tidalctlOn(p.old, exitcode.OK, "users delete ada --all-collections --confirm=ada", "")
	p.withTidald("--endpoint " + p.old.Members[0].HTTP + " backup restore store@" + base.ID + " --collection films --as again --yes")
	p.wantUser(p.old, "again", "ada")
	p.wantUser(p.old, "again", "bob", "viewed dune")
}
