package position

import "testing"

func TestPassed(t *testing.T) {
	for id, want := range map[string]bool{
		"7f3a91c2-8": false, "7f3a91c2-9-0": false, "7f3a91c2-9": true, "7f3a91c2-10-0": true, "7f3a91c2-10@01": false, "": false,
	} {
		if got := Passed(id, 9); got != want {
			t.Errorf("Passed(%q, 9) = %t, want %t", id, got, want)
		}
	}
}

func FuzzWithRow(f *testing.F) {
	for _, id := range []string{"7f3a91c2-9", "7f3a91c2-9-0", "7f3a91c2-9@01ff"} {
		f.Add(id)
	}
	f.Fuzz(func(t *testing.T, id string) {
		p, err := Parse(id)
		if err != nil {
			return
		}
		p.Row = ""
		if place := WithRow(id, ""); place != p.String() || WithRow(place, RowOf(id)) != id {
			t.Errorf("%q has the place %q and the row %q", id, place, RowOf(id))
		}
	})
}
