package console

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/doctor/traffic"
)

func TestRedactor(t *testing.T) {
	for in, want := range map[string]string{
		`{"index":18446744073709551615,"name":"films"}`:                                `{"index":18446744073709551615,"name":"films"}`,
		`{"detail":"alice-17 is slow","x":{"user":"alice-17"}}`:                        `{"detail":"(removed) is slow","x":{"user":"(removed)"}}`,
		`{"detail":"no item \"a \\\" b\" in films"}`:                                   `{"detail":"no item (removed) in films"}`,
		`{"detail":"cut \"off in a val"}`:                                              `{"detail":"cut (removed)"}`,
		`{"text":"1 request from 192.0.2.7, 2 from 2001:db8::7. See 192.0.2.1:9500"}`:  `{"text":"1 request from (removed), 2 from (removed). See 192.0.2.1:9500"}`,
		`{"any":["Bearer the-token"]}`:                                                 `{"any":["Bearer (removed)"]}`,
		`{"any":"to https://u:p/w@hooks.example:8443/T0/abc?k=v#f failed"}`:            `{"any":"to https://hooks.example:8443 failed"}`,
		`{"store":"s3://id:secret@bucket/orders?token=x"}`:                             `{"store":"s3://bucket/orders"}`,
		`{"checkpoint":{"error":"no","note":"n"},"error":"timeout"}`:                   `{"checkpoint":{"error":"(removed)","note":"(removed)"},"error":"timeout"}`,
		`{"search":{"language":"english","rules":{"sale":{"query":"boots"}}}}`:         `{"search":{"language":"english","rules":null}}`,
		`{"search":{"synonym_groups":[["a","b"]]}}`:                                    `{"search":{"synonym_groups":null}}`,
		`{"attributes":{"note":"string"},"search":{"synonyms":{"a":["b"]}}}`:           `{"attributes":{"note":"string"},"search":{"synonyms":null}}`,
		`{"client":"192.0.2.7","endpoint":"http://192.0.2.7:1","signals":{"item":{}}}`: `{"client":"(removed)","endpoint":"http://192.0.2.7:1","signals":{"item":{}}}`,
	} {
		got := json.RawMessage(in)
		r := redactor{secrets: []string{"", "the-token"}}
		if err := r.apply(&got); err != nil || string(got) != want {
			t.Errorf("%s\n got %s, %v\nwant %s", in, got, err, want)
		}
	}
}

func TestRedactor_KeepsOnlyKnownFieldsOfTheLog(t *testing.T) {
	for raw, want := range map[string]string{
		`{"msg":"request failed","route":"GET /feed","took_ms":1.5,"client":"192.0.2.7","q":"red shoes","user":17}`: `request failed route="GET /feed" took_ms=1.5 client=(removed) q=(removed) user=(removed)`,
		`{"msg":"event","text":"a leads"}`:             `event text="a leads"`,
		`{"msg":"event","text":"1 request from ::1"}`:  `event text="1 request from (removed)"`,
		`{"msg":"pebble complains","text":"key u/17"}`: `pebble complains text=(removed)`,
	} {
		line := traffic.ParseLine("a", []byte(raw))
		if err := new(redactor).apply(&line); err != nil || line.Text() != want {
			t.Errorf("%s\n got %s, %v\nwant %s", raw, line.Text(), err, want)
		}
	}
}

func FuzzRedactor(f *testing.F) {
	f.Add(`see "x`, " at http://a/b")
	f.Fuzz(func(t *testing.T, before, after string) {
		const secret = "0f3c-planted"
		v := map[string]any{"detail": before + secret + after, "fields": []any{map[string]any{"user": secret}}}
		if err := new(redactor).apply(&v); err != nil || strings.Contains(v["detail"].(string), secret) {
			t.Errorf("%v, %v", v, err)
		}
	})
}
