package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// compactedLogs is a network on which some clusters respond as if they had discarded the log of item deletions.
type compactedLogs struct {
	http.Transport
	clusters []*Cluster
}

func (n *compactedLogs) RoundTrip(r *http.Request) (*http.Response, error) {
	query := r.URL.Query()
	readsLog := strings.HasSuffix(r.URL.Path, "/events") && query.Get("follow") == ""
	readsDeletions := strings.Contains(query.Get("kind"), api.KindItem) && strings.Contains(query.Get("kind"), api.KindDeleteCollection)
	isCompacted := slices.ContainsFunc(n.clusters, func(c *Cluster) bool { return strings.HasSuffix(c.Members[0].HTTP, r.URL.Host) })
	if !readsLog || !readsDeletions || !isCompacted {
		return n.Transport.RoundTrip(r)
	}

	body, err := json.Marshal(api.NewProblem(api.CodeCompacted, "the log is gone"))
	header := http.Header{"Content-Type": {"application/problem+json"}}
	return &http.Response{StatusCode: http.StatusGone, Header: header, Body: io.NopCloser(strings.NewReader(string(body))), Request: r}, err
}

// exitsWithoutLogs is like exits, but the given clusters have compacted their logs.
func (p *twoClusters) exitsWithoutLogs(want int, line, text string, clusters ...*Cluster) {
	p.t.Helper()
	network := &compactedLogs{clusters: clusters}
	defer network.CloseIdleConnections()

	if exit, printed := p.run(p.t.Context(), network, line); exit != want || !strings.Contains(printed, text) {
		p.t.Fatalf("tidalctl %s: exit %d, want %d and %q:\n%s", line, exit, want, text, printed)
	}
}

// itemRows returns a collection's items, signal counts, embeddings and interactions, as sorted lines.
func (p *twoClusters) itemRows(c *Cluster, collection string) []string {
	p.t.Helper()
	if err := c.Get(c.Members[0], "/items?consistency=linearizable&collection="+collection, nil); err != nil {
		p.t.Fatal(err)
	}
	reader, err := client.New(client.Options{Endpoints: []string{c.Members[0].HTTP}})
	if err != nil {
		p.t.Fatal(err)
	}

	rows := map[string]bool{}
	only := url.Values{"collection": {collection}, "include": {api.IncludeInteractions}}
	ctx, stop := context.WithCancel(p.t.Context())
	defer stop()
	err = reader.Follow(ctx, client.FeedQuery{Feed: api.DefaultFeed, After: api.AfterSnapshot, Only: only}, func(b client.Batch) error {
		for _, row := range b.Changes {
			if row.Item != "" {
				rows[fmt.Sprintf("%s %s %s%v%d%s", row.Item, row.Kind, string(row.Attrs), row.Vector, row.Totals["view"].Count, row.UserHash)] = true
			}
			if row.Phase == "end" {
				stop()
			}
		}
		return nil
	})
	if ctx.Err() == nil {
		p.t.Fatal(err)
	}
	return slices.Sorted(maps.Keys(rows))
}

// write sends one record of the given kind for an item. n makes the record unique.
func (p *twoClusters) write(c *Cluster, collection, kind, id string, n int) {
	p.t.Helper()
	switch kind {
	case api.KindItem:
		p.must(c, "POST", "/items", fmt.Sprintf(`{"collection":%q,"id":%q,"n":%d}`, collection, id, n))
	case api.KindSignal:
		p.must(c, "POST", "/signals", fmt.Sprintf(`{"collection":%q,"item":%q,"signal":"view","user":"v%d"}`, collection, id, n))
	case api.KindEmbedding:
		p.must(c, "POST", "/embeddings", fmt.Sprintf(`{"collection":%q,"item":%q,"vector":[1,%d]}`, collection, id, n))
	case api.KindDelete:
		p.must(c, "DELETE", "/items/"+id+"?collection="+collection, "null")
	}
}

func TestMerge_LeavesTheSourcesItemsEqualToTheSource(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	kinds := []string{api.KindItem, api.KindItem, api.KindSignal, api.KindSignal, api.KindEmbedding, api.KindDelete, api.KindDelete}

	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 0))
		name := fmt.Sprint("shop", seed)
		settings := fmt.Sprintf(`{"sharded":%v,"half_life":"72h","signals":{"view":{"weight":1}}}`, seed%2 == 1)
		p.must(p.old, "PUT", "/collections/"+name, settings)
		p.write(p.old, name, api.KindSignal, "salted", 0)

		copying := "-c old copy --to new --collection " + name
		p.exits(exitcode.OK, copying, "is complete")

		var own []string
		for round := range 8 {
			if round == 5 {
				p.must(p.old, "DELETE", "/collections/"+name, "null")
				p.must(p.old, "PUT", "/collections/"+name, settings)
			}
			for step := range 20 {
				p.write(p.old, name, kinds[r.IntN(len(kinds))], fmt.Sprint("sku", r.IntN(6)), round*100+step)
			}

			// The source also uses the id of the target's own item for a moment.
			id := fmt.Sprint("own", round)
			p.write(p.new, name, api.KindItem, id, 0)
			p.write(p.old, name, api.KindItem, id, 1)
			p.write(p.old, name, api.KindDelete, id, 0)
			own = append(own, id+` item {"n":0}[]0`)

			merging := copying + " --again --merge --yes"
			way := (round + int(seed)) % 4
			switch way {
			case 0:
				p.exits(exitcode.OK, merging, "is complete")
			case 1:
				p.exitsWithoutLogs(exitcode.OK, merging, "is complete", p.old)
			case 2:
				p.interrupt(merging, 1, func() bool { return true })
				p.exits(exitcode.OK, copying, "complete")
			case 3:
				p.exits(exitcode.OK, "-c old export DIR/shop.ndjson --collection "+name, "exported")
				p.exits(exitcode.OK, "-c new import export DIR/shop.ndjson --merge --yes", "is complete")
			}

			want := slices.Sorted(slices.Values(slices.Concat(own, p.itemRows(p.old, name))))
			if got := p.itemRows(p.new, name); !slices.Equal(got, want) {
				t.Fatalf("seed %d, round %d, way %d: the target has\n%s\nwant\n%s", seed, round, way, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		}
	}
}

