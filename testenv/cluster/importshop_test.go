package cluster

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// shopItem is a product of the model from which the exports of shops are written.
type shopItem struct {
	id       string
	variants []shopVariant
	pictures int
}

type shopVariant struct {
	size      string
	cents     int
	saleCents int // 0: none
}

func amount(cents int) string { return fmt.Sprintf("%d.%02d", cents/100, cents%100) }

func drawShopItems(random *rand.Rand) (all []shopItem) {
	for i := range 30 {
		a := shopItem{id: fmt.Sprint("p", i), pictures: 1 + random.IntN(4)}
		for _, size := range random.Perm(3)[:1+random.IntN(3)] {
			cents := 100 + random.IntN(200_000)
			a.variants = append(a.variants, shopVariant{"SML"[size : size+1], cents, random.IntN(2) * cents / 2})
		}
		all = append(all, a)
	}
	return all
}

// shopify returns the file in which the first row has the product, and further rows have further variants and pictures.
func shopify(all []shopItem) string {
	text := "Handle,Title,Body (HTML),Vendor,Option1 Name,Option1 Value,Variant SKU,Variant Price,Image Src,Image Position\n"
	for _, a := range all {
		for row := range max(len(a.variants), a.pictures) {
			product, variant, picture := ",,,", ",,", ","
			if row == 0 {
				product = `Shirt,"<p>Soft, warm</p>",Acme,Size`
			}
			if row < len(a.variants) {
				v := a.variants[row]
				variant = fmt.Sprintf("%s,%s-%[1]s,%[3]s", v.size, a.id, amount(v.cents))
			}
			if row < a.pictures {
				picture = fmt.Sprintf("https://example.com/%s-%d.jpg,%[2]d", a.id, row+1)
			}
			text += strings.Join([]string{a.id, product, variant, picture}, ",") + "\n"
		}
	}
	return text
}

// byVariant returns a file with a row for each variant, as WooCommerce and Google Merchant have.
func byVariant(all []shopItem, header string, row func(a shopItem, v shopVariant, sale string) string) string {
	for _, a := range all {
		for _, v := range a.variants {
			sale := ""
			if v.saleCents > 0 {
				sale = amount(v.saleCents)
			}
			header += row(a, v, sale) + "\n"
		}
	}
	return header
}

func merchant(all []shopItem) string {
	return byVariant(all, "id\ttitle\titem_group_id\tsize\tprice\tsale_price\n", func(a shopItem, v shopVariant, sale string) string {
		if sale != "" {
			sale += " USD"
		}
		return fmt.Sprintf("%s-%s\tShirt\t%[1]s\t%[2]s\t%s USD\t%s", a.id, v.size, amount(v.cents), sale)
	})
}

func wooCommerce(all []shopItem) string {
	return byVariant(all, "\ufeffType,SKU,Name,Sale price,Regular price,Parent,Attribute 1 name,Attribute 1 value(s)\n", func(a shopItem, v shopVariant, sale string) string {
		return fmt.Sprintf("variation,%s-%s,Shirt - %[2]s,%s,%s,%[1]s,Size,%[2]s", a.id, v.size, sale, amount(v.cents))
	})
}

// counts fails unless a filter finds the products with a variant for which holds is true or, with eachVariant, those variants.
func (i *importing) counts(collection, filter string, all []shopItem, eachVariant bool, holds func(shopVariant) bool) {
	i.t.Helper()
	want := 0
	for _, a := range all {
		n := len(slices.DeleteFunc(slices.Clone(a.variants), func(v shopVariant) bool { return !holds(v) }))
		if !eachVariant {
			n = min(n, 1)
		}
		want += n
	}

	var found api.SearchAnswer
	query := url.Values{"collection": {collection}, "filter": {filter}, "limit": {"0"}, "consistency": {"linearizable"}, "require": {"complete"}}
	i.Until("a search", func() error { return i.Get(i.Members[0], "/search?"+query.Encode(), &found) })
	if *found.Matches != want {
		i.t.Errorf("%s: %s finds %d items, and the file has %d", collection, filter, *found.Matches, want)
	}
}

func TestImport_FiltersCountWhatTheExportOfAShopSays(t *testing.T) {
	testenv.Slow(t)
	i := startImporting(t, 1)
	large := func(v shopVariant) bool { return v.size == "L" }
	cheap := func(v shopVariant) bool { return v.cents >= 900 && v.cents <= 100_000 }
	onSale := func(v shopVariant) bool { return v.saleCents > 0 }
	for seed := range uint64(4) {
		all := drawShopItems(rand.New(rand.NewPCG(seed, 0)))
		load := func(collection, file, flags string, want ...string) {
			i.write("export.csv", file)
			i.run(0, "import items export.csv --yes --collection "+collection+" "+flags, want...)
		}
		shop, woo, feed := fmt.Sprint("shopify", seed), fmt.Sprint("woo", seed), fmt.Sprint("merchant", seed)

		// The last file has only a product with one row, so it does not show that the shop has variants.
		all[0].variants, all[0].pictures = []shopVariant{{"L", 1000, 0}}, 1
		load(shop, shopify(all[1:]), "")
		load(shop, shopify(all[:1]), "")
		i.counts(shop, `"variants.option1 value":L`, all, false, large)
		i.counts(shop, `"variants.variant price":9..1000`, all, false, cheap)
		all[0].variants[0].cents = 100
		load(shop, "Handle,Variant Price\np0,1.00\n", "--merge")
		i.counts(shop, `"variants.option1 value":L`, all, false, large)
		i.counts(shop, `"variants.variant price":9..1000`, all, false, cheap)

		load(shop, "Handle,Variant Price\np0,1.00\np0,2.00\n", "--merge --repeated-ids variants --replace --dry-run", "replace all variants")

		// The first file does not show that the shop has variants.
		late := fmt.Sprint("late", seed)
		load(late, shopify(all[:1]), "")
		load(late, shopify(all[1:]), "", "import their file again")
		load(late, shopify(all[:1]), "")
		i.counts(late, `"variants.option1 value":L`, all, false, large)

		load(woo, wooCommerce(all), "")
		i.counts(woo, `"regular price":9..1000`, all, true, cheap)
		load(feed, merchant(all), "", "become numbers")
		i.counts(feed, "price:9..1000", all, true, cheap)
		i.counts(feed, "sale_price:0..", all, true, onSale)

		for _, a := range all[:20] {
			for n := range a.variants {
				a.variants[n].saleCents = 0
			}
		}
		load(feed, merchant(all), "--merge", "--clear-empty sale_price")
		load(feed, merchant(all[:20]), "--merge --clear-empty sale_price", `remove "sale_price"`)
		i.counts(feed, "sale_price:0..", all, true, onSale)
		i.counts(feed, "size:L", all, true, large)
	}
}

