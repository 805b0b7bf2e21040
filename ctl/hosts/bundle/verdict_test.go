package bundle

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/ctl/hosts/edition"
)

const (
	withoutKey = "operator operate 1\n"
	withKey    = withoutKey + "contractor operate 2\n"
)

// versioned returns a bundle with a lineage and API keys. Without a lineage, 0.4.0 has written it.
func versioned(t *testing.T, serial uint64, l edition.Lineage, keys string) *Bundle {
	t.Helper()
	b, _ := example(t, serial, APIKeys, keys)
	if l.Edition != "" {
		b.Lineage = l
		b.Inferred = false
		b.FormerSettings = ""
	}
	return b
}

func codeOf(t *testing.T, dir string, b *Bundle, overwrite bool) string {
	t.Helper()
	_, err := Plan(dir, b, overwrite)
	if conflict, ok := errors.AsType[*ConflictError](err); ok {
		return conflict.Code
	}
	if err != nil {
		t.Fatal(err)
	}
	return ""
}

// The files after the revocation are the same as before the key was added, so only the editions tell them apart.
func TestPlan_BringsNoRevokedKeyBack(t *testing.T) {
	first := edition.Lineage{}.Next()
	added := first.Next()
	revoked := added.Next()

	dir := t.TempDir()
	install(t, dir, versioned(t, 1, first, withoutKey), NoGroup)
	install(t, dir, versioned(t, 2, added, withKey), NoGroup)
	install(t, dir, versioned(t, 3, revoked, withoutKey), NoGroup)

	for name, c := range map[string]struct {
		bundle          *Bundle
		want, overwrite string
	}{
		"the old bundle":              {versioned(t, 2, added, withKey), CodeOlderBundle, CodeStaleBundle},
		"written again, often":        {versioned(t, 9, added, withKey), CodeOlderBundle, CodeStaleBundle},
		"changed in the old copy":     {versioned(t, 9, added.Next(), withKey), CodeStaleBundle, CodeStaleBundle},
		"harmless, from the old copy": {versioned(t, 9, first.Next(), withoutKey), CodeStaleBundle, ""},
		"by an earlier version":       {versioned(t, 9, edition.Lineage{}, withKey), CodeStaleBundle, CodeStaleBundle},
		"a new key by that version":   {versioned(t, 4, edition.Lineage{}, withoutKey+"new read 3\n"), CodeStaleBundle, CodeStaleBundle},
		"no change by that version":   {versioned(t, 4, edition.Lineage{}, withoutKey), CodeStaleBundle, CodeStaleBundle},
		"fewer roles by that version": {versioned(t, 4, edition.Lineage{}, "operator read 1\n"), CodeStaleBundle, CodeStaleBundle},
		"an old one of that version":  {versioned(t, 2, edition.Lineage{}, withKey), CodeOlderBundle, CodeStaleBundle},
		"on purpose":                  {versioned(t, 4, revoked.Next(), withKey), "", ""},
		"from a host with less":       {versioned(t, 1, revoked.Next(), withoutKey), "", ""},
	} {
		if got := codeOf(t, dir, c.bundle, false); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
		if got := codeOf(t, dir, c.bundle, true); got != c.overwrite {
			t.Errorf("%s, with overwrite: %q, want %q", name, got, c.overwrite)
		}
	}
}

// An earlier version has revoked the key, so the host has no record of that.
func TestPlan_BringsNoKeyBackThatWasRevokedBeforeTheEditions(t *testing.T) {
	dir := t.TempDir()
	revoked := versioned(t, 3, edition.Lineage{}, withoutKey)
	install(t, dir, revoked, NoGroup)
	current := revoked.Next()
	install(t, dir, versioned(t, 4, current, withoutKey), NoGroup)

	oldCopy := func(serial uint64) edition.Lineage { return versioned(t, serial, edition.Lineage{}, withKey).Lineage }
	for name, b := range map[string]*Bundle{
		"written by the earlier version": versioned(t, 99, edition.Lineage{}, withKey),
		"written by this version":        versioned(t, 3, oldCopy(2).Next(), withKey),
		"written often, and by both":     versioned(t, 99, oldCopy(98).Next(), withKey),
	} {
		for _, overwrite := range []bool{false, true} {
			if got := codeOf(t, dir, b, overwrite); got != CodeStaleBundle {
				t.Errorf("%s, with overwrite %t: %q, want %q", name, overwrite, got, CodeStaleBundle)
			}
		}
	}

	if got := codeOf(t, dir, versioned(t, 5, current.Next(), withKey), false); got != "" {
		t.Errorf("a key that is added on purpose: %q", got)
	}
}

