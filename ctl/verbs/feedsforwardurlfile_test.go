package verbs_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

func TestFeedsForward_TakesAURLFileInsteadOfATarget(t *testing.T) {
	t.Parallel()
	hook, key, _ := strings.Cut(webhookArgs(t, nil), " ")
	file := filepath.Join(t.TempDir(), "url")
	if err := os.WriteFile(file, []byte(hook+"/token\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for rest, want := range map[string]string{
		key:                         "has no checkpoint", // the target was accepted
		key + " " + hook + "/token": "the only argument",
		"-- cat":                    "only for a webhook",
	} {
		exit, _, errs := run(t, []string{oneChange(t, func() {})}, strings.Fields("feeds forward default --url-file "+file+" "+rest)...)
		if exit != exitcode.Usage || !strings.Contains(errs, want) || strings.Contains(errs, "token") {
			t.Errorf("%s: exit %d, want 64 and %q\n%s", rest, exit, want, errs)
		}
	}
}
