package verbatim

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestEncode_AddsNoEscapesToDocuments(t *testing.T) {
	const document = "{\"a\u2029\":[\"<\u2028>\",\"\\\\u2028\",\"\\\\\u2028\"]}"
	raw := json.RawMessage(document)

	b := bytes.NewBufferString("data: ")
	if err := Encode(b, []map[string]any{{"attrs": raw, "id": "\u2028"}, {"state": raw}}); err != nil {
		t.Fatal(err)
	}

	want := `data: [{"attrs":` + document + `,"id":"\u2028"},{"state":` + document + "}]\n"
	if b.String() != want {
		t.Errorf("Encode = %q, want %q", b, want)
	}
}

func FuzzEncode_KeepsTheValue(f *testing.F) {
	f.Add(`{"attrs":{"a":"\u2028\\u2029\\\u2029"},"state":"\u2028"}`)
	f.Add(`["attrs",{"attrs":{"\u2028":1}}]`)

	f.Fuzz(func(t *testing.T, input string) {
		var want, got any
		if json.Unmarshal([]byte(input), &want) != nil {
			return
		}

		var b bytes.Buffer
		if err := Encode(&b, json.RawMessage(input)); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(b.Bytes(), &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("Encode(%q) = %q, which decodes to %v, %v", input, &b, got, err)
		}
	})
}

// A member of an earlier release escapes the separators in some lines, which would count towards the item's size.
func TestAppendChange_RemovesEscapesFromAttributes(t *testing.T) {
	c := api.Change{ID: "0000000a-7", Kind: api.KindItem, Item: "a", Attrs: json.RawMessage(`{"title":"\u2028"}`)}

	got, err := AppendChange([]byte("data: "), &c)

	want := `data: {"id":"0000000a-7","kind":"item","item":"a","attrs":{"title":"` + "\u2028" + `"}}` + "\n"
	if err != nil || string(got) != want {
		t.Errorf("AppendChange = %q, %v, want %q", got, err, want)
	}
}
