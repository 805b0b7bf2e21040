package main

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

const pythonPreamble = `"""Request and response types. At run time, they are all plain dictionaries."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from typing import Any, Literal, SupportsFloat, SupportsIndex, TypeAlias
from uuid import UUID

from typing_extensions import NotRequired, TypedDict

Id: TypeAlias = str | SupportsIndex | UUID
"""An item or user id. 7 and "7" are the same id; responses always use the string form."""

Time: TypeAlias = date | str | float
"""A datetime, a date, a string (such as RFC 3339) or a Unix timestamp. UTC is assumed if there is no time zone."""

Vector: TypeAlias = Iterable[SupportsFloat]
"""A list of numbers or a one-dimensional NumPy array."""`

// pythonKeywords cannot be the names of fields in a class.
var pythonKeywords = strings.Fields(`and as assert async await break class continue def del elif else except finally for from global if import
	in is lambda nonlocal not or pass raise return try while with yield`)

func pythonTypes(m model) string {
	blocks := []string{"# " + notice + "\n" + pythonPreamble}
	for _, o := range m.objects {
		if slices.ContainsFunc(o.fields, func(f field) bool { return slices.Contains(pythonKeywords, f.name) }) {
			blocks = append(blocks, pythonCall(o))
		} else {
			blocks = append(blocks, pythonClass(o))
		}
	}
	return strings.Join(blocks, "\n\n\n") + "\n"
}

func pythonClass(o object) string {
	lines := []string{"class " + o.name + "(TypedDict):"}
	if o.doc != "" {
		lines = append(lines, "    "+docstring(o.doc), "")
	}
	for _, f := range o.fields {
		lines = append(lines, "    "+f.name+": "+pythonField(f, o.input))
		if f.doc != "" {
			lines = append(lines, "    "+docstring(f.doc))
		}
	}
	return strings.Join(lines, "\n")
}

// pythonCall declares o with TypedDict's functional syntax, which allows any field name.
func pythonCall(o object) string {
	lines := []string{fmt.Sprintf("%s = TypedDict(%[1]q, {", o.name)}
	for _, f := range o.fields {
		lines = append(lines, fmt.Sprintf("    %q: %s,", f.name, pythonField(f, o.input)))
	}
	return strings.Join(append(lines, "})"), "\n")
}

func docstring(text string) string { return `""` + strconv.Quote(text) + `""` }

func pythonField(f field, input bool) string {
	if f.optional {
		return "NotRequired[" + pythonUnion(f.types, input) + "]"
	}
	return pythonUnion(f.types, input)
}

func pythonUnion(u union, input bool) string {
	var words, parts []string
	for _, t := range u {
		if t.kind == kindWord {
			words = append(words, strconv.Quote(t.name))
		} else {
			parts = append(parts, pythonTerm(t, input))
		}
	}
	if len(words) > 0 {
		parts = slices.Insert(parts, 0, "Literal["+strings.Join(words, ", ")+"]")
	}
	return strings.Join(parts, " | ")
}

func pythonTerm(t term, input bool) string {
	list, dict := "list", "dict"
	if input {
		list, dict = "Sequence", "Mapping"
	}

	switch t.kind {
	case kindObject:
		return t.name
	case kindList:
		return list + "[" + pythonUnion(t.element, input) + "]"
	case kindMap:
		return dict + "[str, " + pythonUnion(t.element, input) + "]"
	}
	return map[kind]string{
		kindAny: "Any", kindNull: "None", kindString: "str", kindInteger: "int", kindNumber: "float", kindBoolean: "bool",
		kindAttrs: "dict[str, Any]", kindID: "Id", kindTime: "Time", kindVector: "Vector",
	}[t.kind]
}

func pythonTables(m model) string {
	lines := []string{"# " + notice, `"""How each parameter is encoded, and which response lists are never None."""`, ""}
	for _, t := range m.tables {
		lines = append(lines, strings.ToUpper(t.name)+" = {")
		for _, name := range slices.Sorted(maps.Keys(t.encodings)) {
			lines = append(lines, fmt.Sprintf("    %q: %q,", name, t.encodings[name]))
		}
		lines = append(lines, "}", "")
	}
	lines = append(lines, `PAGE_LISTS = ("`+strings.Join(pageLists, `", "`)+`")`)
	return strings.Join(lines, "\n") + "\n"
}
