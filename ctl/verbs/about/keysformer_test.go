package about

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/auth/former"
)

func TestReadClientKey_ReadsFilesAsTheyAreSaved(t *testing.T) {
	t.Parallel()
	const several = "expected a bare key, or one line of the form NAME ROLES KEY"
	for content, want := range map[string]string{
		"SECRET\n":                            "SECRET",
		"\ufeffshop read,write SECRET\r\n":    "SECRET",
		"\xff\xfeK\x00E\x00Y\x00\r\x00\n\x00": "KEY",
		"K\x00E\x00Y\x00":                     "save the whole file as UTF-8",
		"shop read SECRET\nblog read OTHER\n": several,
		"Bearer SECRET":                       several,
		"":                                    several,
	} {
		path := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}

		got, err := readClientKey("new", path)
		isExplained := err != nil && strings.HasSuffix(err.Error(), want) && !strings.Contains(err.Error(), "SECRET")
		if got != want && !isExplained {
			t.Errorf("%q: got %q, %v; want %q", content, got, err, want)
		}
	}
}

// The first cluster has finished one rotation, and is in the middle of the next.
func TestKeysFormer_TakesAllSecretsOfANamedKey(t *testing.T) {
	t.Parallel()
	const prefix = "0123456789abcdef-"
	now := time.Now()
	o := formerOptions{oldFile: filepath.Join(t.TempDir(), "api.keys"), name: "shop", newFile: filepath.Join(t.TempDir(), "shop.key")}
	keys := strings.Join([]string{
		"shop write " + prefix + "b", former.Seal(prefix+"a", prefix+"b", now).Line(), "shop+next write " + prefix + "c",
		"blog write " + prefix + "y", former.Seal(prefix+"x", prefix+"y", now).Line(),
	}, "\n")
	for path, content := range map[string]string{o.oldFile: keys, o.newFile: prefix + "new"} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	a, err := o.seal(now)
	var got []string
	for _, line := range a.Lines {
		sealed, _ := former.Parse(line)
		secret, _ := sealed.Open(prefix + "new")
		got = append(got, strings.TrimPrefix(secret, prefix))
	}
	if want := []string{"b", "c", "a"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got the secrets %q, %v; want %q", got, err, want)
	}

	for name, want := range map[string]string{"shpo": `has no key "shpo"`, "": "add --name"} {
		o.name = name
		if _, err := o.seal(now); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), prefix) {
			t.Errorf("with the name %q: got %v, want %q", name, err, want)
		}
	}
}
