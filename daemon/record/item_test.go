package record

import (
	"reflect"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
)

func TestNestedAttributes(t *testing.T) {
	t.Parallel()
	const reserved = `{"attrs":1,"collection":"Summer","id":7,"key":"C","kind":"ballad"}`
	largest := `{"p":"` + strings.Repeat("x", api.MaxItemBytes-len(`{"p":""}`)) + `"}`
	for _, tc := range []struct{ fields, want, wantErr string }{
		{fields: `,"attrs":` + reserved, want: reserved},
		{fields: `,"attrs":{"b":[1, 2], "a":null}`, want: `{"a":null,"b":[1,2]}`},
		{fields: `,"attrs":` + largest, want: largest},
		{fields: `,"attrs":null`, want: `{}`},
		{fields: ``, want: `{}`},
		{fields: `,"attrs":[]`, wantErr: `attrs: attrs: is an array, expected an object`},
		{fields: `,"title":"x"`, wantErr: `title: title: with nested attributes an item has no such field; put it into attrs`},
		{fields: `,"attrs":{ ` + largest[1:], wantErr: `: an item of 65537 bytes, limit 65536 (65537/65536 bytes)`},
	} {
		for _, read := range []func(*Decoder) error{
			func(d *Decoder) error {
				_, err := d.Records([]byte(`{"collection":"c","id":"a"`+tc.fields+`}`), api.KindItem)
				return err
			},
			func(d *Decoder) error {
				return d.Line([]byte(`{"kind":"item","collection":"c","id":"a"` + tc.fields + `}`))
			},
			func(d *Decoder) error {
				if !strings.Contains(tc.fields, "attrs") { // a change feed always has the field
					return d.Line([]byte(`{"kind":"item","collection":"c","id":"a"` + tc.fields + `}`))
				}
				d.Nested = false
				return d.Change([]byte(`{"id":"1-5","kind":"item","collection":"c","item":"a"` + tc.fields + `}`))
			},
		} {
			d := &Decoder{Nested: true}
			err := read(d)
			if checkProblem(t, err, tc.wantErr); err != nil {
				continue
			}
			w, err := command.DecodeWrite(d.Out.Bytes())
			if want := []command.Record{command.Item{Collection: "c", ID: "a", Attrs: []byte(tc.want)}}; err != nil || !reflect.DeepEqual(w.Records, want) {
				t.Errorf("%.80s: %.200v, %v", tc.fields, w.Records, err)
			}
		}
	}
}

func TestFlatAttributes_KeepOneNamedAttrs(t *testing.T) {
	t.Parallel()
	got, _, err := decodeAll(`{"id":"a","attrs":{"x":1}}`, api.KindItem)
	if want := (command.Item{Collection: "default", ID: "a", Attrs: []byte(`{"attrs":{"x":1}}`)}); err != nil || !reflect.DeepEqual(got, []command.Record{want}) {
		t.Errorf("decoded %+v, %v", got, err)
	}
}
