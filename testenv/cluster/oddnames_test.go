package cluster

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// In 0.1.0, collection=* names the collection "*".
func TestUsersDelete_ACollectionMayBeNamedStar(t *testing.T) {
	testenv.Slow(t)
	i := startImporting(t, 1)
	i.write("f.csv", "user,item\nann,a\nbob,a\ncy,a\n")
	for _, name := range []string{"*", "other"} {
		i.run(0, "import signals f.csv --yes --collection "+name)
	}
	wantIn := func(user string, want ...string) {
		t.Helper()
		var got []string
		for _, name := range []string{"*", "other"} {
			var h api.UserHistory
			if err := i.Get(i.Members[0], "/users/"+user+"?consistency=linearizable&collection="+name, &h); err != nil {
				t.Fatal(err)
			}
			if h.Interests > 0 {
				got = append(got, name)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s is in %q, want %q", user, got, want)
		}
	}
	i.run(0, "users delete ann --collection * --confirm=ann", "deleted the user ann in *")
	wantIn("ann", "other")
	if _, err := i.Do("DELETE", i.Members[0], "/users/bob?collection=*", nil, nil); err != nil {
		t.Fatal(err)
	}
	wantIn("bob", "other")
	i.run(0, "users delete cy --all-collections --confirm=cy", "in every collection")
	wantIn("cy")
}
