package httpd_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
)

// This file tests the ranking recipes in docs/build/steering.md and docs/build/personal-feeds.md. A mean score over a data
// set does not show that a recipe has stopped working for the customers who come back most often.

// grocery is a shop with repeat customers.
//
// Ann bought milk0 on 40 days, milk1 on 9 and milk2 on 3, and each of 24 staples on 2 to 4 days. She has never bought a
// treat. Bob has bought only one staple, on two days, and the customers who share it all like milk0, which is sold out.
type grocery struct {
	*node
	t *testing.T
}

type object = map[string]any

func openGrocery(t *testing.T) *grocery {
	t.Helper()
	g := &grocery{node: start(t, options{}, "a")[0], t: t}
	g.member.Activate(t, ident.Eager)
	g.send("PATCH", "/collections/default", object{
		"new_item_score": 1,
		"signals":        object{"shown": object{"means": "seen"}, "less": object{"means": "dislike"}},
	})

	var items, signals []object
	for i := range 8 {
		items = append(items, object{"id": fmt.Sprint("milk", i), "title": fmt.Sprint("Milk from farm", i), "aisle": "dairy", "in_stock": i > 0})
	}
	for i := range 24 {
		staple, treat := fmt.Sprint("staple", i), fmt.Sprint("treat", i)
		items = append(items,
			object{"id": staple, "title": "Rice " + staple, "aisle": fmt.Sprint("a", i%4), "in_stock": true, "lat": 52.52 + float64(i%2), "lng": 13.4},
			object{"id": treat, "title": "Cake " + treat, "aisle": fmt.Sprint("a", i%4), "in_stock": true, "lat": 52.52 + float64(i%2), "lng": 13.4},
		)
		signals = append(signals, g.purchases("ann", staple, 2+i%3)...)
		for u := range 12 {
			if user := fmt.Sprint("u", u); (i+u)%3 > 0 {
				signals = append(signals, g.purchases(user, staple, 1+u%2)...)
				signals = append(signals, g.purchases(user, treat, 1)...)
			}
		}
	}
	for u := range 12 {
		signals = append(signals, g.purchases(fmt.Sprint("u", u), "milk0", 2)...)
	}
	signals = slices.Concat(signals, g.purchases("ann", "milk0", 40), g.purchases("ann", "milk1", 9), g.purchases("ann", "milk2", 3))
	signals = append(signals, g.purchases("bob", "staple1", 2)...)

	g.send("POST", "/items", items)
	g.send("POST", "/signals", signals)
	return g
}

// purchases returns a signal for each of the given number of days, going back from yesterday.
func (g *grocery) purchases(user, item string, days int) (signals []object) {
	for day := range days {
		signals = append(signals, object{"user": user, "item": item, "signal": "view", "ts": opstest.Start.Unix() - int64(day+1)*86400})
	}
	return signals
}

func (g *grocery) send(method, path string, body any) {
	g.t.Helper()
	encoded, err := json.Marshal(body)
	if err != nil {
		g.t.Fatal(err)
	}
	if response := g.do(method, path, string(encoded)); response.status >= 300 {
		g.t.Fatalf("%s %s = %d %s", method, path, response.status, response.body)
	}
}

// page returns the ids in the response to a search or feed request, and its cursor.
func (g *grocery) page(path string) (ids []string, next string) {
	g.t.Helper()
	response := g.get(strings.ReplaceAll(path, "^", "%5E") + "&require=complete&consistency=linearizable")
	if response.status != 200 {
		g.t.Fatalf("GET %s = %d %s", path, response.status, response.body)
	}

	var answer struct {
		Results []struct{ ID string }
		Next    string
	}
	if err := json.Unmarshal([]byte(response.body), &answer); err != nil {
		g.t.Fatal(err)
	}
	for _, result := range answer.Results {
		ids = append(ids, result.ID)
	}
	return ids, answer.Next
}

// list returns the ids on the first page, of which there must be some.
func (g *grocery) list(path string) []string {
	g.t.Helper()
	ids, _ := g.page(path)
	if len(ids) == 0 {
		g.t.Fatalf("GET %s has no results", path)
	}
	return ids
}

