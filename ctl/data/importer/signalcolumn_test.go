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

func TestMap_DoubtsAnUnusedColumnThatMayHoldTheType(t *testing.T) {
	for _, c := range []struct {
		text    string
		choices Choices
		want    string // empty if there must be no doubt
	}{
		{"item,what\na,up\nb,down\nc,up\n", Choices{}, "--signal-column what"},
		{"item,what\na,purchase\n", Choices{}, "--signal-column what"},
		{"item,behavior_type\na,1\nb,4\nc,1\n", Choices{}, "--signal-column behavior_type"},
		{"item,score\na,1\nb,5\nc,5\n", Choices{}, "--rating-column score"},
		{"item,activity\na,hiking\nb,rowing\nc,hiking\n", Choices{}, "--signal-column activity"},
		{"item,feedback_type,action_type\na,like,like\n", Choices{}, "--signal-column feedback_type"},
		{"item,feedback_type,rating\na,like,5\n", Choices{}, "--signal-column feedback_type or --rating-column rating"},
		{"item,feedback_type,type\na,dislike,movie\n", Choices{}, `"type" and "feedback_type" could each be`},
		{"item,feedback\na,Too small for me\nb,Arrived late\n", Choices{}, ""},
		{"item,event,rating\na,rate,1\n", Choices{}, "--signal-column event or --rating-column rating"},
		{"item,event,rating\na,rate,1\n", Choices{Earlier: Guesses{"signal-column": "event"}}, ""},
		{"item,type,rating\na,dislike,1\n", Choices{}, "--signal-column type"},
		{"item,type,rating\na,movie,1\n", Choices{}, ""},
		{"item,category\na,Watch\nb,Ring\nc,Ring\n", Choices{}, ""},
		{"item,site\na,shop\nb,shop\n", Choices{}, ""},
		{"item,what\na,up\nb,down\nc,up\n", Choices{Signal: "view"}, ""},
		{"item,what\na,up\nb,down\nc,up\n", Choices{Columns: map[Role]string{Signal: ""}}, ""},
	} {
		got := strings.Join(open(t, c.text, Signals, c.choices).Doubts, "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%q: the doubts are %q, want %q", c.text, got, c.want)
		}
	}
}

func TestMap_OffersNoColumnOfAnOrderExportAsTheType(t *testing.T) {
	const orders = "Name,Email,Financial Status,Created at,Lineitem quantity,Lineitem sku,Billing Street\n" +
		"#1001,ada@example.com,paid,2025-03-01 10:00:00 +0100,1,SC-S,1 High St\n" +
		"#1001,ada@example.com,,2025-03-01 10:00:00 +0100,2,MU,\n" +
		"#1002,bob@example.com,refunded,2025-03-02 10:00:00 +0100,1,MU,2 Low Rd\n" +
		"#1003,ada@example.com,paid,2025-03-03 10:00:00 +0100,1,MU,1 High St\n"

	f := open(t, orders, Signals, Choices{Columns: map[Role]string{Item: "Lineitem sku", User: "Email"}})
	if len(f.Warnings)+len(f.Doubts) > 0 {
		t.Errorf("the warnings are %q, and the doubts %q; want none", f.Warnings, f.Doubts)
	}
}
