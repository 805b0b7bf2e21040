package verbs_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/testenv"
)

func TestContext_AddAndRemove(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const secret = "9f86d081884c7d65"
	home, url := t.TempDir(), member(t, "ok")
	key, file := filepath.Join(home, "key"), filepath.Join(home, ".config", "tidalctl", "config.yaml")
	if err := os.WriteFile(key, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		line    string
		exit    int
		says    string
		changes bool
	}{
		{"context add a " + url + " --dry-run", 0, "would be added", false},
		{"context add a", 64, "at least one member", false},
		{"context add a db1:9501", 64, "expected a URL", false},
		{"context add a/b " + url, 64, "the name is", false},
		{"context add a http://me:" + secret + "@db1:9501", 64, "do not store secrets", false},
		{"context add a me:" + secret + "@db1", 64, "do not store secrets", false},
		{"context add a " + url + " --backup s3://me:" + secret + "@bucket", 64, "do not store secrets", false},
		{"context add a " + url + " --token-file " + secret, 64, "not its contents", false},
		{"context add a " + url + " --token " + secret, 64, "never passed in flags", false},
		{"context add a " + url + " --cert-file " + key, 64, "together", false},
		{"context add a " + url + " --token-file " + key + " --use", 0, "a is the default context", true},
		{"status", 0, "us-east", false},
		{"context add a " + url, 6, "already exists", false},
		{"context create b --endpoint " + url + " --protected", 0, "tidalctl context use b", true},
		{"context rm b", 64, "tidalctl -c b context remove b", false},
		{"context rm b -c b --dry-run", 0, "would be removed", false},
		{"context rm b -c b", 0, "removed b", true},
		{"context rm b", 5, "there is no context", false},
		{"context delete a", 0, "no default context", true},
		{"context", 0, "there are no contexts", false},
	} {
		before, _ := os.ReadFile(file) // It does not exist at first.
		io, out, errs := iostreams.Test()
		f := newFactory(t, io, nil)
		f.Env = func(name string) string { return map[string]string{"HOME": home}[name] }
		exit := ctl.Run(t.Context(), f, verbs.All, strings.Fields(step.line))
		after, _ := os.ReadFile(file)
		said := out.String() + errs.String()
		if exit != step.exit || !strings.Contains(said, step.says) || (string(before) != string(after)) != step.changes || strings.Contains(said+string(after), secret) {
			t.Fatalf("tidalctl %s: exit %d\n%s\n%s", step.line, exit, said, after)
		}
	}
	for path, want := range map[string]os.FileMode{file: 0o600, filepath.Dir(file): 0o700} {
		if info, err := os.Stat(path); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != want {
			t.Errorf("%s: %v, %v; want the mode %o", path, info, err, want)
		}
	}
}
