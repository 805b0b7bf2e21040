package testenv

import (
	"path/filepath"
	"testing"
)

// Manual returns the paths of all the manual's pages, given the repository root.
func Manual(t testing.TB, root string) (pages []string) {
	t.Helper()
	for _, pattern := range []string{"docs/*.md", "docs/*/*.md"} {
		found, err := filepath.Glob(filepath.Join(root, pattern))
		if len(found) == 0 {
			t.Fatalf("no page matches %s: %v", pattern, err)
		}
		pages = append(pages, found...)
	}
	return pages
}
