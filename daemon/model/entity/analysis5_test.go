package entity

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/text"
)

func TestTexts_IncludeTheNumbersInListedFields(t *testing.T) {
	t.Parallel()
	const attrs = `{"ean":4006381333931,"new":true,"parts":[{"no":12.0,"stock":3}],"price":9.5,"sizes":[-1,"XL",null],"title":"Jam"}`
	fields := []SearchField{{"ean", 1}, {"new", 1}, {"parts.no", 1}, {"sizes", 1}, {"title", 3}}

	for _, tc := range []struct {
		version text.Version
		fields  []SearchField
		want    []string
	}{
		{text.Version5, fields, []string{"4006381333931", "12", "-1", "XL", "Jam"}},
		{text.Version5, []SearchField{{"parts", 1}}, []string{"12", "3"}},
		{text.Version5, nil, []string{"XL", "Jam"}},
		{text.Version4, fields, []string{"XL", "Jam"}},
	} {
		c := Collection{Schema: Schema{Analysis: tc.version, Search: &Search{Fields: tc.fields}}}

		var got []string
		for s := range c.Texts([]byte(attrs)) {
			got = append(got, s)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("version %d with the fields %v: got %q, want %q", tc.version.Number(), tc.fields, got, tc.want)
		}
	}
}

func TestAnalysesAlike_Versions4And5DifferOnlyWithFields(t *testing.T) {
	t.Parallel()
	for want, search := range map[bool]*Search{true: nil, false: {Fields: []SearchField{{"ean", 1}}}} {
		before, after := Schema{Analysis: text.Version4, Search: search}, Schema{Analysis: text.Version5, Search: search}
		if got := before.AnalysesAlike(&after); got != want {
			t.Errorf("AnalysesAlike with %+v = %t, want %t", search, got, want)
		}
	}
}
