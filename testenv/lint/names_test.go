package lint

import (
	"go/ast"
	"os"
	"path"
	"regexp"
	"testing"
)

var fileName = regexp.MustCompile(`\b[a-z][a-z0-9_]*\.go\b`)

// A comment that refers to a file must not mislead after the file was moved.
func TestComments_NameFilesThatExist(t *testing.T) {
	exists := map[string]bool{}
	for _, p := range packages(t) {
		for _, f := range p.files {
			exists[path.Base(f.name)] = true
		}
	}
	for _, p := range packages(t) {
		for _, f := range p.files {
			for _, c := range f.syntax.Comments {
				for _, name := range fileName.FindAllString(c.Text(), -1) {
					if !f.generated && !exists[name] {
						t.Errorf("%s refers to %s, which does not exist", f.name, name)
					}
				}
			}
		}
	}
}

var codeName = regexp.MustCompile("`([a-z]+)\\.([A-Za-z]+)(?:\\.([A-Za-z]+))?`")

// ARCHITECTURE.md leads a reader through the code by the names of functions.
func TestArchitecture_NamesFunctionsThatExist(t *testing.T) {
	exists := map[string]bool{}
	for _, p := range packages(t) {
		for _, f := range p.files {
			for _, d := range f.syntax.Decls {
				fn, ok := d.(*ast.FuncDecl)
				if !ok {
					continue
				}
				name := fn.Name.Name
				if fn.Recv != nil {
					name = receiver(fn) + "." + name
				}
				exists[path.Base(p.path)+"."+name] = true
			}
		}
	}
	text, err := os.ReadFile(root + "/ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	found := codeName.FindAllStringSubmatch(string(text), -1)
	if len(found) == 0 {
		t.Error("the page names no function")
	}
	for _, m := range found {
		name := m[1] + "." + m[2]
		if m[3] != "" {
			name += "." + m[3]
		}
		if !exists[name] {
			t.Errorf("%s does not exist", name)
		}
	}
}

// receiver returns the name of the type of a method.
func receiver(fn *ast.FuncDecl) string {
	typ := fn.Recv.List[0].Type
	for {
		switch x := typ.(type) {
		case *ast.StarExpr:
			typ = x.X
		case *ast.IndexExpr:
			typ = x.X
		case *ast.IndexListExpr:
			typ = x.X
		case *ast.Ident:
			return x.Name
		default:
			return ""
		}
	}
}
