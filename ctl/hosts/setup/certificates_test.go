package setup

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// A rotation has opened the directory, and "bundle add" writes it before the rotation changes the authority.
func TestAuthority_ChangesUndoNoOtherCommand(t *testing.T) {
	t.Parallel()
	stale := create(t, nil, "a")
	stored := stale.StoredAuthority()
	next := must(NewAuthority("next", time.Now()))

	other := must(Begin(stale.Path))
	added := must(bundle.ParseMember("b"))
	check(t, other.Add(added, must(other.NewCertificate(added, "", nil, time.Now()))))
	check(t, other.Publish())

	for name, err := range map[string]error{
		"SetAuthority": stale.SetAuthority(next), "RestoreAuthority": stale.RestoreAuthority(stored), "RemoveAuthority": stale.RemoveAuthority(),
	} {
		if err == nil {
			t.Errorf("%s has saved an outdated state", name)
		}
	}
	if _, kept := must(Begin(stale.Path)).Member("b"); !kept {
		t.Error("the member that was added is lost")
	}
}

func TestAuthority_KeepsItsKeyIfTheCertificateCannotBeWritten(t *testing.T) {
	t.Parallel()
	tx := create(t, nil, "a")
	elsewhere := tx.StoredAuthority()
	elsewhere.OwnKey = filepath.Join(t.TempDir(), "ca.key")

	// Even root cannot replace a directory with a file.
	check(t, os.Remove(tx.File(AuthorityCert)))
	check(t, os.MkdirAll(filepath.Join(tx.File(AuthorityCert), "obstacle"), 0o700))

	if err := tx.RestoreAuthority(elsewhere); err == nil {
		t.Fatal("the certificate was written")
	}
	if _, err := os.Stat(tx.File(AuthorityKey)); err != nil {
		t.Errorf("the CA's key is lost: %v", err)
	}
}
