package about

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadClientKey_ReadsFilesAsTheyAreSaved(t *testing.T) {
	t.Parallel()
	const several = "expected a key alone, or one line NAME ROLES KEY"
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

		got, err := readClientKey("old", path)
		isExplained := err != nil && strings.HasSuffix(err.Error(), want) && !strings.Contains(err.Error(), "SECRET")
		if got != want && !isExplained {
			t.Errorf("%q: got %q, %v; want %q", content, got, err, want)
		}
	}
}
