package words_test

import (
	"testing"

	"github.com/tidaldb/tidal/ctl/base/words"
)

func TestTitle(t *testing.T) {
	t.Parallel()
	for attrs, want := range map[string]string{
		`{"title":"Heat","name":"x"}`:  "Heat",
		`{"title":"","name":"Heat"}`:   "Heat",
		`{"title":null,"Name":"Heat"}`: "Heat",
		`{"Title":"Heat","name":"x"}`:  "Heat",
		`{"Title":"x","title":"Heat"}`: "Heat",
		`{"title":1984}`:               "1984",
		`{"title":["Heat","Fuego"]}`:   "Heat, Fuego",
		`{"":"x","year":1995}`:         "",
		`["title"]`:                    "",
		``:                             "",
	} {
		if got := words.Title([]byte(attrs)); got != want {
			t.Errorf("Title(%s) = %q, want %q", attrs, got, want)
		}
	}
}

func TestScore(t *testing.T) {
	t.Parallel()
	for score, want := range map[float64]string{0: "0.00", 1199.6: "1,200", 1.25: "1.25", 0.25: "0.250", 0.00123: "0.0012", 3e-9: "3e-09", -123.5: "-123.500"} {
		if got := words.Score(score); got != want {
			t.Errorf("Score(%g) = %q, want %q", score, got, want)
		}
	}
}
