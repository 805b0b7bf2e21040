package backup

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

func TestChooseBackupKey(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"operator read,write,operate A\nbare\nall operate,backup B\n# old backup C": "",
		"operator read,write,operate A\nnightly read,backup B":                      "B",
		"offsite backup A\nbackup backup B\nother backup C":                         "B",
		"backup backup A\nbackup+next backup B":                                     "B",
		"backup+next backup B\nbackup backup A":                                     "B",
		"backup+old backup A\nbackup backup B":                                      "B",
	} {
		if _, got := chooseBackupKey([]byte(keys)); got != want {
			t.Errorf("the secret is %q, want %q, of:\n%s", got, want, keys)
		}
	}
}

func TestWithVariables_KeepsOtherLinesAndQuotes(t *testing.T) {
	t.Parallel()
	const former = "# the bucket\nBACKUP_STORE = old\nAWS_SECRET_ACCESS_KEY=a/b+c"
	values := map[string]string{"BACKUP_STORE": "/backups/my $orders", "TIDALCTL_ENDPOINTS": "https://[::1]:9500,https://db2:9500"}
	text := systemd.WithVariables(former, values)
	if again := systemd.WithVariables(text, values); again != text {
		t.Errorf("a repetition has changed\n%s\ninto\n%s", text, again)
	}

	got := map[string]string{}
	values["AWS_SECRET_ACCESS_KEY"] = "a/b+c"
	if err := keyfile.AddVariables([]byte(text), got); err != nil || !maps.Equal(got, values) {
		t.Errorf("the variables are %v, want %v: %v", got, values, err)
	}
}

func TestForeignEntry(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, step := range []struct{ name, want string }{{"lost+found", ""}, {".snapshot", ""}, {"backups", ""}, {"log", ""}, {"lib", "lib"}} {
		if err := os.Mkdir(filepath.Join(dir, step.name), 0o700); err != nil {
			t.Fatal(err)
		}
		if got := foreignEntry(dir); got != step.want {
			t.Errorf("with %s, the foreign entry is %q, want %q", step.name, got, step.want)
		}
	}
}
