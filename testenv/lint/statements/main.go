// Command statements reports if and switch headers that assign to an outer variable in the given Go files,
// and exits with status 1 if it finds any. Readers expect a header to be just a condition, and easily miss
// the side effect.
package main

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"os"
)

func main() {
	flag.Parse()
	found := false
	for _, name := range flag.Args() {
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			log.Fatal(err)
		}
		for _, at := range hiddenAssignments(file) {
			fmt.Printf("%s: write this assignment as a statement of its own\n", set.Position(at))
			found = true
		}
	}
	if found {
		os.Exit(1)
	}
}

func hiddenAssignments(file *ast.File) (all []token.Pos) {
	if ast.IsGenerated(file) {
		return nil
	}
	for n := range ast.Preorder(file) {
		var header ast.Stmt
		switch n := n.(type) {
		case *ast.IfStmt:
			header = n.Init
		case *ast.SwitchStmt:
			header = n.Init
		case *ast.TypeSwitchStmt:
			header = n.Init
		}
		switch s := header.(type) {
		case *ast.IncDecStmt:
			all = append(all, s.Pos())
		case *ast.AssignStmt:
			if s.Tok != token.DEFINE {
				all = append(all, s.Pos())
			}
		}
	}
	return all
}
