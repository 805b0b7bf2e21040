package setup

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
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