func (g *grocery) wantFirst(path string, want ...string) {
	g.t.Helper()
	if ids := g.list(path); !slices.Equal(ids[:min(len(ids), len(want))], want) {
		g.t.Errorf("GET %s = %v, want %v first", path, ids, want)
	}
}

func (g *grocery) wantLast(path, want string) {
	g.t.Helper()
	if ids := g.list(path); ids[len(ids)-1] != want {
		g.t.Errorf("GET %s = %v, want %s last", path, ids, want)
	}
}

func (g *grocery) wantNone(path, prefix string) {
	g.t.Helper()
	if ids := g.list(path); countWithPrefix(ids, prefix) > 0 {
		g.t.Errorf("GET %s = %v, want no %s", path, ids, prefix)
	}
}

func countWithPrefix(ids []string, prefix string) (count int) {
	for _, id := range ids {
		if strings.HasPrefix(id, prefix) {
			count++
		}
	}
	return count
}

func TestRecipe_BuryASoldOutItem(t *testing.T) {
	t.Parallel()
	g := openGrocery(t)
	const bury = "&boost=in_stock:false^0.2"

	// The sold-out milk is Ann's favourite, has the most votes for Bob, and is the most popular item.
	for _, search := range []string{"/search?q=milk", "/search?q=milk&user=ann&order=personal", "/search?q=milk&user=bob&order=personal"} {
		g.wantFirst(search, "milk0")
		g.wantLast(search+bury, "milk0")
	}

	const feed = "/feed?user=ann&seen=include"
	g.wantFirst(feed, "milk0")
	g.wantNone(feed+"&limit=40"+bury, "milk0")
}

func TestRecipe_BoostAndPin(t *testing.T) {
	t.Parallel()
	g := openGrocery(t)
	g.send("POST", "/items", []object{{"id": "organic", "title": "Milk from farm9", "label": "organic"}})

	g.wantFirst("/search?q=milk&boost=label:organic^3", "organic")
	g.wantFirst("/search?q=milk&user=ann&order=personal&boost=label:organic^3", "milk0", "milk1", "milk2", "organic")
	g.wantNone("/search?q=milk&user=ann&order=personal&exclude=milk0", "milk0")

	for _, feed := range []string{"/feed?user=ann", "/feed?user=ann&seen=include"} {
		boosted := g.list(feed + "&limit=6&boost=aisle:a1^2&boost=aisle:dairy^0.5")
		inAisle := g.list(feed + "&filter=aisle:a1")
		if slices.ContainsFunc(boosted, func(id string) bool { return !slices.Contains(inAisle, id) }) {
			t.Errorf("%s with boosts = %v, want only items of %v", feed, boosted, inAisle)
		}
	}
}

func TestRecipe_FeatureANewItem(t *testing.T) {
	t.Parallel()
	g := openGrocery(t)
	g.send("POST", "/items", []object{{"id": "launch", "featured": true}})
	g.send("POST", "/signals", []object{{"item": "launch", "signal": "view", "weight": 2}})

	for _, feed := range []string{"/feed?order=score", "/feed?user=ann", "/feed?user=ann&seen=include"} {
		g.wantNone(feed, "launch")
		g.wantFirst(feed+"&boost=featured:true^100", "launch")
	}
}

func TestRecipe_PersonalizedSearch(t *testing.T) {
	t.Parallel()
	g := openGrocery(t)
	const personal = "&user=ann&order=personal"

	g.wantFirst("/search?q=milk"+personal, "milk0", "milk1", "milk2")
	g.wantFirst("/search?q=milk&user=stranger&order=personal", g.list("/search?q=milk")...)

	g.send("POST", "/items", []object{{"id": "exact", "title": "Milk"}})
	g.wantFirst("/search?q=milk"+personal, "exact")
}

func TestRecipe_MixOwnAndNewItems(t *testing.T) {
	t.Parallel()
	g := openGrocery(t)

	g.wantNone("/feed?user=ann&limit=100", "staple")

	const feed = "/feed?user=ann&seen=include&limit=12"
	first, next := g.page(feed)
	second, _ := g.page(feed + "&next=" + next)
	for _, ids := range [][]string{first, second} {
		if countWithPrefix(ids, "treat") < 2 || countWithPrefix(ids, "staple") < 6 {
			t.Errorf("a page is %v, want mostly Ann's own items and at least two new ones", ids)
		}
	}
}

