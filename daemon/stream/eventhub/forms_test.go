package eventhub

import (
	"reflect"
	"strings"
	"testing"
)

func TestDecode_UsualForms(t *testing.T) {
	t.Parallel()
	const a, b = `{"cluster":"a","kind":"started","health":"ok","at":"2026-03-01T12:00:00Z"}`, `{"cluster":"b"}`
	want, err := decode([]byte(a + "\n" + b))
	if err != nil || len(want) != 2 {
		t.Fatal(want, err)
	}
	for _, body := range []string{
		"[\n" + a + ",\n" + b + "\n]\n",
		"\ufeff" + a + "\r\n\r\n" + b,
		`[{"cluster":"a","kind":"started","health":"ok","at":1772366400,"text":null},{"cluster":"b","state":null,"labels":null,"at":null}]`,
		`{"cluster":"a","kind":"started","health":"ok","at":"2026-03-01 13:00:00+0100"}` + b,
	} {
		if got, err := decode([]byte(body)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v, want %+v", body, got, err, want)
		}
	}
	for body, cause := range map[string]string{
		"[]":                 "no event",
		"[" + a:              "unexpected EOF",
		"[" + a + ",]":       "invalid character",
		a + "]":              "invalid character",
		"[[" + a + "]]":      "is an array",
		"[" + a + `,{}]`:     "event 2 of the request",
		"\xff\xfe{\x00}\x00": "UTF-16",
	} {
		if _, err := decode([]byte(body)); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%q: %v, want %q in it", body, err, cause)
		}
	}
}
