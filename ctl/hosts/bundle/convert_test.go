package bundle

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A member reports the edition in the manifest of its host, and that of an earlier release must not pass for a real one.
func TestConvert_InfersAnEditionThatNoHostStores(t *testing.T) {
	b, _ := example(t, 3)
	b.Seed = "https://db2:9500"
	dir := t.TempDir()
	install(t, dir, b, NoGroup)

	text, err := os.ReadFile(filepath.Join(dir, manifestFile))
	if err != nil || strings.Contains(string(text), "edition") {
		t.Errorf("the host has the manifest %s: %v", text, err)
	}

	m, err := Installed(dir)
	if err != nil || !m.Inferred || m.Edition != b.Edition || m.Earlier != 3 || !slices.Equal(m.Seeds, []string{b.Seed}) {
		t.Errorf("it is read as %+v: %v", m, err)
	}
	if other, _ := example(t, 3, APIKeys, "other"); other.Edition == m.Edition {
		t.Error("other files have the same edition")
	}
}
