package verbatim

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"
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