func TestMerge_DeletesOnlyWhatCameFromItsSource(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	has := func(want string) {
		t.Helper()
		var ids []string
		for _, row := range p.itemRows(p.new, "shop") {
			if fields := strings.Fields(row); fields[1] == api.KindItem {
				ids = append(ids, fields[0])
			}
		}
		if got := strings.Join(ids, " "); got != want {
			t.Fatalf("the target has the items %q, want %q", got, want)
		}
	}
	const merging = "-c old copy --to new --collection shop --again --merge --yes"

	for _, c := range []*Cluster{p.old, p.new} {
		p.must(c, "PUT", "/collections/shop", `{"half_life":"72h","signals":{"view":{"weight":1}}}`)
	}
	for _, id := range []string{"a", "b", "c", "d"} {
		p.write(p.old, "shop", api.KindItem, id, 0)
	}
	p.write(p.new, "shop", api.KindItem, "early", 0)
	p.exits(exitcode.OK, "-c old export DIR/old.ndjson --collection shop", "exported")
	p.exits(exitcode.OK, merging, "is complete")

	// Without any log, versions still identify the target's own items, and a catalogue keeps the target's rankings.
	p.write(p.new, "shop", api.KindItem, "late", 0)
	p.write(p.new, "shop", api.KindSignal, "a", 0)
	p.write(p.old, "shop", api.KindItem, "a", 1)
	p.write(p.old, "shop", api.KindItem, "e", 0)
	for range 2 {
		p.exitsWithoutLogs(exitcode.OK, merging, "is complete", p.old, p.new)
	}
	p.exits(exitcode.OK, merging, "is complete")
	if rows := p.itemRows(p.new, "shop"); !slices.Contains(rows, "a totals []1") {
		t.Fatalf("the target has lost its own signal: %q", rows)
	}

	p.exits(exitcode.OK, "-c new import export DIR/old.ndjson --merge --yes", "is complete")
	has("a b c d e early late")
	p.exits(exitcode.OK, merging, "is complete")

	// The source's log is enough.
	p.write(p.old, "shop", api.KindDelete, "b", 0)
	p.exits(exitcode.OK, merging+" --dry-run", "1 item")
	has("a b c d e early late")
	p.exitsWithoutLogs(exitcode.OK, merging, "is complete", p.new)
	has("a c d e early late")

	p.write(p.old, "shop", api.KindDelete, "c", 0)
	p.exitsWithoutLogs(exitcode.Refused, merging, "--unknown-items", p.old, p.new)
	has("a c d e early late")
	p.exits(exitcode.Usage, merging+" --unknown-items maybe", "keep")
	p.exitsWithoutLogs(exitcode.OK, merging+" --unknown-items keep", "is complete", p.old, p.new)
	has("a c d e early late")

	// The item that was kept now counts as the target's own.
	p.write(p.old, "shop", api.KindDelete, "d", 0)
	p.exitsWithoutLogs(exitcode.OK, merging+" --unknown-items delete", "is complete", p.old, p.new)
	has("a c e early late")

	// An application takes over a copied item, and another source adds one.
	const other = `{"kind":"export","version":1}
{"id":"7f3a91c2-9","kind":"schema","collection":"shop","schema":{"half_life":"72h","signals":{"view":{"weight":1}}}}
{"id":"7f3a91c2-9","kind":"item","collection":"shop","item":"other","attrs":{}}
{"kind":"export_end","lines":2}
`
	if err := os.WriteFile(filepath.Join(p.dir, "other.ndjson"), []byte(other), 0o600); err != nil {
		t.Fatal(err)
	}
	p.exits(exitcode.OK, "-c new import export DIR/other.ndjson --merge --yes", "is complete")
	p.write(p.new, "shop", api.KindItem, "e", 1)
	p.write(p.old, "shop", api.KindDelete, "a", 0)
	p.exits(exitcode.OK, "-c old copy --to new --collection shop", "is complete")
	p.write(p.old, "shop", api.KindDelete, "e", 0)
	p.exits(exitcode.OK, merging, "is complete")
	has("c e early late other")
}

func TestMerge_DeletesTheItemsOfADeletedCollection(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	p.must(p.old, "PUT", "/collections/shop", `{}`)
	p.write(p.old, "shop", api.KindItem, "theirs", 0)
	p.exits(exitcode.OK, "-c old copy --to new", "is complete")

	p.write(p.new, "shop", api.KindItem, "own", 0)
	p.must(p.old, "DELETE", "/collections/shop", "null")
	p.exits(exitcode.OK, "-c old copy --to new --again --merge --yes", "is complete")

	if got, want := p.itemRows(p.new, "shop"), []string{`own item {"n":0}[]0`}; !slices.Equal(got, want) {
		t.Errorf("the target has %q, want %q", got, want)
	}
}
