package fields_test

import (
	"fmt"
	"testing"

	"github.com/tidaldb/tidal/daemon/fields"
)

func Example() {
	// | version u8 | count uvarint | name text … |
	decode := func(record []byte) (names []string, err error) {
		r := fields.MakeReader(record)
		r.Version(1, 1)
		for range r.Count(1) {
			names = append(names, r.Text())
		}
		if err := r.End(); err != nil {
			return nil, err
		}
		return names, nil
	}
	fmt.Println(decode([]byte("\x01\x02\x04east\x04west")))
	fmt.Println(decode([]byte("\x01\x02\x04east\x04we")))
	// Output:
	// [east west] <nil>
	// [] cut short: expected 4 more bytes, have 2
}

type reader = fields.Reader

var cases = []struct {
	record string
	read   func(*reader) any
	want   string // the value and the result of End
}{
	{"\x01\x02", func(r *reader) any { return r.U16() }, "513 <nil>"},
	{"\x01\x00\x00\x01", func(r *reader) any { return r.U32() }, "16777217 <nil>"},
	{"\x01\x02\x03", func(r *reader) any { return r.U64() }, "0 cut short: expected 8 more bytes, have 3"},
	{"\x01\x02", func(r *reader) any { return r.U8() }, "1 1 bytes follow its end"},
	{"\x02", func(r *reader) any { return r.Bool() }, "false flag 2, expected 0 or 1"},
	{"\x80\x01", func(r *reader) any { return r.Uvarint() }, "128 <nil>"},
	{"\x81\x00", func(r *reader) any { return r.Uvarint() }, "0 bad varint with 2 bytes left"},
	{"\x03", func(r *reader) any { return r.Varint() }, "-2 <nil>"},
	{"\x02ab", func(r *reader) any { return r.Alias() }, "ab <nil>"},
	{"\x01ab", func(r *reader) any { return string(append(r.Bytes(), 'x')) + string(r.Rest()) }, "axb <nil>"},
	{"a", func(r *reader) any { return r.Array16()[0] + r.Array32()[0] }, "0 cut short: expected 16 more bytes, have 1"},
	{"\x03", func(r *reader) any { return r.Version(1, 2) }, "3 version 3, this binary reads 1 to 2"},
	{"\x02\x00\x00\x00abc", func(r *reader) any { return r.Count32(2) }, "0 cut short: 2 things in 3 bytes"},
	{"\x80\x80\x80\x80\x80\x80\x80\x80\x80\x01", func(r *reader) any { return r.Count(2) }, "0 cut short: 9223372036854775808 things in 0 bytes"},
	{"\x02ab", func(r *reader) any { return r.AtMost(1, "names", r.Count(1)) }, "0 2 names, limit 1"},
}

func TestReader(t *testing.T) {
	for _, c := range cases {
		r := fields.MakeReader([]byte(c.record))
		if got := fmt.Sprintf("%v %v", c.read(&r), r.End()); got != c.want {
			t.Errorf("%q: got %s, want %s", c.record, got, c.want)
		}
	}
}

// No sequence of reads panics, and the first error stays.
func FuzzReader(f *testing.F) {
	for i, c := range cases {
		f.Add([]byte(c.record), []byte{byte(i), 0, 5, 11})
	}
	f.Fuzz(func(t *testing.T, record, reads []byte) {
		r := fields.MakeReader(record)
		for _, i := range reads {
			first := r.Err()
			cases[int(i)%len(cases)].read(&r)
			if first != nil && r.Err() != first || r.Err() != nil && r.Len() > 0 {
				t.Fatalf("error %v after error %v, with %d bytes left", r.Err(), first, r.Len())
			}
		}
	})
}
