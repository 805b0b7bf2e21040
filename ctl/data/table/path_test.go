package table

import "testing"

func TestColumns_ArePathsIntoJSON(t *testing.T) {
	only := func(path string, to Type) map[string]Type { return map[string]Type{path: to, "p": Skip} }
	check(t, []fileCase{
		{name: "objects", file: `{"p":{"x":{"id":0},"a":{"id":7}}}` + "\n" + `{"p":{"a":{"id":"\u00e9"}}}` + "\n" + `{"p":{"a":null},"n":1}` + "\n" + `{"p":5,"n":2}`,
			types: only("p.a.id", Text), want: rows(`p.a.id="7"`, `p.a.id="\u00e9"`, "n=1", "n=2")},
		{name: "arrays", file: `{"p":[{"id":"a"},{"id":"b"}]}` + "\n" + `{"p":[],"n":1}`, types: only("p[1].id", Text), want: rows(`p[1].id="b"`, "n=1")},
		{name: "dots in names", file: `{"p":{"a":1,"a.b":{"c":2}}}`, types: only("p.a.b.c", Number), want: rows("p.a.b.c=2")},
		{name: "a column wins", file: `{"p":{"a":1},"p.a":2}`, types: only("p.a", Number), want: rows("p.a=2")},
		{name: "in a cell", file: "n,p\n1,\"{\"\"id\"\":\"\"a\"\"}\"\n2,{broken\n", types: only("p.id", Text), want: rows(`n=1 p.id="a"`, "n=2")},
		{name: "ambiguous dates", file: `{"p":{"at":"03/04/2025"}}`, types: only("p.at", Time), want: rows(`failed f: line 1: column "p.at": …--date-order…`)},
		{name: "no such path", file: "n,p\n1,{}\n", opts: Options{Text: rows("p.b")}, want: rows(`failed f: --text: there is no column "p.b"…`)},
		{name: "a path that rows of JSON may lack", file: `{"p":{"a":1}}`, opts: Options{Text: rows("p.b")}, want: rows(`p={"a":1}`)},
	})
}
