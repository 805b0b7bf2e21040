package importer

import (
	"strings"
	"testing"
)

func TestUsualType_NeverReadsANegationAsInterest(t *testing.T) {
	for means, names := range map[string]string{
		"dislike": "not_like,notLiked,NOT LIKE,notlike,dont_like,don't like,do_not_recommend,not_interested,no_interest,not-for-me," +
			"dislike,dislike_item,Product Disliked,thumbs_down,hide,hate,low_rating,negative",
		"seen": "no_click,not_purchased,notViewed,non-click,unlike,remove_dislike,skip,dismissed",
		"":     "like,view,note,notify,notification_click,add_note,piano_like,download,view_report",
	} {
		for name := range strings.SplitSeq(names, ",") {
			if got := usualType(name).Means; got != means {
				t.Errorf("%q means %q, want %q", name, got, means)
			}
		}
	}
}
