package site

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// The site has the collection products, and a hundred small ones, which include archive and reviews.
const (
	products = "products"
	archive  = "archive" // is sharded
	reviews  = "reviews" // is restored now and then

	plainCollections = 98
	smallItems       = 8 // in each small collection
)

// No two of these words are within a typo of each other, so that a plain scan can predict a search.
var (
	materials = []string{"oak", "steel", "bamboo", "velvet", "granite"}
	furniture = []string{"chair", "table", "lamp", "wardrobe", "mirror", "bench", "sofa"}
)

type product struct {
	Title string `json:"title"`
	Brand string `json:"brand"`
	Price int    `json:"price"`
}

// productOn returns the attributes of the nth product on a day. Each day, every twentieth product gets another price.
func productOn(day, n int) product {
	return product{
		Title: materials[n%len(materials)] + " " + furniture[n%len(furniture)],
		Brand: fmt.Sprint("b", n%11),
		Price: 1 + (37*n+(day+n)/20)%100,
	}
}

func itemID(n int) string          { return "p" + strconv.Itoa(n) }
func plainCollection(n int) string { return "shop-" + strconv.Itoa(n) }

// replacedItems is the number of products that leave the catalogue each day, the oldest first. As many new ones arrive.
func (s *site) replacedItems() int { return s.plan.Items / 100 }

// firstItem is the number of the oldest product in today's catalogue.
func (s *site) firstItem() int { return s.day * s.replacedItems() }

// leavesToday reports whether today's import deletes a product.
func (s *site) leavesToday(id string) bool {
	n, err := strconv.Atoi(strings.TrimPrefix(id, "p"))
	return err == nil && n < s.firstItem()
}

// item draws a product that exists both before and after today's import. The older products are more popular.
func (v *visitor) item() string {
	lasting := v.plan.Items - v.replacedItems()
	return itemID(v.firstItem() + v.random.IntN(1+v.random.IntN(lasting)))
}

// collection returns a collection as the backend uses it.
func (s *site) collection(name string) *client.Collection[product] {
	return client.NewCollection[product](s.backend.Load(), name)
}

func (s *site) createCollections() {
	s.ctl("collections", "create", products,
		"--signal", "view=1", "--signal", click+"=1", "--signal", "buy=10", "--signal", "shown=seen")
	s.importCatalogue()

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
	file.WriteString("id,title,brand,price\n")
	for n := s.firstItem(); n < s.firstItem()+s.plan.Items; n++ {
		p := productOn(s.day, n)
		fmt.Fprintf(&file, "%s,%s,%s,%d\n", itemID(n), p.Title, p.Brand, p.Price)
		s.ledger.put(products, itemID(n), p)
	}
	s.writeFile("products.csv", file.String())

	args := []string{"import", "items", "products.csv", "--collection", products, "--yes"}
	if s.day > 0 {
		args = append(args, "--delete-missing", fmt.Sprint("--confirm=", s.replacedItems()))
		for n := s.firstItem() - s.replacedItems(); n < s.firstItem(); n++ {
			s.ledger.delete(products, itemID(n))
		}
	}
	s.ctl(args...)
}
