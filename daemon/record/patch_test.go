package record

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestPatch_Merges(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ attrs, patch, want string }{
		{`{"title":"Heat"}`, `{}`, `{"title":"Heat"}`},
		{`{"title":"Heat"}`, ` { "year" : 1995.0, "id":"m1", "cast": ["b", "a"] } `, `{"cast":["b","a"],"title":"Heat","year":1995.0}`},
		{`{"a":1,"b":null,"c":3}`, `{"a":null,"z":null}`, `{"b":null,"c":3}`},
		{`{"tags":["x","y"]}`, `{"tags":[null,{"k":null}]}`, `{"tags":[null,{"k":null}]}`},
		{`{"o":{"k":1,"m":{"x":1,"y":2}}}`, `{"o":{"m":{"x":null},"a":false}}`, `{"o":{"a":false,"k":1,"m":{"y":2}}}`},
		{`{"o":["k"]}`, `{"o":{"k":{"gone":null}}}`, `{"o":{"k":{}}}`},
		{`{"o":{"k":1}}`, `{"o":"null"}`, `{"o":"null"}`},
		{`{"":1,"a\"b":1,"é":1}`, `{"a\u0022b":2,"\u00e9":null,"":"<"}`, `{"":"<","a\"b":2}`},
		{`{"n":12345678901234567890123}`, `{"key":"C"}`, `{"key":"C","n":12345678901234567890123}`},
	} {
		p, err := new(Decoder).Patch([]byte(tc.patch), "m1")
		if err != nil {
			t.Errorf("%s: %v", tc.patch, err)
			continue
		}
		if got, err := p.Apply([]byte(tc.attrs)); string(got) != tc.want || err != nil {
			t.Errorf("%s after %s is %s, %v; want %s", tc.attrs, tc.patch, got, err, tc.want)
		}
	}
}

func TestPatch_NestedTakesEveryName(t *testing.T) {
	t.Parallel()
	d := Decoder{Nested: true}
	p, err := d.Patch([]byte(`{"collection":"songs","attrs":{"id":7,"collection":null}}`), "m1")
	if string(p) != `{"collection":null,"id":7}` || d.Collection != "songs" || err != nil {
		t.Errorf("the patch is %s in %q, %v", p, d.Collection, err)
	}
}

func TestPatch_Refuses(t *testing.T) {
	t.Parallel()
	deep := strings.Repeat(`{"a":`, api.MaxJSONDepth+1) + "1" + strings.Repeat("}", api.MaxJSONDepth+1)
	for body, field := range map[string]string{
		`[{"op":"add"}]`: "", `null`: "", ``: "", `{} {}`: "", `{"a":1,"a":2}`: "a", `{"a":1e999}`: "a", deep: "a",
		`{"id":"m2"}`: "id", `{"collection":"other"}`: "collection",
	} {
		d := Decoder{Collection: "films"}
		_, err := d.Patch([]byte(body), "m1")
		if err == nil || api.ProblemOf(err).Code != api.CodeBadRequest || api.ProblemOf(err).Field != field {
			t.Errorf("%s: %v, want a refusal of the field %q", body, err, field)
		}
	}
}
