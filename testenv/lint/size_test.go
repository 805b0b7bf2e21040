package lint

import (
	"go/ast"
	"os"
	"strings"
	"testing"
)

// A package has at most maxLines lines and a type at most maxMethods methods, tests and generated code apart: what is
// larger usually has more than one idea.
const (
	maxLines   = 2500
	maxMethods = 25
)

// exceptions are the packages and types that are larger, with their limit and the reason. A limit leaves room for small
// changes, and may only fall: what is new and has an idea of its own gets a package or a type of its own.
var exceptions = map[string]struct {
	most int
	why  string
}{
	"daemon/apply":     {4000, "what each kind of log entry does to the state; the kinds share a transaction"},
	"daemon/entity":    {3200, "the rows of all tables of the state, and their keys"},
	"daemon/httpd":     {4100, "a short handler for each of sixty routes"},
	"daemon/lifecycle": {2950, "the life of a replica and its data, a file for each part of it"},
	"daemon/peer":      {3400, "one protocol: its handshake, its streams, and the faults that drills inject"},
	"daemon/query":     {2800, "feeds and searches share filters, postings and ranking"},
	"daemon/replica":   {2700, "one loop and its workers"},

	"daemon/apply.txn":        {60, "a small setter for each table of the state"},
	"daemon/apply.writer":     {35, "a method for each kind of record"},
	"daemon/bootstrap.Seeker": {31, "one search for a cluster, which ends by making one or by joining one"},
	"daemon/datadir.Dir":      {30, "a getter and a setter for each file of the directory"},
	"daemon/datadir.Group":    {30, "a step for each move of a directory"},
	"daemon/membership.View":  {36, "a method for each decision of the leader; none changes anything"},
	"daemon/query.search":     {34, "the steps of one search"},
	"daemon/state.Store":      {28, "what a store does besides reading and writing: flushes, checkpoints and their order"},
}

func TestSizes(t *testing.T) {
	found := map[string]int{}
	for _, p := range packages(t) {
		if !strings.HasPrefix(p.path, "daemon") || testOnly(p.path) {
			continue
		}
		lines, methods := 0, map[string]int{}
		for _, f := range p.files {
			if f.test || f.generated {
				continue
			}
			text, err := os.ReadFile(root + "/" + f.name)
			if err != nil {
				t.Fatal(err)
			}
			lines += strings.Count(string(text), "\n")
			for _, d := range f.syntax.Decls {
				if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv != nil {
					methods[p.path+"."+receiver(fn)]++
				}
			}
		}
		check(t, found, p.path, lines, maxLines, "lines")
		for name, n := range methods {
			check(t, found, name, n, maxMethods, "methods")
		}
	}
	for name := range exceptions {
		if found[name] == 0 {
			t.Errorf("%s is no longer an exception: remove its row", name)
		}
	}
}

// check compares a number with its limit, or with that of its exception.
func check(t *testing.T, found map[string]int, name string, n, limit int, what string) {
	if n <= limit {
		return
	}
	found[name] = n
	if x := exceptions[name]; n > x.most {
		t.Errorf("%s has %d %s, and the limit is %d: does it have more than one idea?", name, n, what, max(limit, x.most))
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
