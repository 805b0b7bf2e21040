package lint

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

const pebbleModule = "github.com/cockroachdb/pebble/v2"

// These patterns match the ways in which Pebble reserves something for tests. A comment that calls something useful in tests, or names
// tests as one of its uses, does not reserve it.
var (
	testName    = regexp.MustCompile(`Test(s|ing)?([A-Z]|$)`)
	testFile    = regexp.MustCompile(`(^|_)test_`)
	testPackage = regexp.MustCompile(`^Package [^.]*\btest(s|ing)\b`)
	testComment = regexp.MustCompile(`(?i)\b(used|intended|exported|exposed|meant|only) (in|for|by|so that) (some |unit )?test(s|ing)\b` +
		`|\btest(s|ing)?( use| purposes)?[- ]only\b|\bfor testing[.)]|\bexcept in [a-z ]*\btests\b`)
)

// Pebble may change or remove in any release what it provides for tests, and does not support it in production.
func TestPebble_ProductionUsesNothingThatIsForTests(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newPebbleChecker(t)

	// The sample fails if a new release of Pebble or a change of this file makes the check blind.
	const sample = `package sample
import (
	"sync/atomic"
	db "github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/remote"
	"github.com/cockroachdb/pebble/v2/sstable"
	_ "github.com/cockroachdb/pebble/v2/vfs/vfstest"
)
func _(d *atomic.Pointer[db.DB], m *db.Metrics, p *sstable.CommonProperties) {
	d.Load().TestOnlyWaitForCleaning()
	_ = db.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest
	_ = remote.NewInMem()
	_ = sstable.Properties{Loaded: nil}
	_ = p.String()
	_ = m.String()
	_ = db.Options{DisableAutomaticCompactions: true, DisableTableStats: true}
}`
	want := []string{
		"sample.go:10 uses TestOnlyWaitForCleaning",
		"sample.go:11 uses NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest",
		"sample.go:12 uses NewInMem",
		"sample.go:13 uses Loaded",
		"sample.go:14 uses String",
		"sample.go:7 imports " + pebbleModule + "/vfs/vfstest",
	}
	if got := c.reservedUses("sample", []*ast.File{c.parse("sample.go", sample)}); !slices.Equal(got, want) {
		t.Errorf("the check of the sample found %q, want %q", got, want)
	}

	for _, p := range packages(t) {
		top, _, _ := strings.Cut(p.path, "/")
		if top == "testenv" || testOnly(p.path) || !c.reachesPebble(module+p.path) {
			continue
		}
		for _, use := range c.reservedUses(module+p.path, c.syntaxOf(module+p.path)) {
			t.Errorf("%s, which Pebble marks as for tests only", strings.TrimPrefix(use, root+"/"))
		}
	}
}

// pebbleChecker resolves names with the type checker, because a method such as String is reserved on one type and not on another.
// It reads the source of this module, of Pebble, and of the generic packages through which a value of Pebble can pass. It compiles
// nothing, so it is quick with an empty build cache too.
type pebbleChecker struct {
	t       *testing.T
	fset    *token.FileSet
	files   map[string][]string // by import path, as are the other maps
	imports map[string][]string // only of this module's packages
	reaches map[string]bool
	syntax  map[string][]*ast.File
	types   map[string]*types.Package

	reservedPackages map[string]bool
	reservedNames    map[token.Pos]bool // by the position of the declaration
}

func newPebbleChecker(t *testing.T) *pebbleChecker {
	t.Helper()
	c := &pebbleChecker{
		t: t, fset: token.NewFileSet(), files: map[string][]string{}, imports: map[string][]string{}, reaches: map[string]bool{},
		syntax: map[string][]*ast.File{}, types: map[string]*types.Package{},
		reservedPackages: map[string]bool{}, reservedNames: map[token.Pos]bool{},
	}
	for _, p := range packages(t) {
		path := module + p.path
		for _, f := range p.files {
			if !f.test {
				c.files[path] = append(c.files[path], filepath.Join(root, f.name))
				c.imports[path] = append(c.imports[path], f.imports...)
			}
		}
	}
	// The go command does not see what a child process reads. This call makes it run the test again after an upgrade of Pebble.
	if _, err := os.Stat(filepath.Join(root, "go.mod")); err != nil {
		t.Fatal(err)
	}
	list := exec.CommandContext(t.Context(), "go", "list", "-find", "-json=ImportPath,Dir,GoFiles",
		pebbleModule+"/...", "cmp", "iter", "maps", "slices", "sync", "sync/atomic")
	var stderr bytes.Buffer
	list.Stderr = &stderr
	out, err := list.Output()
	if err != nil {
		t.Fatalf("find the source of Pebble: %v\n%s", err, &stderr)
	}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p struct {
			ImportPath, Dir string
			GoFiles         []string
		}
		if err := decoder.Decode(&p); err != nil {
			t.Fatalf("decode the output of go list: %v", err)
		}
		for _, name := range p.GoFiles {
			c.files[p.ImportPath] = append(c.files[p.ImportPath], filepath.Join(p.Dir, name))
		}
	}
	return c
}

