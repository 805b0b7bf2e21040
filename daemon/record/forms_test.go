package record

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
)

// plainForm rewrites a record, or an array of them, with encoding/json alone: without a byte order mark and nulls, with ids as
// strings and weights as numbers.
func plainForm(t *testing.T, in []byte) []byte {
	t.Helper()
	in = bytes.TrimPrefix(in, []byte("\ufeff"))
	dec := json.NewDecoder(bytes.NewReader(in))
	dec.UseNumber()
	var v any
	if err := dec.Decode(&v); err != nil || !json.Valid(in) {
		t.Fatalf("taken: %q; encoding/json: %v", in, err)
	}
	records, array := v.([]any)
	if !array {
		records = []any{v}
	}
	for _, r := range records {
		fields := r.(map[string]any)
		for name, value := range fields {
			switch value := value.(type) {
			case nil:
				delete(fields, name)
			case json.Number:
				if slices.Contains([]string{"id", "item", "user", "signal", "key"}, name) {
					fields[name] = strings.TrimSuffix(value.String(), ".0")
				}
			case string:
				if name == "weight" {
					fields[name] = json.Number(strings.TrimSpace(value))
				}
			}
		}
	}
	out, err := json.Marshal(v)
	if err != nil {
		t.Fatalf("taken: %q; encoding/json: %v", in, err)
	}
	return out
}

// Each form gives the bytes of the plain one, so that an idempotency key matches both.
func TestLine_UsualForms(t *testing.T) {
	t.Parallel()
	for form, plain := range map[string]string{
		`{"kind":"item","id":12345678901234567890123,"n":1}`:                                       `{"kind":"item","id":"12345678901234567890123","n":1}`,
		`{"kind":"item","id":-7,"key":null,"collection":null,"x":null}`:                            `{"kind":"item","id":"-7","x":null}`,
		"\ufeff" + `{"kind":"item","id":7.0}` + "\r":                                               `{"kind":"item","id":"7"}`,
		`{"kind":"signal","item":1,"signal":"view","user":9007199254740993,"key":3}`:               `{"kind":"signal","item":"1","signal":"view","user":"9007199254740993","key":"3"}`,
		`{"kind":"signal","item":"a","signal":"v","user":null,"weight":null,"ts":null,"key":null}`: `{"kind":"signal","item":"a","signal":"v"}`,
		`{"kind":"signal","item":"a","signal":"view","weight":"2.5"}`:                              `{"kind":"signal","item":"a","signal":"view","weight":2.5}`,
		`{"kind":"embedding","item":1,"vector":[1],"collection":null,"key":null}`:                  `{"kind":"embedding","item":"1","vector":[1]}`,
		`{"kind":"hardneg","item":1,"user":2,"op":"hide","collection":null}`:                       `{"kind":"hardneg","item":"1","user":"2","op":"hide"}`,
		`{"kind":"delete","item":1,"collection":null}`:                                             `{"kind":"delete","item":"1"}`,
		`{"kind":"delete_user","user":2}`:                                                          `{"kind":"delete_user","user":"2"}`,
	} {
		var got, want Decoder
		if err := want.Line([]byte(plain)); err != nil {
			t.Fatal(err)
		}
		if err := got.Line([]byte(form)); err != nil || !bytes.Equal(got.Out.Bytes(), want.Out.Bytes()) {
			t.Errorf("%s: %q, %v, want %q", form, got.Out.Bytes(), err, want.Out.Bytes())
		}
	}
}

func TestLine_EmptyLinesAddNothing(t *testing.T) {
	t.Parallel()
	var d Decoder
	for _, line := range []string{"", "\r", " \t", "\ufeff\r"} {
		for _, read := range []func([]byte) error{d.Line, d.Change} {
			if err := read([]byte(line)); err != nil || d.Out.Count() != 0 {
				t.Errorf("%q: %d records, %v", line, d.Out.Count(), err)
			}
		}
	}
}

func TestRefusals_NameTheCause(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		in, cause string
		body      bool // a body gets the same cause as a line
	}{
		{"\xff\xfe{\x00}\x00", "UTF-16", true},
		{"\x00{\x00}\x00\r\x00", "UTF-16", true},
		{"{\x00}\x00", "UTF-16", true},
		{"\x1f\x8b\x08\x00", "gzip", true},
		{"PK\x03\x04", "spreadsheet", true},
		{"id,title", "CSV", true},
		{`"id";"title"`, "CSV", true},
		{"1\tToy Story", "CSV", true},
		{`{"kind":"item","id":1.5}`, "must be an integer", true},
		{`{"kind":"item","id":1e3}`, "must be an integer", true},
		{`{"kind":"item","id":9007199254740992.0}`, "must be an integer", true},
		{`{"kind":"item","id":` + strings.Repeat("1", 257) + `}`, "limit 256", true},
		{`{"kind":"item","id":null}`, "is null", true},
		{`[{"kind":"item","id":"a"}]`, "not an array", false},
		{"[\r", "not an array", false},
		{"{", "continues on the next line", false},
		{`{"kind":"item","id":"a"},`, "a comma follows", false},
		{"{}\r{}", "carriage return", false},
		{`{"kind":"item","id":"a","key":5}`, "attrs=nested", false},
		{`{"kind":"hardneg","item":"a","user":null,"op":"hide"}`, "user: is null", false},
	} {
		if err := new(Decoder).Line([]byte(tc.in)); err == nil || !strings.Contains(err.Error(), tc.cause) {
			t.Errorf("line %q: %v, want %q in it", tc.in, err, tc.cause)
		}
		if _, _, err := decodeAll(tc.in, api.KindItem); tc.body && (err == nil || !strings.Contains(err.Error(), tc.cause)) {
			t.Errorf("body %q: %v, want %q in it", tc.in, err, tc.cause)
		}
	}
}

