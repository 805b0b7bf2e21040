package main

import (
	"go/parser"
	"go/token"
	"testing"
)

func TestHiddenAssignments(t *testing.T) {
	for statement, want := range map[string]int{
		"if a.ok = f(); a.ok {}":              1,
		"if n++; n > 1 {}":                    1,
		"if ok {} else if n += 2; n > 1 {}":   1,
		"switch n, err = f(); {}":             1,
		"switch x = f(); x.(type) {}":         1,
		"_ = func() { if n = 1; n > 0 {} }":   1,
		"if n, err := f(); err != nil {}":     0,
		"n = f(); if n > 0 {}":                0,
		"for n = 0; n < 3; n++ { switch {} }": 0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func _() { "+statement+" }", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(hiddenAssignments(file)); got != want {
			t.Errorf("%s: %d findings, want %d", statement, got, want)
		}
	}
}
