package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// mayMatch has the functions that may match the text of an error, each with the reason.
var mayMatch = map[string]string{
	"ctl.usageArgs":                "cobra gives its errors no types",
	"ctl/client.classify":          "net/http and crypto/tls give these errors no types",
	"daemon/transport/peer.worded": "gRPC has one code for all failures of its transport",
	"daemon/base/reach.Why":        "net/http gives no type to a response in another protocol",
	"runbooks.syntax":              "the YAML library has the line of a syntax error only in its text",
}

// The wording of an error may change in any version, so code tells errors apart by their codes and types.
func TestErrors_AreNotToldApartByWords(t *testing.T) {
	used := map[string]bool{}
	for _, p := range packages(t) {
		if strings.HasPrefix(p.path, "testenv") || testOnly(p.path) {
			continue
		}
		for _, f := range p.files {
			for _, d := range f.syntax.Decls {
				fn, ok := d.(*ast.FuncDecl)
				if !ok || f.test || f.generated {
					continue
				}
				name := p.path + "." + fn.Name.Name
				for _, match := range matchesOfErrorText(fn) {
					used[name] = true
					if mayMatch[name] == "" {
						t.Errorf("%s matches the text of an error; use its code or its type", f.at(match))
					}
				}
			}
		}
	}
	for name := range mayMatch {
		if !used[name] {
			t.Errorf("%s no longer matches the text of an error; remove its exception", name)
		}
	}
}

func TestMatchesOfErrorText(t *testing.T) {
	for body, want := range map[string]int{
		`_ = strings.Contains(err.Error(), "full")`:                    1,
		`_ = strings.HasPrefix(strings.ToLower(r.Detail), "salt")`:     1,
		`text := err.Error(); _, _ = strings.CutPrefix(text, "no ")`:   1,
		`_, words := reach.Why(err); _ = pattern.MatchString(words)`:   1,
		`_ = p.Detail == "the disk is full"`:                           1,
		`switch err.Error() { case "EOF": }`:                           1,
		`_ = p.Detail != ""`:                                           0,
		`_ = err.Error() != reported`:                                  0,
		`_ = strings.TrimPrefix(err.Error(), "yaml: ")`:                0,
		`code, _ := reach.Why(err); _ = strings.HasPrefix(code, "tl")`: 0,
	} {
		f, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+body+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(matchesOfErrorText(f.Decls[0])); got != want {
			t.Errorf("%s has %d matches, want %d", body, got, want)
		}
	}
}

// matcher matches the names of the functions of strings, bytes and regexp that search a text.
var matcher = regexp.MustCompile(`^(Contains|HasPrefix|HasSuffix|Index|LastIndex|EqualFold|Cut(Prefix|Suffix)?|Match(String)?|FindString\w*)$`)

// matchesOfErrorText returns where a function searches the text of an error, or compares it with a literal. It follows that text
// through the variables of the function, and no further.
func matchesOfErrorText(fn ast.Node) (found []ast.Node) {
	variables := map[string]bool{}
	var isText func(ast.Expr) bool
	isText = func(e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.Ident:
			return variables[e.Name]
		case *ast.SelectorExpr:
			return e.Sel.Name == "Detail"
		case *ast.CallExpr:
			from, name := callee(e)
			return len(e.Args) == 0 && (name == "Error" || name == "Message") || from == "strings" && slices.ContainsFunc(e.Args, isText)
		}
		return false
	}
	hasWords := func(e ast.Expr) bool {
		literal, ok := e.(*ast.BasicLit)
		return ok && literal.Kind == token.STRING && literal.Value != `""`
	}
	ast.Inspect(fn, func(n ast.Node) bool {
		matches := false
		switch n := n.(type) {
		case *ast.AssignStmt:
			for i, left := range n.Lhs {
				from, name := callee(n.Rhs[0])
				if id, ok := left.(*ast.Ident); ok && (i < len(n.Rhs) && isText(n.Rhs[i]) || i == 1 && from == "reach" && name == "Why") {
					variables[id.Name] = true
				}
			}
		case *ast.CallExpr:
			from, name := callee(n)
			matches = from != "slices" && matcher.MatchString(name) && slices.ContainsFunc(n.Args, isText)
		case *ast.BinaryExpr:
			matches = (n.Op == token.EQL || n.Op == token.NEQ) && (isText(n.X) && hasWords(n.Y) || isText(n.Y) && hasWords(n.X))
		case *ast.SwitchStmt:
			matches = isText(n.Tag)
		}
		if matches {
			found = append(found, n)
		}
		return true
	})
	return found
}

// callee returns x and f of a call x.f(). from is empty if x is no identifier, and both are empty for any other expression.
func callee(e ast.Expr) (from, name string) {
	call, ok := e.(*ast.CallExpr)
	if !ok {
		return "", ""
	}
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return "", ""
	}
	if id, ok := selector.X.(*ast.Ident); ok {
		from = id.Name
	}
	return from, selector.Sel.Name
}