func TestImport_HistoriesAreWhatTheExportOfAnalyticsSays(t *testing.T) {
	testenv.Slow(t)
	i := startImporting(t, 1)
	random := rand.New(rand.NewPCG(1, 2))
	kinds := [][2]string{{"view_item", "Product Viewed"}, {"purchase", "Order Completed"}, {"view_item_list", "Product List Viewed"}, {"remove_from_cart", "Product Removed"}}
	var ga4, segment strings.Builder
	want, anonymous := map[string]map[string]string{}, 0 // by user and item, the meaning
	for n := range 200 {
		visitor, kind := random.IntN(20), random.IntN(len(kinds))
		user, account := fmt.Sprint("visitor", visitor), any(nil)
		if visitor < 2 {
			user = fmt.Sprint("account", visitor)
			account = user
		}
		if want[user] == nil {
			want[user] = map[string]string{}
		}

		var items, products []map[string]any
		several := kind == 1 || kind == 2
		for _, item := range random.Perm(12)[:map[bool]int{true: 3, false: 1}[several]] {
			items = append(items, map[string]any{"item_id": fmt.Sprint(item), "quantity": 1})
			products = append(products, map[string]any{"product_id": json.Number(fmt.Sprint(item, ".0"))})
			if id := fmt.Sprint(item); want[user][id] != "interest" {
				want[user][id] = map[bool]string{true: "interest", false: "seen"}[kind < 2]
			}
			if account == nil {
				anonymous++
			}
		}

		at, properties := time.Now().Add(time.Duration(n-300)*time.Minute), products[0]
		if several {
			properties = map[string]any{"products": products}
		}
		_ = json.NewEncoder(&ga4).Encode(map[string]any{
			"event_date": at.Format("20060102"), "event_timestamp": fmt.Sprint(at.UnixMicro()), "event_name": kinds[kind][0],
			"user_id": account, "user_pseudo_id": fmt.Sprint("visitor", visitor), "items": items,
		})
		_ = json.NewEncoder(&segment).Encode(map[string]any{
			"type": "track", "event": kinds[kind][1], "timestamp": at, "userId": account, "anonymousId": fmt.Sprint("visitor", visitor), "properties": properties,
		})
	}
	fmt.Fprintf(&ga4, `{"event_timestamp":"%d","event_name":"page_view","user_id":"(not set)","user_pseudo_id":"visitor3","items":[]}`, time.Now().UnixMicro())
	i.write("ga4.ndjson", ga4.String())
	i.write("segment.ndjson", segment.String())

	i.run(0, "import signals ga4.ndjson --dry-run --item-column items.0.item_id", "only the first element", "items.*.item_id")
	i.run(0, "import signals ga4.ndjson --dry-run --item-column items.*.item_id", fmt.Sprint(anonymous, " of "), "--user-column user_id,user_pseudo_id", "leaves out 1 event")
	for collection, flags := range map[string]string{
		"ga4":     "--item-column items.*.item_id --user-column user_id,user_pseudo_id",
		"segment": "--item-column properties.product_id,properties.products.*.product_id --user-column userId,anonymousId",
	} {
		line := fmt.Sprintf("import signals %s.ndjson --yes --collection %[1]s ", collection)
		i.run(0, line+flags)
		i.run(0, line, "imported 0 signals") // The columns are those of the first time.

		for user, meanings := range want {
			var history api.UserHistory
			i.Until("a history", func() error {
				return i.Get(i.Members[0], "/users/"+user+"?consistency=linearizable&collection="+collection, &history)
			})
			got := map[string]string{}
			for _, x := range history.Interactions {
				got[x.Item] = x.Means
			}
			if !maps.Equal(got, meanings) {
				t.Errorf("%s: %s has the history %v, want %v", collection, user, got, meanings)
			}
		}
	}
}

func TestImport_ReadsANumericIDAsAMemberDoes(t *testing.T) {
	testenv.Slow(t)
	i := startImporting(t, 1)
	const items = `[{"id":7.0,"title":"Seven"},{"id":"8.0","title":"Eight"}]`
	if _, err := i.Do("POST", i.Members[0], "/items", json.RawMessage(items), nil); err != nil {
		t.Fatal(err)
	}
	i.write("items.json", items)
	if missing := i.run(0, "import items items.json --delete-missing --dry-run -o template={{.items.missing}}"); strings.TrimSpace(missing) != "0" {
		t.Errorf("the import would delete %s items", missing)
	}
}
