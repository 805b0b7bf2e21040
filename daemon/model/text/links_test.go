package text

import "testing"

func FuzzPathFinder_RemembersWhatItWouldRead(f *testing.F) {
	for _, seed := range []string{"a/b.jpg?c/d.png?e", "猫/a.jpg).", "/a.b/c.pdf??/.jpg"} {
		f.Add(seed, uint8(0))
	}
	f.Fuzz(func(t *testing.T, field string, skipped uint8) {
		var shared pathFinder
		for at := 0; at <= len(field); at += 1 + int(skipped) {
			if got, want := shared.endsInFile(field[at:]), new(pathFinder).endsInFile(field[at:]); got != want {
				t.Fatalf("the rest %q of %q ends in a file: %t, want %t", field[at:], field, got, want)
			}
		}
	})
}
