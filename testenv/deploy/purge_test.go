package deploy

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

func TestPackage_PurgeDeletesSecretsAndKeepsData(t *testing.T) {
	testenv.NeedsLinux(t, "the scripts of the package")
	t.Parallel()
	root := t.TempDir()
	secrets := map[string]string{
		"etc/tidal/api.keys": "", "etc/tidal/.api.keys.123": "", "etc/tidal/backup.env": "", "etc/tidal/my tls/member.key": "",
		"etc/tidal/tidald.env": "TIDAL_DATA_DIR=\"/srv/my data\"\n",
		"etc/tidal/tidal.yaml": "auth: {peer_key_file: /srv/peer.key}\n",
	}
	kept := map[string]string{
		"srv/my data/votes": "", "srv/peer.key": "", "etc/tidal/data/votes": "", "etc/tidal/store/backups/1.json": "",
		"etc/tidal/prod/authority.key": "", "etc/tidal/identity": "# created\nAGE-SECRET-KEY-1\n",
	}
	for _, group := range []map[string]string{secrets, kept} {
		for name, text := range group {
			path := filepath.Join(root, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := os.Symlink(filepath.Join(root, "srv"), filepath.Join(root, "etc/tidal/link")); err != nil {
		t.Fatal(err)
	}

	run := func(action string, secretsStay bool) string {
		t.Helper()
		script := exec.CommandContext(t.Context(), "sh", files+"systemd/postremove.sh", action)
		script.Env = append(os.Environ(), "DPKG_ROOT="+root)
		out, err := script.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", action, err, out)
		}

		for name := range secrets {
			if _, err := os.Stat(filepath.Join(root, name)); (err == nil) != secretsStay {
				t.Errorf("after %s, %s: %v", action, name, err)
			}
		}
		for name := range kept {
			if _, err := os.Stat(filepath.Join(root, name)); err != nil {
				t.Errorf("after %s: %v", action, err)
			}
		}
		return string(out)
	}

	for _, action := range []string{"remove", "upgrade", "0", "1"} {
		run(action, true)
	}
	out := run("purge", false)
	for _, path := range []string{"/srv/my data", "/srv/peer.key", "/etc/tidal/data", "/etc/tidal/store", "/etc/tidal/prod", "/etc/tidal/identity"} {
		if !strings.Contains(out, path+" ") {
			t.Errorf("the purge does not say that it has kept %s:\n%s", path, out)
		}
	}
}
