package bundle

import (
	"os"
	"path/filepath"
	"testing"
)

func TestBackupKey(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"operator read,write,operate A\nbare\nall operate,backup B\n# old backup C": "",
		"operator read,write,operate A\nnightly read,backup B":                      "B",
		"offsite backup A\nbackup backup B\nother backup C":                         "B",
		"backup backup A\nbackup+next backup B":                                     "B",
		"backup+next backup B\nbackup backup A":                                     "B",
		"backup+old backup A\nbackup backup B":                                      "B",
	} {
		if got := BackupKey([]byte(keys)); got != want {
			t.Errorf("the secret is %q, want %q, of:\n%s", got, want, keys)
		}
	}
}

func TestWriteAgentKey_FollowsTheClustersKeys(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), AgentKey)
	for _, step := range []struct{ what, keys, want string }{
		{"no key was issued", "operator operate A", ""},
		{"a key was issued", "operator operate A\nbackup backup B", "B\n"},
		{"a rotation has begun", "backup backup B\nbackup+next backup C", "C\n"},
		{"the key has gained a role", "backup backup,write C", "C\n"},
		{"the key was revoked", "operator operate A\n# backup backup C", ""},
	} {
		if err := writeAgentKey(path, []byte(step.keys), NoGroup); err != nil {
			t.Fatal(err)
		}
		if got, _ := os.ReadFile(path); string(got) != step.want {
			t.Errorf("%s: the agent's key is %q, want %q", step.what, got, step.want)
		}
	}
}
