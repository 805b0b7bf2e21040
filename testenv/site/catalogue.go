package site

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// The site has one main collection, products, and 100 small ones, including archive and reviews.
const (
	products = "products"
	archive  = "archive" // sharded
	reviews  = "reviews" // periodically restored from a backup

	plainCollections = 98
	smallItems       = 8 // in each small collection
)

// No two of these words are within a typo of each other, so that a plain scan can predict a search.
var (
	materials = []string{"oak", "steel", "bamboo", "velvet", "granite"}
	furniture = []string{"chair", "table", "lamp", "wardrobe", "mirror", "bench", "sofa"}
)

// about pads each product so that, like a real catalogue, even the smallest run's is too large to index
// synchronously.
const about = "We deliver it within three working days and assemble it in your home. It has a guarantee of twenty years."

type product struct {
	Title string `json:"title"`
	About string `json:"about"`
	Brand string `json:"brand"`
	Price int    `json:"price"`
}

// productOn returns product n's attributes on the given day. One product in twenty is repriced each day.
func productOn(day, n int) product {
	return product{
		Title: materials[n%len(materials)] + " " + furniture[n%len(furniture)],
		About: about,
		Brand: fmt.Sprint("b", n%11),
		Price: 1 + (37*n+(day+n)/20)%100,
	}
}

func itemID(n int) string          { return "p" + strconv.Itoa(n) }
func plainCollection(n int) string { return "shop-" + strconv.Itoa(n) }

// replacedItems returns how many of the oldest products are replaced by new ones each day.
func (s *site) replacedItems() int { return s.plan.Items / 100 }

// firstItem is the number of the oldest product in today's catalogue.
func (s *site) firstItem() int { return s.day * s.replacedItems() }

// leavesToday reports whether today's import deletes a product.
func (s *site) leavesToday(id string) bool {
	n, err := strconv.Atoi(strings.TrimPrefix(id, "p"))
	return err == nil && n < s.firstItem()
}

// item returns a random product that exists both before and after today's import, favouring older ones.
func (v *visitor) item() string {
	lasting := v.plan.Items - v.replacedItems()
	return itemID(v.firstItem() + v.random.IntN(1+v.random.IntN(lasting)))
}

// collection returns a handle to the named collection that uses the backend's client.
func (s *site) collection(name string) *client.Collection[product] {
	return client.NewCollection[product](s.backend.Load(), name)
}

func (s *site) createCollections() {
	s.ctl("collections", "create", products,
		"--signal", "view=1", "--signal", click+"=1", "--signal", "buy=10", "--signal", "shown=seen")
	s.importCatalogue()
	s.createSmallCollections()
	for _, m := range s.members {
		searchWhenIndexed[product](s, m, products, api.SearchRequest{Q: furniture[0]})
	}
}

func (s *site) createSmallCollections() {
	s.createSmallCollection(archive, api.Schema{Sharded: true})
	s.createSmallCollection(reviews, api.Schema{})
	for n := range plainCollections {
		s.createSmallCollection(plainCollection(n), api.Schema{})
	}
	s.ctl("wait", "--for=healthy")
	s.awaitMembers()
}

func (s *site) createSmallCollection(name string, schema api.Schema) {
	_, err := s.collection(name).Declare(s.t.Context(), schema)
	s.must(err)

	var items []client.Item[product]
	for n := range smallItems {
		item := client.Item[product]{ID: itemID(n), Attrs: productOn(0, n)}
		items = append(items, item)
		s.ledger.put(name, item.ID, item.Attrs)
	}
	_, err = s.collection(name).PutItems(s.t.Context(), items)
	s.must(err)
}

// importCatalogue follows "Update a catalogue" in docs/build/import.md.
func (s *site) importCatalogue() {
	var file strings.Builder
	file.WriteString("id,title,about,brand,price\n")
	for n := s.firstItem(); n < s.firstItem()+s.plan.Items; n++ {
		p := productOn(s.day, n)
		fmt.Fprintf(&file, "%s,%s,%s,%s,%d\n", itemID(n), p.Title, p.About, p.Brand, p.Price)
		s.ledger.put(products, itemID(n), p)
	}
	s.writeFile("products.csv", file.String())

	args := []string{"import", "items", "products.csv", "--collection", products, "--yes"}
	if s.day > 0 {
		args = append(args, "--delete-missing", fmt.Sprint("--confirm=", s.replacedItems()))
		for n := s.firstItem() - s.replacedItems(); n < s.firstItem(); n++ {
			s.ledger.withdraw(products, itemID(n))
		}
	}
	s.ctl(args...)
}

// importWhileSearching checks that the import is invisible to shoppers. Throughout it, a scoped search must
// find every product that stays in the catalogue, including the repriced ones.
func (s *site) importWhileSearching() {
	token, err := s.pageToken(api.Scope{Collections: []string{products}, Filter: pageFilter})
	s.must(err)
	scoped := client.NewCollection[product](s.connect(apiKey{secret: token}, s.urls()...), products)

	var searching errgroup.Group
	var imported atomic.Bool
	searching.Go(func() error {
		for !imported.Load() {
			if err := s.findLastingProducts(scoped); err != nil {
				return err
			}
		}
		return s.findLastingProducts(scoped)
	})

	defer func() {
		imported.Store(true)
		s.must(searching.Wait())
	}()
	s.importCatalogue()
}

// findLastingProducts searches for one kind of furniture with a scoped token. It returns an error if any
// matching product that survives today's import is missing.
func (s *site) findLastingProducts(scoped *client.Collection[product]) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), s.patience())
	defer cancel()

	word := furniture[s.day%len(furniture)]
	page, err := scoped.Search(ctx, api.SearchRequest{Q: word, Limit: new(uint64(1000))})
	if err != nil {
		return err
	}
	found := map[string]bool{}
	for _, result := range page.Results {
		found[result.ID] = true
	}

	firstNew := s.firstItem() + s.plan.Items - s.replacedItems()
	for n := s.firstItem(); n < firstNew; n++ {
		today := productOn(s.day, n)
		if strings.HasSuffix(today.Title, word) && !found[itemID(n)] {
			return fmt.Errorf("during the import, a scoped search for %q lacks %s, whose price goes from %d to %d",
				word, itemID(n), productOn(s.day-1, n).Price, today.Price)
		}
	}
	return nil
}
