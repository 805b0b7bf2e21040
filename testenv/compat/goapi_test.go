//go:build soak

package compat

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// root is the directory of the module.
const root = "../.."

// offered lists the packages that the guides use. Their Go API is compared with that of the last release.
var offered = []string{"ctl/client", "daemon/api"}

func TestSoak_OfferedPackagesOnlyGrow(t *testing.T) {
	t.Parallel()
	for _, change := range unannounced(t, incompatible(t, Source(t, Latest), root, offered)) {
		t.Errorf("incompatible with %s: %s", Latest, change)
	}
}

func TestSoak_GoChecksReportBreaks(t *testing.T) {
	t.Parallel()
	before := module(t, map[string]string{
		"daemon/p/p.go": "package p\nconst Gone = 1\nfunc F(int) {}\ntype I interface{ A() }\ntype S struct{ A int }",
	})
	after := module(t, map[string]string{
		"daemon/p/p.go": "package p\nconst Added = 1\nfunc F(string) {}\ntype I interface{ A(); B() }\ntype S struct{ A, B int }",
	})
	got := incompatible(t, before, after, []string{"daemon/p"})
	want := []string{"daemon/p: F: changed from func(int) to func(string)", "daemon/p: Gone: removed", "daemon/p: I.B: added"}
	if !slices.Equal(got, want) {
		t.Errorf("incompatible changes = %q, want %q", got, want)
	}
}

// incompatible returns the sorted incompatible changes of packages between two copies of a module.
func incompatible(t *testing.T, before, after string, packages []string) []string {
	t.Helper()
	after, err := filepath.Abs(after)
	if err != nil {
		t.Fatal(err)
	}
	out := run(t, "apidiff", "go", append([]string{"run", ".", before, after}, packages...)...)
	return slices.Sorted(strings.FieldsFuncSeq(out, func(r rune) bool { return r == '\n' }))
}

// productFiles returns the paths of the Go files of the product, relative to tree and without tests.
func productFiles(t *testing.T, tree string) (files []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(tree), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		top, _, _ := strings.Cut(name, "/")
		inProduct := slices.Contains([]string{"cmd", "completions", "ctl", "daemon", "runbooks", "tui"}, top)
		if entry.IsDir() && (!inProduct || slices.Contains([]string{"testdata", "node_modules", "venv", ".venv"}, entry.Name())) {
			return fs.SkipDir
		}
		if inProduct && strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
			files = append(files, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// module writes a module with the given files to a temporary directory.
func module(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	files["go.mod"] = "module example.com/m\ngo 1.27\n"
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