// A new cluster on the same hosts may be meant to have the key, so Plan leaves the decision to its caller.
func TestPlan_NamesARevokedKeyInTheBundleOfAnotherCluster(t *testing.T) {
	dir := t.TempDir()
	added := edition.Lineage{}.Next()
	install(t, dir, versioned(t, 1, added, withKey), NoGroup)
	install(t, dir, versioned(t, 2, added.Next(), withoutKey), NoGroup)

	overwriteWith := func(origin, keys string) *Installation {
		b := versioned(t, 1, edition.Lineage{}.Next(), keys)
		b.Origin = origin
		in, err := Plan(dir, b, true)
		if err != nil {
			t.Fatal(err)
		}
		if err := in.Apply(NoGroup); err != nil {
			t.Fatal(err)
		}
		return in
	}

	if in := overwriteWith("second", "staging operate 3\n"); len(in.Revived) > 0 {
		t.Errorf("a cluster with other keys revives %v", in.Revived)
	}
	if in := overwriteWith("third", withKey); len(in.Revived) != 1 || in.Revived[0].What != "the API key contractor" {
		t.Errorf("a cluster with the revoked key revives %v", in.Revived)
	}
}

func TestPlan_OnAHostOfAnEarlierVersion(t *testing.T) {
	dir := t.TempDir()
	installed := versioned(t, 3, edition.Lineage{}, withoutKey)
	install(t, dir, installed, NoGroup)

	after := func(serial uint64, keys string) edition.Lineage {
		return versioned(t, serial, edition.Lineage{}, keys).Next()
	}
	for name, c := range map[string]struct {
		bundle *Bundle
		want   string
	}{
		"the same directory":               {versioned(t, 4, after(3, withoutKey), withKey), ""},
		"with bundles that nobody took":    {versioned(t, 6, after(5, withKey), withKey), ""},
		"from a host with the same files":  {versioned(t, 2, after(1, withoutKey), withKey), ""},
		"a copy that is one change old":    {versioned(t, 9, after(2, withKey), withKey), CodeStaleBundle},
		"a copy that has written as often": {versioned(t, 4, after(3, withKey), withKey), CodeStaleBundle},
		"a new key by the earlier version": {versioned(t, 4, edition.Lineage{}, withKey), ""},
		"that copy's own bundle":           {versioned(t, 3, edition.Lineage{}, withKey), CodeStaleBundle},
	} {
		if got := codeOf(t, dir, c.bundle, false); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestPlan_AnotherListOfMembersIsNoOtherSetting(t *testing.T) {
	const list, own = "members: [{name: db1}, {name: db2}]\n", "drills: {enabled: true}\n"
	dir, dataDir := t.TempDir(), t.TempDir()
	if err := errors.Join(os.MkdirAll(filepath.Join(dataDir, "groups", "0"), 0o700), MarkStarted(dir, dataDir)); err != nil {
		t.Fatal(err)
	}
	first, _ := example(t, 1, Settings, list)
	install(t, dir, first, NoGroup)

	shorter, _ := example(t, 2, Settings, "# db2 has left\nmembers: [{name: db1}]\n")
	if in := install(t, dir, shorter, NoGroup); in.Reconfigures || !slices.Equal(in.Changed, []string{Settings}) {
		t.Errorf("changed %q, and needs a restart: %t", in.Changed, in.Reconfigures)
	}

	if err := os.WriteFile(filepath.Join(dir, Settings), []byte(list+own), 0o600); err != nil {
		t.Fatal(err)
	}
	longer, _ := example(t, 3, Settings, list)
	longer.List = "members: [{name: db1}, {name: db3}]\n"
	in := install(t, dir, longer, NoGroup)
	if !slices.Equal(in.Kept, []string{Settings}) {
		t.Errorf("kept %q, want the edited settings", in.Kept)
	}

	if err := errors.Join(in.Declare(), in.Apply(NoGroup)); err != nil {
		t.Fatal(err)
	}
	if text, _ := os.ReadFile(filepath.Join(dir, Settings)); string(text) != longer.List+own {
		t.Errorf("for a new cluster, the settings are\n%s", text)
	}
}
