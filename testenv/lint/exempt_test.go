package lint

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A stale line would exempt the next file that gets this name from the linters.
func TestLintExemptions_NameFilesThatExist(t *testing.T) {
	const list = ".ci/lint-exempt.txt"
	text, err := os.ReadFile(filepath.Join(root, list))
	if err != nil {
		t.Fatal(err)
	}

	for name := range strings.FieldsSeq(string(text)) {
		if _, err := os.Stat(filepath.Join(root, name)); err != nil {
			t.Errorf("%s lists %s; update or remove that line: %v", list, name, err)
		}
	}
}
