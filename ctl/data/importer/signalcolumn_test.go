package importer

import (
	"slices"
	"strings"
	"testing"
)

func jsonLines(objects ...string) string { return strings.Join(objects, "\n") }

func TestLines_KeepTheTypesOfAFeedbackColumn(t *testing.T) {
	want := []string{`"item":"a","signal":"star"`, `"item":"b","signal":"dislike"`, `"item":"c","signal":"view"`}
	files := []string{jsonLines(`{"FeedbackType":"star","ItemId":"a"}`, `{"FeedbackType":"dislike","ItemId":"b"}`, `{"ItemId":"c"}`)}
	for _, name := range []string{"feedback_type", "Feedback Type", "behavior_type", "actionType", "activity", "feedback", "verb"} {
		files = append(files, "item,"+name+"\na,star\nb,dislike\nc,\n")
	}

	for _, text := range files {
		if got := convert(t, text, Signals, Choices{}); !slices.Equal(got, want) {
			t.Errorf("%q:\n%q, want\n%q", text, got, want)
		}
	}
}

func TestMap_WarnsOfAnUnusedColumnThatMayHoldTheType(t *testing.T) {
	for _, c := range []struct {
		text    string
		choices Choices
		want    string // empty if there must be no warning
	}{
		{"item,what\na,up\nb,down\nc,up\n", Choices{}, "--signal-column what"},
		{"item,what\na,purchase\n", Choices{}, "--signal-column what"},
		{"item,behavior_type\na,1\nb,4\nc,1\n", Choices{}, "--signal-column behavior_type"},
		{"item,score\na,1\nb,5\nc,5\n", Choices{}, "--rating-column score"},
		{"item,activity\na,hiking\nb,rowing\nc,hiking\n", Choices{}, "--signal-column activity"},
		{"item,feedback_type,action_type\na,like,like\n", Choices{}, "--signal-column feedback_type"},
		{"item,feedback_type,rating\na,like,5\n", Choices{}, "the rating decides"},
		{"item,feedback_type,type\na,dislike,movie\n", Choices{}, "--signal-column feedback_type"},
		{"item,feedback\na,Too small for me\nb,Arrived late\n", Choices{}, ""},
		{"item,site\na,shop\nb,shop\n", Choices{}, ""},
		{"item,what\na,up\nb,down\nc,up\n", Choices{Signal: "view"}, ""},
		{"item,what\na,up\nb,down\nc,up\n", Choices{Columns: map[Role]string{Signal: ""}}, ""},
	} {
		got := strings.Join(open(t, c.text, Signals, c.choices).Warnings, "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%q: the warnings are %q, want %q", c.text, got, c.want)
		}
	}
}