func TestRecords_Times(t *testing.T) {
	t.Parallel()
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC).UnixMilli()
	at := func(ts string) (int64, error) {
		got, _, err := decodeAll(`{"item":"a","signal":"view","ts":`+ts+`}`, api.KindSignal)
		if err != nil {
			return 0, err
		}
		return got[0].(command.Signal).At, nil
	}
	for want, forms := range map[int64][]string{
		noon: {
			`1772366400`, `"1772366400"`, `1772366400.0`, `1.7723664e9`, `1772366400000`, `" 1772366400000 "`,
			`"2026-03-01 12:00:00Z"`, `"2026-03-01t12:00:00z"`, `"2026-03-01T13:00:00+0100"`, `"2026-03-01 07:00:00-05"`, `"2026-03-01 17:30:00 +05:30"`,
			`"2026-03-01T12:00:00"`, `"2026-03-01 12:00"`, `"2026/03/01 12:00:00"`, `"20260301T120000Z"`, `"2026-03-01 12:00:00 UTC"`,
			`"2026-03-01 13:00:00 +0100 CET"`, `"2026-03-01T13:00+01:00[Europe/Paris]"`, `"Sun, 01 Mar 2026 12:00:00 GMT"`, `"2026-03-01T11:30:00-0030"`,
		},
		noon + 123: {
			`1772366400.123`, `"1772366400.123"`, `1772366400123.0`, `1772366400123456`, `1772366400123456789`,
			`"2026-03-01 12:00:00.123456"`, `"2026-03-01 12:00:00,123+0000"`,
		},
		noon - 12*3600e3: {`"2026-03-01"`},
		1e11:             {`100000000`, `100000000000`},
		5000:             {`"1970-01-01T00:00:05Z"`},
	} {
		for _, ts := range forms {
			if got, err := at(ts); err != nil || got != want {
				t.Errorf("%s = %d, %v, want %d", ts, got, err, want)
			}
		}
	}
	for want, forms := range map[error][]string{
		errTooEarly:  {`20260301`, `"20260301"`, `2026`, `46082.5`, `0.5`, `99999999`},
		errNoTime:    {`""`, `"03/04/2025"`, `"2026-03-01 12:00:00 CET"`, `"2026-03-01 25:00"`, `"NaN"`, `"0x10"`, `"yesterday"`},
		errTimeRange: {`1e999`, `1e19`, `50000000000000000`, `-1e15`},
	} {
		for _, ts := range forms {
			if got, err := at(ts); err == nil || !strings.Contains(err.Error(), want.Error()) {
				t.Errorf("%s = %d, %v, want %v", ts, got, err, want)
			}
		}
	}
}

func TestObject_UsualForms(t *testing.T) {
	t.Parallel()
	var got api.SearchRequest
	err := Object([]byte("\ufeff"+`{"q":1984,"user":9007199254740993,"exclude":[1,"b",3.0],"filter":null,"limit":null,"facets":null}`), &got)
	if want := (api.SearchRequest{Q: "1984", User: "9007199254740993", Exclude: []string{"1", "b", "3"}}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded %+v, %v, want %+v", got, err, want)
	}
	checkProblem(t, Object([]byte(`{"filter":1}`), &got), `filter: filter: is a number, expected a string`)
	checkProblem(t, Object([]byte(`{"exclude":true}`), &got), `exclude: exclude: is a boolean, expected an array`)
	checkProblem(t, Object([]byte(`{"limit":[]}`), &got), `limit: limit: is an array, expected an integer`)
	checkProblem(t, Object([]byte(`{"user":1.5}`), &got), `user: user: `+errInexactID.Error())
	checkProblem(t, Object([]byte("\xff\xfe{\x00}\x00"), &got), `: the text is in UTF-16 or UTF-32; save it as UTF-8`)
}

func TestSchema_UsualForms(t *testing.T) {
	t.Parallel()
	want, _, err := Schema([]byte(`{}`))
	if err != nil {
		t.Fatal(err)
	}
	got, sharded, err := Schema([]byte("\ufeff" + `{"half_life":null,"signals":null,"attributes":null,"dimension":null,"search":null,"sharded":null}`))
	if err != nil || sharded || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded %+v, %v, want %+v", got, err, want)
	}
}
