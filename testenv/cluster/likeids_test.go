package cluster

import (
	"encoding/json"
	"net/url"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

func TestRecommend_LikeReachesEveryID(t *testing.T) {
	testenv.Slow(t)
	i := startImporting(t, 1)
	i.write("items.csv", "id,title\na,red\nb,green\n\"a,b\",blue\nc,blue\nd,red\ne,green\n")
	i.run(0, "import items items.csv --yes")
	for flags, want := range map[string][]string{"--like=a,b": {"c"}, "--like=a,b --like=a": {"c", "d"}, "--like=b,a": {"d", "e"}} {
		var got struct{ Results []struct{ ID string } }
		i.Until("the index of words", func() error {
			var feed api.FeedAnswer
			if err := i.Get(i.Members[0], "/feed?consistency=linearizable&like=e", &feed); err != nil || len(feed.Results) > 0 {
				return err
			}
			return api.BadField("like", "has no result yet")
		})
		if err := json.Unmarshal([]byte(i.run(exitcode.OK, "recommend -o json "+flags)), &got); err != nil {
			t.Fatal(err)
		}
		var ids []string
		for _, r := range got.Results {
			ids = append(ids, r.ID)
		}
		if slices.Sort(ids); !slices.Equal(ids, want) {
			t.Errorf("%s: %q, want %q", flags, ids, want)
		}
	}
	for _, query := range []string{`like_ids=a`, `like_ids=[]`, `like_ids=[""]`, `like_ids=["a"]&like=b`, `like_ids=["a"]&order=new`} {
		values, _ := url.ParseQuery(query)
		if err := i.Get(i.Members[0], "/feed?"+values.Encode(), nil); err == nil {
			t.Errorf("%s was accepted", query)
		}
	}
}
