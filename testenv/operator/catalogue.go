package operator

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// catalogue is the collection that syncs replace. Clients do not write to it, because a sync would delete their items.
const catalogue = "products"

const (
	catalogueSize = 8
	// mostMissing is how many products a complete file may lack. Even two overlapping syncs leave half of them, so that
	// maxMissing always admits a complete file, and never a file with a single product.
	mostMissing = 2
	maxMissing  = "50%"
)

// beginCatalogue imports the products, and a signal for each, which must outlast all syncs.
func (x *crossing) beginCatalogue() {
	var signals []expect.Row
	text := "item,signal\n"
	for range catalogueSize {
		id := x.workload.newID()
		x.products = append(x.products, id)
		signals = append(signals, expect.Row{Collection: catalogue, Kind: api.KindSignal, Item: id})
		text += id + ",view\n"
	}

	views := newCommand("import signals", x.write("views.csv", text), "--collection", catalogue, "--yes")
	views.begin = x.writing(signals...)
	for _, c := range []*command{x.syncCommand(x.products), views} {
		r := x.perform(x.t.Context(), c)
		if r.exit != exitcode.OK {
			x.fail("the catalogue cannot be imported: %s", r)
		}
	}
}

// syncCatalogue syncs the catalogue with a file that lacks a few products, or sometimes with a truncated one.
func (x *crossing) syncCatalogue(r *rand.Rand) *command {
	listed := slices.Clone(x.products)
	r.Shuffle(len(listed), func(i, j int) { listed[i], listed[j] = listed[j], listed[i] })
	if r.IntN(4) > 0 {
		return x.syncCommand(listed[mostMissing:])
	}

	c := x.syncCommand(listed[:1])
	c.tags = []string{tagTruncated}
	c.then = func(r result) {
		if r.exit == exitcode.OK {
			x.violate(NoSilentLoss, c.name, c.tags, "the command accepts a file that lacks more than %s of the products", maxMissing)
		}
	}
	return c
}

// syncCommand returns the command that leaves exactly the listed products in the catalogue.
func (x *crossing) syncCommand(listed []string) *command {
	var rows []expect.Row
	for _, id := range listed {
		rows = append(rows, expect.Row{Collection: catalogue, Kind: api.KindItem, Item: id})
	}
	isMissing := func(row expect.Row) bool {
		return row.Collection == catalogue && row.Kind == api.KindItem && !slices.Contains(listed, row.Item)
	}

	file := x.write(x.workload.newID()+".csv", "id,title\n"+strings.Join(listed, ",plain\n")+",plain\n")
	c := newCommand("import items", file, "--collection", catalogue, "--delete-missing", "--max-missing", maxMissing, "--yes", "--timeout", "40s")
	c.begin = func(by expect.Source) func(expect.Outcome) {
		endDeletion := x.deleting(isMissing)(by)
		endWrites := x.writing(rows...)(by)

		return func(outcome expect.Outcome) {
			endDeletion(outcome)
			endWrites(outcome)
		}
	}
	return c
}

// withdrawItem occasionally writes an item and a signal for it, deletes the item with keep_activity, and may then write it
// again. The signal must remain either way.
func (x *crossing) withdrawItem(r *rand.Rand) {
	if r.IntN(8) > 0 {
		return
	}

	item := expect.Row{Collection: oneOf(r, replicated, sharded), Kind: api.KindItem, Item: x.workload.newID()}
	signal := expect.Row{Collection: item.Collection, Kind: api.KindSignal, Item: item.Item}
	by := expect.Source{Name: "a client", Tags: []string{tagKeepActivity}}

	v := x.view.Load()
	send := func(end func(expect.Outcome), method, path string, body any) bool {
		got := v.cluster.exchangeAs(v.cluster.t.Context(), x.apps, apiKey, method, oneOf(r, v.endpoints...)+path, body)
		end(got.outcome())
		return got.succeeded()
	}

	if !send(x.writing(item)(by), http.MethodPost, "/items", itemBody(item)) {
		return
	}
	view := map[string]any{"collection": item.Collection, "item": item.Item, "signal": "view"}
	if !send(x.writing(signal)(by), http.MethodPost, "/signals", view) {
		return
	}

	isItem := func(row expect.Row) bool { return row == item }
	path := "/items/" + item.Item + "?keep_activity=true&collection=" + item.Collection
	isWithdrawn := send(x.deleting(isItem)(by), http.MethodDelete, path, nil)
	if isWithdrawn && r.IntN(2) == 0 {
		send(x.writing(item)(by), http.MethodPost, "/items", itemBody(item))
	}
}