// reachesPebble reports whether a package belongs to Pebble, or imports Pebble directly or through packages of this module.
func (c *pebbleChecker) reachesPebble(path string) bool {
	reaches, known := c.reaches[path]
	if !known {
		reaches = strings.HasPrefix(path, pebbleModule) || slices.ContainsFunc(c.imports[path], c.reachesPebble)
		c.reaches[path] = reaches
	}
	return reaches
}

// parse parses source, or the named file if source is nil.
func (c *pebbleChecker) parse(name string, source any) *ast.File {
	f, err := parser.ParseFile(c.fset, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		c.t.Fatal(err)
	}
	return f
}

// syntaxOf returns the files of a package without its tests.
func (c *pebbleChecker) syntaxOf(path string) []*ast.File {
	if c.syntax[path] != nil {
		return c.syntax[path]
	}
	for _, name := range c.files[path] {
		f := c.parse(name, nil)
		c.syntax[path] = append(c.syntax[path], f)
		if strings.HasPrefix(path, pebbleModule) {
			c.noteReserved(path, name, f)
		}
	}
	return c.syntax[path]
}

// noteReserved records the declarations that a file of Pebble reserves for tests.
func (c *pebbleChecker) noteReserved(path, name string, f *ast.File) {
	if testOnly(path) || testPackage.MatchString(f.Doc.Text()) {
		c.reservedPackages[path] = true
	}
	wholeFile := testFile.MatchString(filepath.Base(name))
	note := func(names []*ast.Ident, comments ...*ast.CommentGroup) {
		if !slices.ContainsFunc(names, (*ast.Ident).IsExported) {
			return
		}
		byComment := slices.ContainsFunc(comments, func(g *ast.CommentGroup) bool {
			text := strings.Join(strings.Fields(g.Text()), " ")
			return strings.Contains(strings.ToLower(text), "test") && testComment.MatchString(text) // the pattern alone is slow
		})
		for _, id := range names {
			if wholeFile || byComment || testName.MatchString(id.Name) {
				c.reservedNames[id.Pos()] = true
			}
		}
	}
	var group *ast.CommentGroup // the comment of the declaration that contains a spec
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			note([]*ast.Ident{n.Name}, n.Doc)
			return false
		case *ast.GenDecl:
			group = n.Doc
		case *ast.TypeSpec:
			note([]*ast.Ident{n.Name}, group, n.Doc, n.Comment)
		case *ast.ValueSpec:
			note(n.Names, group, n.Doc, n.Comment)
		case *ast.Field:
			note(n.Names, n.Doc, n.Comment)
		}
		return true
	})
}

// Import implements types.Importer. It returns the declarations of a package whose source the checker reads.
func (c *pebbleChecker) Import(path string) (*types.Package, error) {
	if c.files[path] == nil {
		return nil, fmt.Errorf("the source of %s is not read", path)
	}
	if c.types[path] == nil {
		c.types[path] = c.check(path, c.syntaxOf(path), nil)
	}
	return c.types[path], nil
}

// check type-checks files, and the bodies of their functions if info is not nil. It ignores errors, because most imports are not
// read and the files of all platforms are checked together.
func (c *pebbleChecker) check(path string, files []*ast.File, info *types.Info) *types.Package {
	config := types.Config{Importer: c, IgnoreFuncBodies: info == nil, Error: func(error) {}}
	p, _ := config.Check(path, c.fset, files, info)
	return p
}

// reservedUses returns a sorted description of each place where files use something that Pebble reserves for tests.
func (c *pebbleChecker) reservedUses(path string, files []*ast.File) []string {
	var found []string
	report := func(n ast.Node, what string) {
		at := c.fset.Position(n.Pos())
		found = append(found, fmt.Sprintf("%s:%d %s", at.Filename, at.Line, what))
	}
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	c.check(path, files, info)
	for id, object := range info.Uses {
		if c.reservedNames[object.Pos()] {
			report(id, "uses "+id.Name)
		}
	}
	for _, f := range files {
		for _, spec := range f.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked the syntax
			if c.reservedPackages[imported] {
				report(spec, "imports "+imported)
			}
		}
	}
	slices.Sort(found)
	return found
}
