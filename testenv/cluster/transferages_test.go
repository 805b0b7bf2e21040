package cluster

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// wantNewest waits until the target lists a collection's items in the given order, newest first.
func (p *twoClusters) wantNewest(collection, want string) {
	p.t.Helper()
	p.new.Until("the order of creation in "+collection, func() error {
		var feed api.FeedAnswer
		err := p.new.Get(p.new.Members[0], "/feed?order=new&collection="+collection, &feed)

		var ids []string
		for _, x := range feed.Results {
			ids = append(ids, x.ID)
		}
		if got := strings.Join(ids, " "); err == nil && got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return err
	})
}

// changesOf returns a page of the item lines in the collection chain.
func (p *twoClusters) changesOf(c *Cluster, after, include string) client.Batch {
	p.t.Helper()
	reader, err := client.New(client.Options{Endpoints: []string{c.Members[0].HTTP}})
	if err != nil {
		p.t.Fatal(err)
	}

	query := url.Values{"after": {after}, "collection": {"chain"}, "kind": {api.KindItem}, "include": {include}}
	page, _, err := reader.Changes(p.t.Context(), api.DefaultFeed, query)
	if err != nil {
		p.t.Fatal(err)
	}
	return page
}

func TestCopy_KeepsTheOrderOfCreation(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	create := func(c *Cluster, collection, ids string) {
		p.must(c, "PUT", "/collections/"+collection, fmt.Sprintf(`{"sharded":%t}`, collection == "late"))
		for id := range strings.FieldsSeq(ids) {
			p.write(c, collection, api.KindItem, id, 0)
		}
	}

	// Items arrive in a snapshot, then from the log, and then in the snapshot of a merge.
	create(p.old, "shop", "b d a")
	p.exits(exitcode.OK, "-c old copy --to new", "is complete")
	p.wantNewest("shop", "a d b")

	create(p.old, "shop", "c b e")
	create(p.old, "late", "b c a")
	p.exits(exitcode.OK, "-c old copy --to new", "")
	p.wantNewest("shop", "e c a d b")
	p.wantNewest("late", "a c b")

	create(p.old, "shop", "f g")
	p.exits(exitcode.OK, "-c old copy --to new --again --merge --yes", "is complete")
	create(p.new, "shop", "own")
	p.wantNewest("shop", "own g f e c a d b")

	// A copy of a copy gets the ages from the log too.
	p.must(p.old, "PUT", "/collections/chain", `{}`)
	p.exits(exitcode.OK, "-c old copy --to new --collection chain", "is complete")
	before := p.changesOf(p.new, api.AfterSnapshot, api.IncludeAll).Position
	create(p.old, "chain", "b a")
	p.exits(exitcode.OK, "-c old copy --to new --collection chain", "")
	ages := map[string]int64{}
	for _, c := range p.changesOf(p.new, before, api.IncludeAll).Changes {
		ages[c.Item] = c.Created
	}
	if len(ages) != 2 || ages["b"] >= ages["a"] {
		t.Errorf("the log of the copy has the ages %v", ages)
	}
	if items := p.changesOf(p.new, before, api.IncludeInteractions).Changes; len(items) != 2 || items[0].Created != 0 {
		t.Errorf("a reader that has not asked for ages gets %+v", items)
	}

	// In a collection with other data, the items that a merge adds are new.
	create(p.new, "mixed", "own")
	create(p.old, "mixed", "a")
	p.exits(exitcode.OK, "-c old copy --to new --collection mixed --merge --yes", "is complete")
	p.wantNewest("mixed", "a own")
}
