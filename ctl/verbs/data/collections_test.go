package data

import (
	"testing"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestCollectionSettings_BecomeAMergePatch(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		args []string
		want string // empty: an error
	}{
		{nil, `{}`},
		{[]string{"--half-life=30d", "--signal=like=5", "--signal=a=b=seen"}, `{"half_life":"30d","signals":{"a=b":{"means":"seen"},"like":{"weight":5}}}`},
		{[]string{"--personal-feeds=false", "--new-item-score=0"}, `{"new_item_score":0,"personal_feeds":false}`},
		{[]string{`--settings={"attributes":{"year":null}}`, "--attribute=tags=strings"}, `{"attributes":{"tags":"strings","year":null}}`},
		{[]string{"--half-life=30"}, ""},
		{[]string{"--half-life=0d"}, ""},
		{[]string{"--signal=like"}, ""},
		{[]string{"--signal=like=NaN"}, ""},
		{[]string{"--attribute=year=int"}, ""},
		{[]string{"--settings=null"}, ""},
	} {
		var o collectionSettings
		cmd := &cobra.Command{}
		o.addFlags(cmd)
		if err := cmd.ParseFlags(x.args); err != nil {
			t.Fatal(err)
		}
		if got, err := o.patch(cmd); string(got) != x.want || (err != nil) != (x.want == "") {
			t.Errorf("%q: the patch is %s, %v; want %s", x.args, got, err, x.want)
		}
	}
}

func TestHalfLifeText_IsWhatWasGiven(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"30d", "1d12h", "10m", "1h30m", "1h10m", "1.5s", "2d10s"} {
		if d, err := api.ParseDuration(text); err != nil || halfLifeText(d.Milliseconds()) != text {
			t.Errorf("%s is shown as %s, %v", text, halfLifeText(d.Milliseconds()), err)
		}
	}
}
