package filter_test

import (
	"reflect"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/filter"
)

func equals(attribute string, values ...string) filter.Filter {
	return filter.Filter{{Attribute: attribute, Values: values}}
}

func between(attribute, from, to string) filter.Filter {
	return filter.Filter{{Attribute: attribute, Ranges: []filter.Range{{From: from, To: to}}}}
}

// readBy040 has filters that release 0.5.0 refused, and what release 0.4.0 read in them.
var readBy040 = map[string]filter.Filter{
	`brand:"O\'Dell"`:       equals("brand", "O'Dell"),
	`brand:"Pine\, Ltd"`:    equals("brand", "Pine, Ltd"),
	`"a\.b":"\ü\😀\x41"`:     equals("a.b", "ü😀x41"),
	`path:"C:\users"`:       equals("path", "C:users"),
	`a:"\u00f"|"\u"`:        equals("a", "u00f", "u"),
	`a:"\ud83d"`:            equals("a", "ud83d"),
	`a:"\ude00\ud83d"`:      equals("a", "ude00ud83d"),
	`ratings."ann":4`:       equals(`ratings."ann"`, "4"),
	`full name:Ann :-)`:     equals("full name", "Ann :-)"),
	`weight(kg):1)`:         equals("weight(kg)", "1)"),
	`size{"cm"}:5`:          equals(`size{"cm"}`, "5"),
	"a:b\u00a0OR\u00a0c:d":  equals("a", "b\u00a0OR\u00a0c:d"),
	`airport: OR Tambo: T1`: equals("airport", "OR Tambo: T1"),

	`at>=2024-01-01 00:00:00 00`:                  between("at", "2024-01-01 00:00:00 00", ""),
	`at:2024-01-01 10:00..2024-01-01T09:00`:       between("at", "2024-01-01 10:00", "2024-01-01T09:00"),
	`at:2024-01-01T10:00Z..2024-01-01T11:00+0500`: between("at", "2024-01-01T10:00Z", "2024-01-01T11:00+0500"),
}

func TestParse_AcceptsWhatAReleaseHasAccepted(t *testing.T) {
	t.Parallel()
	for text, want := range readBy040 {
		if got, err := filter.Parse(text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s is read as %+v, want %+v; error %v", text, got, want, err)
		}
	}
}

func TestParse_ReadsEscapesOfJSONBesideOthers(t *testing.T) {
	t.Parallel()
	const text = `a:"M\u00fcller\'s\n\ud83d\u0041"`
	if got, err := filter.Parse(text); err != nil || !reflect.DeepEqual(got, equals("a", "Müller's\nud83dA")) {
		t.Errorf("%s is read as %+v; error %v", text, got, err)
	}
}
