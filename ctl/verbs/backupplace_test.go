package verbs_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
)

func TestBackup_NoCommandTakesARemotePlaceForADirectory(t *testing.T) {
	t.Parallel()
	const remote = "nas:/orders"
	stored, endpoint := storedBackup(t), dead(t)
	contexts := "{current_context: prod, contexts: [{name: prod, endpoints: ['" + endpoint + "'], backup: '" + remote + "'}]}"
	for _, args := range []string{
		"backup save", "backup follow", "backup list", "backup save " + remote, "backup save --dry-run " + remote, "backup enable " + remote,
		"backup copy " + stored + " " + remote, "backup copy " + remote + "@latest " + t.TempDir(), "backup verify " + remote,
		"backup prune --keep 1 " + remote, "backup log " + remote, "backup restore " + remote,
		"context add other " + endpoint + " --backup " + remote, "init other a --dry-run --dir " + t.TempDir() + " --backup " + remote,
	} {
		io, out, errs := iostreams.Test()
		exit := ctl.Run(t.Context(), withContexts(t, io, contexts), verbs.All, strings.Fields(args))
		if exit != exitcode.Usage || !strings.Contains(strings.Join(strings.Fields(errs.String()), " "), "on another machine") {
			t.Errorf("tidalctl %s: exit %d\n%s%s", args, exit, out, errs)
		}
	}

	// The store of a context does not concern other commands.
	io, out, errs := iostreams.Test()
	if exit := ctl.Run(t.Context(), withContexts(t, io, contexts), verbs.All, []string{"context", "show"}); exit != 0 || !strings.Contains(out.String(), " "+remote) {
		t.Errorf("tidalctl context show: exit %d\n%s%s", exit, out, errs)
	}
}
