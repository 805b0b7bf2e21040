package verbs_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/testenv"
)

// None of these lines gets as far as a cluster.
func TestDrill_ChecksItsFileAndFlagsFirst(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	endpoints := []string{dead(t)}
	for _, tc := range []struct {
		line, file string
		exit       int
		want       string
	}{
		{"drill run FILE --yes", "steps:\n- hold: 1s\n- run: tidalctl faults kill {leader}", 64, `my.yaml: line 3: run: "tidalctl faults kill" needs a cluster that the drill has started`},
		{"drill run FILE --local", "steps:\n- run: tidalctl faults kil {leader}", 64, "did you mean: kill"},
		{"drill run FILE --local", "steps:\n- run: tidalctl partition --isolat {leader}", 64, "did you mean: --isolate"},
		{"drill run FILE --local", "steps:\n- run: tidalctl faults kill", 64, "line 2: run: member names or --all are required"},
		{"drill run FILE --local", "steps:\n- run: tidalctl partition {follower}", 64, `got "follower"`},
		{"drill run FILE --local --dry-run", "steps:\n- run: echo {follower3}", 64, "it needs 3 followers, and the cluster has 2"},
		{"drill run FILE --local", "steps:\n- run: echo {non-voter}", 64, "the cluster has no non-voter"},
		{"drill run FILE --local", "steps:\n- run: echo 'open", 64, "line 2: run: the shell cannot parse it"},
		{"drill run FILE --local", "#!/bin/sh\ntrue\n", 64, "put commands after --"},
		{"drill run FILE FILE --local", "steps: [{hold: 1s}]", 64, "my is named twice"},
		{"drill FILE --local", "step: []", 64, "did you mean steps?"},
		{"drill run FILE --local", "steps:\n- run: echo\n  undo: tidalctl faults strat a", 64, "line 3: undo:"},
		{"drill run FILE --local", "steps:\n- run: echo\n  undo: echo {follower3}", 64, "it needs 3 followers"},
		{"drill run FILE --local", "steps:\n- hold: 1s\n  undo: echo", 64, "the step has no run"},
		{"drill run FILE --local", "steps:\n- run: echo\n  rollback: echo", 64, "did you mean undo?"},
		{"drill run reseed --start-within 0s --yes", "", 64, "expected at least 1s"},
		{"drill run none.yaml", "", 64, "cannot read the drill file"},
		{"drill --max-pause 2 leader-loss", "", 64, `--max-pause "2": expected a duration with its unit`},
		{"drill leader-loss --max-failed 0.1", "", 64, "expected 0% to 100%"},
		{"drill leader-los", "", 5, "did you mean: leader-loss"},
		{"drill lst", "", 64, "did you mean: list"},
		{"drill run reseed --members 5 --yes", "", 64, "needs --local"},
		{"drill run reseed --members 8 --local", "", 64, "expected 1 to 7"},
		{"drill run scale-3-5-3 --members 5 --local", "", 64, "chooses its own cluster"},
		{"drill run reseed --probe {laeder} --yes", "", 64, "--probe: unknown placeholder"},
		{"drill run reseed --probe-every 1s --yes", "", 64, "applies to --probe"},
		{"drill show leader-loss", "", 0, "    until: [\"leader!={leader}\"]\n"},
		{"drill show restore", "", 6, "a file cannot express"},
		{"faults kill us-east", "", 6, "no_local_drill"},
		{"faults empty", "", 64, "member names or --all"},
	} {
		path := filepath.Join(t.TempDir(), "my.yaml")
		if err := os.WriteFile(path, []byte(tc.file), 0o600); err != nil {
			t.Fatal(err)
		}
		exit, out, errs := run(t, endpoints, strings.Fields(strings.ReplaceAll(tc.line, "FILE", path))...)
		if exit != tc.exit || !strings.Contains(out+errs, tc.want) {
			t.Errorf("%s with %q: exit %d, want %d and %q\n%s%s", tc.line, tc.file, exit, tc.exit, tc.want, out, errs)
		}
	}
}

func TestDrill_ALocalOneNeverNamesTheContext(t *testing.T) {
	t.Parallel()
	contexts := "current_context: prod\ncontexts: [{name: prod, endpoints: ['" + dead(t) + "']}]"
	for flag, want := range map[string]bool{"--yes": true, "--local": false} {
		io, _, errs := iostreams.Test()
		ctl.Run(t.Context(), withContexts(t, io, contexts), verbs.All, []string{"drill", "run", "none.yaml", flag})
		if strings.Contains(errs.String(), "-c prod") != want {
			t.Errorf("with %s:\n%s", flag, errs)
		}
	}
}
