package verbs_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
)

func TestBackup_UsesTheStoreOfTheContext(t *testing.T) {
	t.Parallel()
	store, endpoint := storedBackup(t), dead(t)
	contexts := "contexts: [{name: prod, endpoints: ['" + endpoint + "'], backup: " + store + "}, {name: bare, endpoints: ['" + endpoint + "']}]"
	for _, c := range []struct {
		args string
		exit int
		says string
	}{
		{"prod backup list", 0, "01010101"},
		{"prod backup verify", 0, "1 backup"},
		{"prod backup verify 0101", 0, "1 backup"},
		{"prod backup verify @0101", 0, "1 backup"},
		{"prod backup verify ffff", 5, `there is no backup "ffff"`},
		{"prod backup verify " + t.TempDir(), 5, "there is no backup store"},
		{"prod backup prune --keep 1 --dry-run --override=other_cluster", 0, "using the context's backup store, " + store},
		{"prod backup copy @0101 " + t.TempDir(), 0, "3 B of it new"},
		{"prod backup copy " + t.TempDir(), 0, "3 B of it new"},
		{"prod backup copy --dry-run " + t.TempDir(), 0, "the backup 01010101"},
		{"prod backup copy " + store + "@0101", 64, "expected tidalctl backup copy"},
		{"prod backup copy", 64, "expected tidalctl backup copy"},
		{"bare backup save", 64, "a context with a backup store"},
		{"bare backup prune --keep 1 --yes", 64, "a context with a backup store"},
		{"bare backup copy @0101 " + t.TempDir(), 64, "a context with a backup store"},
		{"bare backup verify 0101", 5, "there is no backup store"},
	} {
		io, out, errs := iostreams.Test()
		exit := ctl.Run(t.Context(), withContexts(t, io, contexts), verbs.All, strings.Fields("-c "+c.args))
		if exit != c.exit || !strings.Contains(out.String()+errs.String(), c.says) {
			t.Errorf("tidalctl -c %s: exit %d, want %d and %q\n%s%s", c.args, exit, c.exit, c.says, out, errs)
		}
	}
}
