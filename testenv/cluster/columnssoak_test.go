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
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/testenv/compat"
)

// Release 0.3.0 stores no columns, and ignores those of this version. So this version must convert the release's data, and must notice
// that its columns are stale when the release has written since. Filters, facets and orders equal a plain scan at every step, from the
// first response of each process on.
func TestSoak_UpgradeKeepsResultsExact(t *testing.T) {
	const release = compat.Release030
	released := compat.Program(t, release, "tidald")
	exe := filepath.Join(t.TempDir(), "tidald")
	install(t, exe, released)
	c := Start(t, exe, Options{Env: []string{config.EnvHoldUpgrade + "=true"}, Args: []string{"--set", "replication.scrub_every=2s"}})
	finalizeRelease(c, release)

	s := newStock(c)
	s.create(4000)
	s.change()
	s.expectEverywhere()

	t.Log("this version converts the data of the release, and writes while the upgrade is held")
	s.restartWith(exe, Binary(t))
	awaitUpgrade(c, "held")
	s.change()
	s.expectEverywhere()

	t.Log("the release finds no damage, and its writes make the columns stale")
	s.restartWith(exe, released)
	s.change()
	s.expectEverywhere()
	awaitScrubs(c)
	runCtl(c, compat.Program(t, release, "tidalctl"), "verify")

	t.Log("this version converts the data again, and the upgrade is finalized")
	s.restartWith(exe, Binary(t))
	s.expectEverywhere()
	runCtl(c, Ctl(t), "upgrade", "finalize", "--yes")
	awaitUpgrade(c, "finalized")
	s.change()
	s.expectEverywhere()
	runCtl(c, Ctl(t), "verify")
}

// awaitScrubs waits until the present process of each member has read its whole state without finding damage.
func awaitScrubs(c *Cluster) {
	c.t.Helper()
	for _, m := range c.Members {
		c.Until("a scrub of "+m.Name, func() error {
			var local api.LocalStatus
			if err := c.Get(m, "/cluster/status/local", &local); err != nil {
				return err
			}
			if len(local.Groups) == 0 || local.Groups[0].Scrub == nil || local.Groups[0].Scrub.At == nil {
				return errors.New("none has passed")
			}
			return nil
		})
	}
	healthy(c)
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

// expect compares the searches of a member with the predictions. It repeats a search that is refused, but never one that is wrong.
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
			s.c.Until(path+" at "+m.Name, func() error { return s.c.Get(m, path, &got) })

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

// restartWith restarts each member with another program. It searches as soon as the new process responds, which races with the conversion.
func (s *stock) restartWith(exe, program string) {
	c := s.c
	c.t.Helper()
	predictions := s.predictAll()
	install(c.t, exe, program)

	for _, m := range c.Members {
		former := versionOf(c, m)
		c.Signal(m.Name, syscall.SIGTERM)
		c.Until(m.Name+" to run the other version", func() error {
			if versionOf(c, m) == former {
				return fmt.Errorf("it runs version %s", former)
			}
			return nil
		})
		s.expect(m, predictions)
		healthy(c)
	}
}
