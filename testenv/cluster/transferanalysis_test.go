package cluster

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/testenv"
)

func wantAnalysis(c *Cluster, collection string, want int) {
	c.Until(fmt.Sprintf("analysis %d in %s", want, collection), func() error {
		var settings api.CollectionAnswer
		err := c.Get(c.Members[0], "/collections/"+collection+"?consistency=linearizable", &settings)
		if err == nil && settings.Analysis != want {
			return fmt.Errorf("it is %d", settings.Analysis)
		}
		return err
	})
}

func TestTransfer_KeepsTheAnalysis(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	for _, name := range []string{"default", "exported", "copied", "merged"} {
		p.must(p.old, "PUT", "/collections/"+name, fmt.Sprintf(`{"analysis":2,"sharded":%t}`, name == "copied"))
		p.must(p.old, "POST", "/items", fmt.Sprintf(`{"collection":%q,"id":"b1","title":"Glazes"}`, name))
	}

	p.exits(exitcode.OK, "-c old export DIR/some.ndjson --collection default --collection exported", "exported")
	p.exits(exitcode.OK, "-c new import export DIR/some.ndjson", "")
	wantAnalysis(p.new, "default", 2)
	wantAnalysis(p.new, "exported", 2)

	p.exits(exitcode.OK, "-c old copy --to new --collection copied", "is complete")
	wantAnalysis(p.new, "copied", 2)
	p.must(p.old, "PATCH", "/collections/copied", `{"analysis":3}`)
	p.exits(exitcode.OK, "-c old copy --to new --collection copied", "")
	wantAnalysis(p.new, "copied", 3)

	// The target's own items must keep their words.
	p.must(p.new, "PUT", "/collections/merged", `{"analysis":3}`)
	p.must(p.new, "POST", "/items", `{"collection":"merged","id":"own"}`)
	p.exits(exitcode.OK, "-c old copy --to new --collection merged --merge --yes", "is complete")
	wantAnalysis(p.new, "merged", 3)

	p.exits(exitcode.OK, "-c old backup save DIR/store", "")
	collectionRestorer{p, t.TempDir()}.restores(exitcode.OK, "DIR/store --collection exported --as restored --yes")
	wantAnalysis(p.old, "restored", 2)
}

func TestTransfer_KeepsTheSettingsOfTheLatestAnalysis(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	for _, name := range []string{"exported", "copied"} {
		p.must(p.old, "PUT", "/collections/"+name, fmt.Sprintf(`{"search":{"plain":true,"language":"russian"},"sharded":%t}`, name == "copied"))
		p.must(p.old, "POST", "/items", fmt.Sprintf(`{"collection":%q,"id":"b1","note":"<b>Аналитика</b> данных"}`, name))
	}
	wantFound := func(c *Cluster, collection string) {
		wantAnalysis(c, collection, text.Latest.Number())
		c.Until("a match in "+collection, func() error {
			var found api.SearchAnswer
			query := url.Values{"collection": {collection}, "q": {"b данные "}, "match": {"all"}, "typos": {"false"}}
			err := c.Get(c.Members[0], "/search?"+query.Encode(), &found)
			if err == nil && len(found.Results) != 1 {
				return fmt.Errorf("there are %d", len(found.Results))
			}
			return err
		})
	}

	p.exits(exitcode.OK, "-c old export DIR/some.ndjson --collection exported", "exported")
	p.exits(exitcode.OK, "-c new import export DIR/some.ndjson", "")
	wantFound(p.new, "exported")

	p.exits(exitcode.OK, "-c old copy --to new --collection copied", "is complete")
	wantFound(p.new, "copied")

	p.exits(exitcode.OK, "-c old backup save DIR/store", "")
	collectionRestorer{p, t.TempDir()}.restores(exitcode.OK, "DIR/store --collection exported --as restored --yes")
	wantFound(p.old, "restored")
}
