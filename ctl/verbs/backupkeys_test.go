package verbs_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/testenv"
)

func TestBackup_Encrypted(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	storeLog(t, backup.Dir{Path: filepath.Join(dir, "followed")}, newYear)
	names := []string{"PLAIN", storedBackup(t), "DIR", dir}
	for _, name := range []string{"A", "B"} {
		key, err := age.GenerateX25519Identity() //nolint:staticcheck // Messages show only these short keys in full.
		if err != nil {
			t.Fatal(err)
		}
		for file, text := range map[string]string{name + ".key": key.String(), name + ".pub": key.Recipient().String()} {
			if err := os.WriteFile(filepath.Join(dir, file), []byte("# a comment\n"+text+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		names = append(names, "PUB_"+name, key.Recipient().String(), "SECRET_"+name, key.String())
	}
	expand := strings.NewReplacer(names...).Replace
	for _, c := range []struct {
		args string
		exit int
		says string
	}{
		{"backup copy PLAIN DIR/a --recipient PUB_A", 0, "encrypted for 1 recipient"},
		{"backup copy PLAIN DIR/a", 0, "0 B of it new"},
		{"backup list DIR/a", 0, "01010101"},
		{"backup prune DIR/a --keep 1 --override=other_cluster", 0, "0 backups"},
		{"backup verify DIR/a", 0, "verified by their ciphertext checksums"},
		{"backup verify DIR/a --identity DIR/A.key", 0, "checked by decrypting"},
		{"backup verify DIR/a --identity DIR/B.key", 1, "encrypted for PUB_A"},
		{"backup copy DIR/a PLAIN", 1, "encrypted for PUB_A; pass --identity"},
		{"drill run restore --backup DIR/a", 1, "encrypted for PUB_A; pass --identity"},
		{"backup copy PLAIN DIR/a --recipient PUB_B", 6, "not for PUB_B"},
		{"backup copy DIR/a DIR/mirror", 0, "encrypted for 1 recipient"},
		{"backup copy DIR/mirror DIR/both --identity DIR/A.key --recipient PUB_A --recipients-file DIR/B.pub", 0, "encrypted for 2 recipients"},
		{"backup copy DIR/both DIR/restore --identity DIR/B.key", 0, "3 B of it new"},
		{"backup copy DIR/restore PLAIN", 0, "0 B of it new"},
		{"backup copy DIR/followed@01010101 DIR/log --recipient PUB_A", 0, "encrypted for 1 recipient"},
		{"backup copy DIR/followed DIR/log", 0, "with 2 log segments"},
		{"backup prune DIR/log --keep 1 --yes --override=other_cluster", 0, "removed: 01010101"},
		{"backup copy DIR/log DIR/offsite", 0, "with 2 log segments"},
		{"backup restore DIR/offsite --identity DIR/A.key", 0, "index=500 can be restored"},
		{"backup save DIR/x --recipient=", 64, "a recipient is empty"},
		{"backup save DIR/x --recipient age1typo", 64, `"age1typo" is not a public key`},
		{"backup save DIR/x --recipient SECRET_A", 64, "is a secret key"},
		{"backup save DIR/x --recipients-file DIR/A.key", 64, "is a secret key"},
		{"backup verify DIR/a --identity SECRET_A", 64, "expected a file name"},
		{"backup verify DIR/a --identity DIR/A.pub", 64, "is not an identity file"},
		{"backup verify DIR/a --identity=", 64, "--identity is empty"},
	} {
		exit, out, errs := run(t, []string{dead(t)}, strings.Fields(expand(c.args))...)
		said := strings.Join(strings.Fields(out+errs), " ")
		if exit != c.exit || !strings.Contains(said, expand(c.says)) || strings.Contains(said, "AGE-SECRET-KEY") {
			t.Errorf("tidalctl %s: exit %d, want %d and %q\n%s%s", c.args, exit, c.exit, c.says, out, errs)
		}
	}
}
