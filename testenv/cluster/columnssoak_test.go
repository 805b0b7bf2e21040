//go:build soak

package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/compat"
)

// Release 0.3.0 stores no columns, so this version must convert its data after all members were restarted at once. Filters, facets and
// orders equal a plain scan at every step, from the first response of each process on.
func TestSoak_UpgradeKeepsResultsExact(t *testing.T) {
	exe := filepath.Join(t.TempDir(), "tidald")
	install(t, exe, compat.Program(t, compat.Release030, "tidald"))
	c := Start(t, exe, Options{})

	s := newStock(c)
	s.create(4000)
	s.change()
	s.expectEverywhere()

	install(t, exe, Binary(t))
	s.restart(c.Members...)
	awaitUpgrade(c, "finalized")
	s.change()
	s.expectEverywhere()
	runCtl(c, Ctl(t), "verify")
}

type article struct {
	Collection string `json:"collection"`
	ID         string `json:"id"`
	Title      string `json:"title"`
	Brand      string `json:"brand"`
	Price      int    `json:"price"`
	Added      int    `json:"added"`
	Sale       bool   `json:"sale,omitempty"`

	created int // the number of the write that created it
}

// stock writes the same articles to each of releaseCollections, and keeps them for scans.
type stock struct {
	c        *Cluster
	articles map[string]article

	numbers, writes, changes int // so far
}

func newStock(c *Cluster) *stock {
	s := &stock{c: c, articles: map[string]article{}}
	for name, sharded := range releaseCollections {
		s.send(http.MethodPut, "/collections/"+name, jsonObject{"sharded": sharded})
	}
	return s
}

// send repeats a request until it succeeds. All requests of a stock are idempotent.
func (s *stock) send(method, path string, body any) {
	s.c.t.Helper()
	s.c.Until(method+" "+path, func() error {
		_, err := s.c.Do(method, s.c.Members[0], path, body, nil)
		return err
	})
}

func (s *stock) put(articles []article) {
	const perWrite = 500
	for some := range slices.Chunk(articles, perWrite) {
		s.writes++
		for name := range releaseCollections {
			for i := range some {
				some[i].Collection = name
			}
			s.send(http.MethodPost, "/items", some)
		}
		for _, a := range some {
			a.created = cmp.Or(a.created, s.writes)
			s.articles[a.ID] = a
		}
	}
}

func (s *stock) create(count int) {
	var articles []article
	for range count {
		s.numbers++
		n := s.numbers
		articles = append(articles, article{
			ID:    fmt.Sprintf("a%05d", n*7919%100_000), // The order of the ids is not that of the arrival.
			Title: []string{"lantern", "walnut", "zephyr"}[n%3],
			Brand: fmt.Sprint("b", n%13),
			Price: n * 37 % 1000,
			Added: n,
		})
	}
	s.put(articles)
}

// change updates, deletes and creates articles, so that the result of each of stockQueries changes.
func (s *stock) change() {
	s.changes++

	var updated []article
	for i, a := range s.scan(stockQuery{}) {
		switch (i + s.changes) % 20 {
		case 0:
			a.Price = 1000*s.changes + i%1000 // beyond the former bounds
			a.Sale = !a.Sale
		case 7:
			a.Brand = fmt.Sprint("new", s.changes)
			a.Price /= 2
		case 14: // It is written again as it is.
		default:
			continue
		}
		updated = append(updated, a)
	}
	s.put(updated)

	for _, q := range stockQueries {
		first := s.scan(q)[0]
		delete(s.articles, first.ID)
		for name := range releaseCollections {
			s.send(http.MethodDelete, "/items/"+first.ID+"?collection="+name, nil)
		}
	}

	s.create(50)
}

// stockQuery is a search, and the same for a scan.
type stockQuery struct {
	parameters string                 // with an order that does not depend on scores
	matches    func(article) bool     // nil: all
	compare    func(a, b article) int // nil: by id, which also orders ties
}

func cheapestFirst(a, b article) int { return cmp.Compare(a.Price, b.Price) }
func newestFirst(a, b article) int   { return cmp.Compare(b.created, a.created) }

