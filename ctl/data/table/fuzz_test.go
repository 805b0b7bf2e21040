package table

import (
	"bytes"
	"encoding/json"
	"errors"
	"testing"
	"unicode/utf8"
)

// FuzzReader checks that any input ends, and that each row has distinct names and valid JSON on one line.
func FuzzReader(f *testing.F) {
	for _, file := range savedForms(f) {
		f.Add([]byte(file), uint8(0))
	}
	types := []Type{Text, Number, Boolean, List, Vector, Time, Date, Any}
	for i := range types {
		f.Add([]byte("a;b\n\"[1, 2e3]\";1\n13/04/2025 2:30 PM +02;x\n['a'];\n1743690600,5"), uint8(i+1))
		f.Add([]byte(`{"a":[1]}`+"\n"+`{"a":"Thu Apr 3 14:30:00 2025"}`+"\n"+`{"a":-1e9}`), uint8(i+1))
	}
	f.Add([]byte(`{"a":{"b":["x"]}}`), uint8(0))
	f.Add([]byte("a,b\n'x\\'y',\\\r\nz\n"), uint8(0x50))
	f.Fuzz(func(t *testing.T, file []byte, choice uint8) {
		r, err := Open(bytes.NewReader(file), "f", Options{
			Unguard: choice > 127, Quote: []string{"", "single", "none", "double"}[choice>>4&3], Escape: []string{"", "backslash"}[choice>>6&1],
		})
		if err != nil {
			return
		}
		r.Find("a.b.0")
		if i, columns := int(choice%16)-1, r.Describe().Columns; i >= 0 && i < len(types) && len(columns) > 0 {
			if err := r.SetType(columns[0].Name, types[i]); err != nil {
				t.Fatal(err)
			}
		}
		for line, n := 1, 0; ; n++ {
			if n > len(file) && !r.desc.Gzip {
				t.Fatal("there are more rows than bytes")
			}
			row, err := r.Next()
			if refusal, ok := errors.AsType[*RowError](err); ok {
				row = Row{Line: refusal.Line, Raw: []byte(refusal.Raw)}
			} else if err != nil {
				return
			}
			if row.Line < line || !utf8.Valid(row.Raw) {
				t.Fatalf("after line %d: line %d, %q", line, row.Line, row.Raw)
			}
			line = row.Line
			names := map[string]bool{}
			for _, f := range row.Fields {
				if names[f.Name] || !utf8.ValidString(f.Name) || !json.Valid(f.JSON) || !utf8.Valid(f.JSON) || bytes.ContainsAny(f.JSON, "\r\n") {
					t.Fatalf("line %d: %q is %q", line, f.Name, f.JSON)
				}
				names[f.Name] = true
			}
		}
	})
}
