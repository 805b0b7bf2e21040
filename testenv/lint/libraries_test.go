package lint

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// These libraries are a requirement of the project. Code of our own must not replace them.
func TestPrograms_UseTheRequiredLibraries(t *testing.T) {
	// Only the imports of this module count, so a library that remains as the dependency of another one does not.
	const format = `{{if and .Module .Module.Main}}{{join .Imports "\n"}}{{end}}`
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", format, module+"cmd/tidald", module+"cmd/tidalctl").CombinedOutput()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, out)
	}

	imported := strings.Fields(string(out))
	for _, library := range []string{
		"github.com/charmbracelet/bubbletea",
		"github.com/charmbracelet/lipgloss",
		"github.com/hashicorp/go-retryablehttp",
		"github.com/olekukonko/tablewriter",
		"github.com/spf13/cobra",
		"github.com/zeebo/blake3",
		"google.golang.org/grpc",
	} {
		if !slices.Contains(imported, library) {
			t.Errorf("neither tidald nor tidalctl imports %s", library)
		}
	}
}