var stockQueries = []stockQuery{
	{"order=new", nil, newestFirst},
	{"sort=added:desc", nil, func(a, b article) int { return cmp.Compare(b.Added, a.Added) }},
	{"sort=price:desc", nil, func(a, b article) int { return cheapestFirst(b, a) }},
	{"sort=price:asc&filter=brand:b3", func(a article) bool { return a.Brand == "b3" }, cheapestFirst},
	{"sort=id:asc&filter=price:100..140", func(a article) bool { return a.Price >= 100 && a.Price <= 140 }, nil},
	{"order=new&filter=sale:*", func(a article) bool { return a.Sale }, newestFirst},
	{"sort=price:asc&q=walnut&filter=-brand:b1,price:900..", func(a article) bool {
		return a.Title == "walnut" && a.Brand != "b1" && a.Price >= 900
	}, cheapestFirst},
}

func (s *stock) scan(q stockQuery) (found []article) {
	for _, a := range s.articles {
		if q.matches == nil || q.matches(a) {
			found = append(found, a)
		}
	}
	slices.SortFunc(found, func(a, b article) int { return cmp.Compare(a.ID, b.ID) })
	if q.compare != nil {
		slices.SortStableFunc(found, q.compare)
	}
	return found
}

// stockResult has the parts of a search's response that a scan predicts.
type stockResult struct {
	Results []struct{ ID string }
	Matches int
	Facets  struct{ Brand map[string]int }
}

const stockPage = 100

func (s *stock) predict(q stockQuery) (want stockResult) {
	want.Facets.Brand = map[string]int{}
	for _, a := range s.scan(q) {
		want.Matches++
		want.Facets.Brand[a.Brand]++
		if len(want.Results) < stockPage {
			want.Results = append(want.Results, struct{ ID string }{a.ID})
		}
	}
	return want
}

func (s *stock) predictAll() (all []stockResult) {
	for _, q := range stockQueries {
		all = append(all, s.predict(q))
	}
	return all
}

// expect compares the searches of a member with the predictions. It repeats a search while the member is unavailable, but never
// after a wrong result or an internal error.
func (s *stock) expect(m api.DevMember, predictions []stockResult) {
	s.c.t.Helper()
	for i, q := range stockQueries {
		for name := range releaseCollections {
			common := url.Values{
				"collection": {name}, "limit": {fmt.Sprint(stockPage)}, "facets": {"brand"}, "fields": {""},
				"consistency": {"linearizable"}, "require": {"complete"},
			}
			path := "/search?" + q.parameters + "&" + common.Encode()

			var got stockResult
			s.c.Until(path+" at "+m.Name, func() error {
				err := s.c.Get(m, path, &got)
				if p, ok := errors.AsType[*api.Problem](err); ok && p.Status == http.StatusInternalServerError {
					s.c.t.Fatalf("%s at %s: %v", path, m.Name, err)
				}
				return err
			})

			want := predictions[i]
			same := got.Matches == want.Matches && slices.Equal(got.Results, want.Results) && maps.Equal(got.Facets.Brand, want.Facets.Brand)
			if !same {
				s.c.t.Fatalf("%s at %s, which runs %s:\nhave %v\nwant %v", path, m.Name, versionOf(s.c, m), got, want)
			}
		}
	}
}

func (s *stock) expectEverywhere() {
	s.c.t.Helper()
	predictions := s.predictAll()
	for _, m := range s.c.Members {
		s.expect(m, predictions)
	}
}

// restart restarts members at once, after the caller has replaced their executable. It searches as soon as their new processes respond,
// which races with the conversion.
func (s *stock) restart(members ...api.DevMember) {
	c := s.c
	c.t.Helper()
	predictions := s.predictAll()
	former := versionOf(c, members[0])
	for _, m := range members {
		c.Signal(m.Name, syscall.SIGTERM)
	}

	for _, m := range members {
		c.Until(m.Name+" to run the other version", func() error {
			if versionOf(c, m) == former {
				return fmt.Errorf("it runs version %s", former)
			}
			return nil
		})
		s.expect(m, predictions)
	}
	healthy(c)
}
