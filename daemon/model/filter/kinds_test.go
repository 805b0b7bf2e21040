package filter_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

func TestCondition_NamesTheKindsThatItMakesSenseWith(t *testing.T) {
	t.Parallel()
	const (
		numbers   = `7 "60000.00" `
		times     = `"2021-05-01" "2021-05-01T10:00:00Z" `
		digitText = `"9kg" "-5%" `
		texts     = digitText + `"$19" ":" "true" `
		booleans  = `true `
	)
	scalars := strings.Fields(numbers + times + texts + booleans)

	// In these, the bytes of a number or a time can happen to be within the bounds.
	accidental := []string{"a>50k", "a<yesterday", "a>=2021-01-01", "a<2022-01-01T00:00Z", "a:2021-04..2021-06"}

	for text, want := range map[string]string{
		"a:*":                 numbers + times + texts + booleans,
		"a:7.0":               numbers,
		"-a:cheap":            texts,
		"a:true":              texts + booleans,
		"a:7|cheap":           numbers + texts,
		"a:2021-05-01":        times,
		"a>50k":               texts,
		"a>50000":             numbers + digitText,
		"a>1700000000":        numbers + digitText,
		"a:2020..2022":        numbers + times + digitText,
		"a<yesterday":         texts,
		"a>=2021-01-01":       times + texts,
		"a<2022-01-01T00:00Z": times + texts,
		"a:2021-04..2021-06":  times + texts,
	} {
		f, err := filter.Parse(text)
		if err != nil {
			t.Fatal(err)
		}

		var got string
		for _, raw := range scalars {
			switch {
			case f[0].Kinds().Has(value.Abbreviate([]byte(raw))):
				got += raw + " "
			case f[0].Test()([]byte(raw)) && !slices.Contains(accidental, text):
				t.Errorf("%s satisfies %s, and is not of its kinds", raw, text)
			}
		}
		if got != want {
			t.Errorf("%s makes sense with %s, want %s", text, got, want)
		}
	}
}