func TestRecipe_FilterDiversifyAndRestrictToAnArea(t *testing.T) {
	t.Parallel()
	g := openGrocery(t)

	for parameters, want := range map[string]struct{ items, treats int }{
		"filter=aisle:a1":                       {items: 12, treats: 6},
		"near=52.52,13.40&within=10km&limit=6":  {items: 6, treats: 1},
		"near=52.52,13.40&within=10km&limit=99": {items: 24, treats: 12},
	} {
		ids := g.list("/feed?user=ann&seen=include&" + parameters)
		if len(ids) != want.items || countWithPrefix(ids, "treat") != want.treats {
			t.Errorf("%s: %v, want %+v", parameters, ids, want)
		}
	}

	// There are five aisles.
	if ids := g.list("/feed?user=ann&seen=include&diversity=aisle:2"); len(ids) != 10 || countWithPrefix(ids, "milk") != 2 {
		t.Errorf("the diverse page is %v, want two items of each aisle", ids)
	}
}

func TestRecipe_BuyAgain(t *testing.T) {
	t.Parallel()
	g := openGrocery(t)

	g.wantFirst("/feed?user=ann&order=again", "milk0", "milk1")
	g.wantFirst("/feed?user=ann&order=again&filter=in_stock:true", "milk1")
	g.wantNone("/feed?user=ann&order=again&limit=100", "treat")
}

func TestRecipe_PopularTrendingNewAndSimilarItems(t *testing.T) {
	t.Parallel()
	g := openGrocery(t)
	g.send("POST", "/signals", []object{{"item": "milk7", "signal": "view", "weight": 20}})
	g.send("POST", "/items", []object{{"id": "latest"}})

	g.wantFirst("/feed?limit=1", "milk0")
	g.wantFirst("/feed?order=trending", "milk7")
	g.wantFirst("/feed?order=new", "latest")

	// The same customers bought every third treat and staple.
	for _, id := range g.list("/feed?like=treat0&limit=5") {
		var number int
		if _, err := fmt.Sscan(strings.TrimLeft(id, "aelprst"), &number); err != nil || number%3 != 0 {
			t.Errorf("%s is among the items most similar to treat0", id)
		}
	}
}

func TestRecipe_ImpressionsDislikesAndHiddenItems(t *testing.T) {
	t.Parallel()
	g := openGrocery(t)
	const mixed = "/feed?user=ann&seen=include"

	shown := g.list("/feed?user=ann")[0]
	g.send("POST", "/signals", []object{{"user": "ann", "item": shown, "signal": "shown"}})
	if ids := g.list("/feed?user=ann&limit=100"); slices.Contains(ids, shown) {
		t.Errorf("%v still has %s after its impression", ids, shown)
	}

	g.send("POST", "/signals", []object{{"user": "ann", "item": "milk0", "signal": "less"}})
	g.wantNone(mixed, "milk0")
	g.wantFirst("/search?q=milk&user=ann&order=personal", "milk1")

	g.send("POST", "/hardnegs", object{"user": "ann", "item": "milk1", "op": "hide"})
	for _, path := range []string{mixed + "&limit=100", "/feed?user=ann&order=again", "/search?q=milk&user=ann&order=personal"} {
		g.wantNone(path, "milk1")
	}
}

func TestRecipe_MergeAnAnonymousHistory(t *testing.T) {
	t.Parallel()
	g := openGrocery(t)
	g.send("POST", "/signals", slices.Concat(g.purchases("visitor", "milk5", 1), g.purchases("visitor", "milk6", 5)))
	popular := g.list("/feed?filter=aisle:dairy")

	var signals []object
	for _, x := range decode[api.UserHistory](t, g.get("/users/visitor?consistency=linearizable")).Interactions {
		signals = append(signals, object{"user": "ann", "item": x.Item, "signal": "view", "ts": x.TS, "weight": 0.001})
	}
	g.send("POST", "/signals", signals)

	g.wantFirst("/feed?filter=aisle:dairy", popular...)
	g.wantFirst("/search?q=milk&user=ann&order=personal", "milk0", "milk1", "milk2", "milk6", "milk5")
}
