package lint

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// With the usual umask, a redirection makes a file that everyone can read, and tidald refuses such a key file.
func TestExamplesMakePrivateKeyFiles(t *testing.T) {
	t.Parallel()
	writesKey := regexp.MustCompile(` >>? *[\w/.-]+\.keys?\b`)
	ownLine := regexp.MustCompile(`(?m)^\s*umask 077$`)
	for name, text := range readFiles(t, os.DirFS("../.."), regexp.MustCompile(`\.(md|yaml)$`)) {
		for line := range strings.Lines(text) {
			if writesKey.MatchString(line) && !strings.Contains(line, "umask 077") && !ownLine.MatchString(text) {
				t.Errorf("%s makes a key file without umask 077: %s", name, line)
			}
		}
	}
}
