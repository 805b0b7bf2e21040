package importer

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// ratingsFile returns a file with one row for each of the comma-separated ratings.
func ratingsFile(ratings string) string {
	return "item,rating\na," + strings.ReplaceAll(ratings, ",", "\na,") + "\n"
}

func TestSurvey_ReportsRatingsThatMayMeanNotRated(t *testing.T) {
	for _, c := range []struct {
		ratings string
		limit   float64
		warning string // empty if there must be none
	}{
		{"0,0,0,8,10", 4, "3 of 5 rows have the rating 0"},
		{"0.0,0,3,5", 2, "--unrated=0 "},
		{"-1,-1,1,7,10", 4, "2 of 5 rows have the rating -1"},
		{"-1,-1,0,1,4,5", 2, "--unrated=-1,0 "},
		{"-999,-999,1,4,5", 2, "--unrated=-999 "},
		{"99,99,1,4,5", 2, "--unrated=99 "},
		{"99,99,-9.5,-2,0,8", 0, "--unrated=99 "},
		{",N/A,4,5", 2, "2 rows without a rating"},
		{"0,0,9", 0, "--unrated=0 "},
		{"-1,-1,9", 0, "--unrated=-1 "},
		{"0,0,1,1", 0, ""},
		{"-1,-1,0,1", 0, ""},
		{"-1,-1,0,1,2,2", 0, ""},
		{"-5,-1,0,4,5", 0, ""},
		{"99,99,85,7", 40, ""},
		{"1,2,5", 2, ""},
	} {
		f := open(t, ratingsFile(c.ratings), Signals, Choices{})
		s, err := f.Survey(now)
		if err != nil {
			t.Fatal(err)
		}

		types, got := f.Types(s, nil), strings.Join(append(s.Warnings, f.Doubts...), "\n")
		if types.dislikeUpTo != c.limit || !strings.Contains(got, c.warning) || c.warning == "" && got != "" {
			t.Errorf("%s: the threshold is %v with the warnings %q, want %v and %q", c.ratings, types.dislikeUpTo, got, c.limit, c.warning)
		}
	}
}

func TestLines_ImportUnratedRowsAsViews(t *testing.T) {
	const view = `"item":"a","signal":"view"`
	text := ratingsFile("-1,0.0,,Not Rated,1,9")
	want := []string{view, view, view, view, `"item":"a","signal":"low_rating"`, `"item":"a","signal":"rating","weight":9`}

	for name, choices := range map[string]Choices{
		"flag":      {Unrated: []string{"0", "-1", "not rated"}},
		"inherited": {Earlier: Guesses{unratedKey: "0,-1,not rated"}},
	} {
		if got := convert(t, text, Signals, choices); !slices.Equal(got, want) {
			t.Errorf("%s:\n%q, want\n%q", name, got, want)
		}
	}
}

func TestTypes_CountTheRowsOfEachType(t *testing.T) {
	for _, c := range []struct {
		text    string
		choices Choices
		want    string
	}{
		{ratingsFile("1,2,3,5,44"), Choices{}, "map[low_rating:2 rating:2]"},
		{ratingsFile("1,2,3,5,44"), Choices{DislikeUpTo: new(3.5)}, "map[low_rating:3 rating:2]"},
		{ratingsFile("1,3,5"), Choices{Earlier: Guesses{limitKey: "4"}}, "map[low_rating:2 rating:1]"},
		{ratingsFile("-1,-1,1,8,9"), Choices{}, "map[low_rating:3 rating:2]"},
		{ratingsFile("-1,-1,1,8,9"), Choices{AsBefore: true}, "map[low_rating:2 rating:3]"},
		{ratingsFile("0,0,4,9"), Choices{Unrated: []string{"0"}}, "map[low_rating:1 rating:1 view:2]"},
		{ratingsFile("0,0"), Choices{Unrated: []string{"0"}}, "map[view:2]"},
		{"item,event\na,View\na,VIEW\na,buy\n,buy\n", Choices{}, "map[buy:1 view:2]"},
		{"item,event\na,view.\na,ｖｉｅｗ\na,view\na,aime\u0301\na,aimé\n", Choices{}, "map[aimé:2 view:3]"},
		{"item\na\nb\n", Choices{}, "map[view:2]"},
	} {
		_, types := survey(t, c.text, c.choices, nil)
		if got := fmt.Sprint(types.Counts); got != c.want {
			t.Errorf("%q: the counts are %s, want %s", c.text, got, c.want)
		}
	}
}

func TestGuesses_TakeNoScaleFromUnratedRows(t *testing.T) {
	text, choices := ratingsFile("0,0"), Choices{Unrated: []string{"0"}}
	s, types := survey(t, text, choices, nil)
	earlier, _ := Guesses{}.With(open(t, text, Signals, choices).Guesses(s, types))

	_, types = survey(t, ratingsFile("0,3,8,9"), Choices{Earlier: earlier}, nil)
	if got, want := fmt.Sprint(types.Counts), "map[low_rating:1 rating:2 view:1]"; got != want {
		t.Errorf("the counts of the next file are %s, want %s", got, want)
	}
}
