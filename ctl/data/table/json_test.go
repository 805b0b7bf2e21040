package table

import (
	"strings"
	"testing"
)

func TestJSON_Framing(t *testing.T) {
	check(t, []fileCase{
		{name: "empty array", file: "[ ]"},
		{name: "one object", file: "{\n\"id\": 1,\n\"a\": {\"b\": [1,\n 2]}\n}", want: rows(`id=1 a={"b":[1,2]}`)},
		{name: "digits and names are kept", file: `{"ID":9223372036854775807,"n":"12","e":""}`, want: rows(`ID=9223372036854775807 n="12" e=""`)},
		{name: "broken lines", file: "{\"id\":\n{\"id\":2}\n[3]\n{\"id\":4}x\n{\"a\":1,\"a\":2}\n{\"id\":6}", want: rows(
			"refused line 1: …", "id=2", "refused line 3: …", `refused line 4: …"x" follows it`, "refused line 5: …duplicate…", "id=6")},
		{name: "broken elements", file: "[{\"id\":NaN},\n7,{\"id\":3}]", want: rows("refused line 1: …", "refused line 2: …", "id=3")},
		{name: "cut array", file: `[{"id":1},`, want: rows("failed f: line 1: the JSON is not closed…")},
		{name: "cut wrapper", file: `{"items":[{"id":1}],"n":`, want: rows("failed f: line 1: the JSON is not closed…")},
		{name: "missing quote", file: "[\n{\"a\":\"b},\n{\"a\":\"c},\n{}]", want: rows("failed f: line 2: the JSON is not closed…")},
		{name: "text after the end", file: "[]\nend", want: rows(`failed f: line 2: "end" follows the end of the JSON`)},
		{name: "Markdown fence", file: "```json\n[{}]\n```", want: rows("failed f: line 1: …precedes the JSON…")},
		{name: "two arrays", file: `{"a":[{"id":1}],"b":[{"id":2}]}`, want: rows(`failed f: line 1: another array of objects follows "a"…--array`)},
		{name: "chosen array", file: `{"a":[{"id":1}],"b":{"c":[{"id":2}]}}`, opts: Options{Array: "b.c"}, want: rows("id=2")},
		{name: "unknown array", file: `{"a":[]}`, opts: Options{Array: "b"}, want: rows(`failed f: --array "b": …`)},
		{name: "row or wrapper", file: `{"sizes":[{"n":1}],"id":1}`, want: rows(`failed f: line 1: …--array "sizes"…--format ndjson…`)},
		{name: "declared row", file: `{"id":1,"sizes":[{"n":1}]}`, opts: Options{Format: "ndjson"}, want: rows(`id=1 sizes=[{"n":1}]`)},
	})
}

func TestJSON_StreamsPastTheWindow(t *testing.T) {
	row := `{"t":"` + strings.Repeat("a", 1000) + "\"},\r\n"
	checkEnds(t, []fileCase{{
		name: "wrapped", file: `{"items":[` + strings.Repeat(row, 5000) + `{"late":1},x]}`, want: rows("late=1", "refused line 5001: …"),
	}})
}

func TestJSON_SetTypes(t *testing.T) {
	types := map[string]Type{"id": Text, "n": Number, "l": List, "at": Time, "x": Skip}
	check(t, []fileCase{{
		name: "converted", types: types,
		file: `{"id":1,"n":"19.50","l":"a|b","at":1700000000,"x":1}` + "\n" + `{"id":"\u00e9","n":2,"l":["c"],"at":null}` + "\n" + `{"id":{}}` + "\n" + `{"n":true}`,
		want: rows(`id="1" n=19.5 l=["a","b"] at="2023-11-14T22:13:20Z"`, `id="\u00e9" n=2 l=["c"]`, `refused line 3: column "id"…`, `refused line 4: column "n"…`),
	}})
}
