package importer

import (
	"strings"
	"testing"
)

func TestMap_ReportsHeadersThatAreNotReadAsMeant(t *testing.T) {
	twoTimes := Choices{Columns: map[Role]string{Time: "Date,Time"}}
	for _, c := range []struct {
		text    string
		kind    Kind
		choices Choices
		want    string // empty if there must be no warning
	}{
		{"item,Date,Time\na,2025-03-01,10:00:00\n", Signals, twoTimes, "are not joined"},
		{"item,Date,Time\na,2025-03-01,\nb,2025-03-02,\nc,,2025-03-03\n", Signals, twoTimes, ""},
		{"item,Buyer Email\na,ada@example.com\n", Signals, Choices{}, "--user-column 'buyer email'"},
		{"item,Buyer Email\na,ada@example.com\n", Signals, Choices{Columns: map[Role]string{User: ""}}, ""},
		{"item,bought\na,2025-03-01 10:00\n", Signals, Choices{}, "--time-column bought"},
		{"item,clicked_at\na,1700000000\n", Signals, Choices{}, "--time-column clicked_at"},
		{"item,user_agent,ean\na,Firefox,4006381333931\n", Signals, Choices{}, ""},
		{"id,price:number\n1,3.5\n", Items, Choices{}, `the type in "price:number"`},
		{"id,og:title\n1,Scarf\n", Items, Choices{}, ""},
	} {
		f := open(t, c.text, c.kind, c.choices)
		got := strings.Join(append(f.Warnings, f.Doubts...), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%q: the warnings are %q, want %q", c.text, got, c.want)
		}
	}
}
