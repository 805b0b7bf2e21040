//go:build soak

package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// addTables adds error codes, the roles of routes, events and metrics. It reads them from the generated tables, each of which a
// test of its package compares with the code.
func (s surface) addTables(t *testing.T, tree string) {
	t.Helper()
	for _, row := range table(t, tree, "daemon/api/CODES.md") {
		s.add("error %s status %s exit %s retryable %s effect %s", row["code"], row["status"], row["exit"], row["retryable"], row["effect"])
	}
	for _, row := range table(t, tree, "daemon/server/httpd/ROUTES.md") {
		s.add("route %s", row["route"])
		for role := range strings.SplitSeq(row["role"], " or ") {
			if role != "" {
				s.add("route %s role %s", row["route"], role)
			}
		}
	}
	for _, row := range table(t, tree, "daemon/model/journal/EVENTS.md") {
		s.add("event %s", row["kind"])
		for field := range strings.SplitSeq(row["fields"], ", ") {
			s.add("event %s %s", row["kind"], field)
		}
	}
	for _, row := range table(t, tree, "daemon/METRICS.md") {
		s.add("metric %s %s", row["metric"], row["type"])
		for label := range strings.SplitSeq(row["labels"], ", ") {
			s.add("metric %s %s %s", row["metric"], row["type"], label)
		}
	}
}

// table returns the rows of the generated table in a document, with the cells by the heading of their column.
func table(t *testing.T, tree, file string) (rows []map[string]string) {
	t.Helper()
	_, text, _ := strings.Cut(readFile(t, tree, file), "<!-- table -->\n")
	text, _, ok := strings.Cut(text, "\n<!-- end -->")
	if !ok {
		t.Fatalf("%s has no generated table", file)
	}
	lines := strings.Split(text, "\n")
	headings := strings.Split(lines[0], "|")
	for _, line := range lines[2:] {
		row := map[string]string{}
		for i, cell := range strings.SplitN(line, "|", len(headings)) {
			row[strings.TrimSpace(headings[i])] = strings.Trim(cell, " `")
		}
		rows = append(rows, row)
	}
	return rows
}

var (
	variableName = regexp.MustCompile(`"(TIDAL(?:CTL)?_[A-Z_]*[A-Z])"`)
	exitConstant = regexp.MustCompile(`(?m)^\s+(?:exit)?([A-Z]\w*) += (\d+)`)
)

// addSources adds the facts that the programs do not list: environment variables, exit codes, the keys of the configuration
// file, and the JSON names in the messages between members and in backups.
func (s surface) addSources(t *testing.T, tree string) {
	t.Helper()
	structs := map[string]map[string]*ast.StructType{"daemon/api": {}, "daemon/backup": {}, "daemon/config": {}}
	for _, file := range productFiles(t, tree) {
		text, dir := readFile(t, tree, file), path.Dir(file)
		for _, m := range variableName.FindAllStringSubmatch(text, -1) {
			s.add("variable %s", m[1])
		}
		if program, ok := map[string]string{"ctl/base/exitcode": "tidalctl", "cmd/tidald": "tidald"}[dir]; ok {
			for _, m := range exitConstant.FindAllStringSubmatch(text, -1) {
				s.add("exit %s %s %s", program, m[1], m[2])
			}
		}
		if structs[dir] != nil {
			parseStructs(t, file, text, structs[dir])
		}
	}
	for _, dir := range []string{"daemon/api", "daemon/backup"} {
		for name, typ := range structs[dir] {
			for _, field := range typ.Fields.List {
				if key := tagName(field, "json"); key != "" && ast.IsExported(name) {
					s.add("json %s.%s %s", path.Base(dir), name, key)
				}
			}
		}
	}
	s.addSettings("", ast.NewIdent("document"), structs["daemon/config"])
}

// addSettings adds the YAML keys in a type of package config, below prefix.
func (s surface) addSettings(prefix string, typ ast.Expr, structs map[string]*ast.StructType) {
	switch typ := typ.(type) {
	case *ast.Ident:
		if declared := structs[typ.Name]; declared != nil {
			s.addSettings(prefix, declared, structs)
		}
	case *ast.ArrayType:
		s.addSettings(prefix, typ.Elt, structs)
	case *ast.StructType:
		for _, field := range typ.Fields.List {
			if key := tagName(field, "yaml"); key != "" {
				s.add("setting %s%s", prefix, key)
				s.addSettings(prefix+key+".", field.Type, structs)
			}
		}
	}
}

// parseStructs adds the struct types that a Go file declares to byName.
func parseStructs(t *testing.T, file, text string, byName map[string]*ast.StructType) {
	t.Helper()
	parsed, err := parser.ParseFile(token.NewFileSet(), file, text, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(parsed) {
		if spec, ok := node.(*ast.TypeSpec); ok {
			if typ, ok := spec.Type.(*ast.StructType); ok {
				byName[spec.Name.Name] = typ
			}
		}
	}
}

// tagName returns the name of a field in a format such as json, or "" if it has none.
func tagName(field *ast.Field, format string) string {
	if field.Tag == nil {
		return ""
	}
	name, _, _ := strings.Cut(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get(format), ",")
	return strings.TrimPrefix(name, "-")
}
