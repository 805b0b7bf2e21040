//go:build soak

package shapes

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// requireKeys makes the next process of m demand a key, and returns a client of it whose token shows only the items of a filter.
func (m *member) requireKeys(filter string) (scoped *member) {
	m.t.Helper()
	m.key = strings.Repeat("9f86d081", 8)
	signing := strings.Repeat("s", 64)
	m.must(os.WriteFile(m.file("keys"), fmt.Appendf(nil, "%s\nshop search %s\n", m.key, signing), 0o600))
	before, err := os.ReadFile(m.file("tidal.yaml"))
	m.must(err)
	m.must(os.WriteFile(m.file("tidal.yaml"), fmt.Appendf(before, "auth: {key_file: %q}\n", m.file("keys")), 0o600))

	token, err := client.ScopedToken("shop", signing, api.Scope{Collections: []string{"default"}, Filter: filter}, time.Now().Add(time.Hour))
	m.must(err)
	return &member{t: m.t, dir: m.dir, client: m.client, addr: m.addr, key: token}
}

// typing is a search that walks the dictionary.
type typing struct {
	sender *member
	query  url.Values
	finds  string // the id of an item that must be on its page once all are indexed; empty: any item
}

// typingsOf returns a search for each letter with which codes begin, and some of each other kind. scoped sees the items of batch 1.
func typingsOf(r *run, scoped *member) (all []typing) {
	for i := range codeLetters {
		all = append(all, typing{r.member, url.Values{"q": {string(rune('a' + i))}}, ""})
	}

	for _, item := range []int{1, 5, 9} {
		code := r.Shape.Item(item, r.Size, 0)["codes"].(string)[:12]
		misspelt := code[:5] + "z" + code[6:]
		divided := code[:6] + " " + code[6:10]
		all = append(all,
			typing{r.member, url.Values{"q": {code[:1]}, "facets": {"serial"}}, ""},
			typing{r.member, url.Values{"q": {misspelt}}, idOf(item)},
			typing{r.member, url.Values{"q": {divided}}, idOf(item)},
			typing{scoped, url.Values{"q": {code[:1]}}, ""},
			typing{scoped, url.Values{"q": {misspelt}}, idOf(item)},
		)
	}
	return all
}

func (x typing) check(isIndexed bool) error {
	var got response
	if err := x.sender.send(http.MethodGet, "/search?"+x.query.Encode(), nil, &got); err != nil || !isIndexed {
		return err
	}
	if !slices.ContainsFunc(got.Results, func(result struct{ ID string }) bool { return x.finds == "" || result.ID == x.finds }) {
		return fmt.Errorf("the search %v returns %v, want %q among them", x.query, got.Results, x.finds)
	}
	return nil
}

// checkTypings sends searches, eight at a time.
func checkTypings(all []typing, isIndexed bool) error {
	var searches errgroup.Group
	searches.SetLimit(8)
	for _, x := range all {
		searches.Go(func() error { return x.check(isIndexed) })
	}
	return searches.Wait()
}

// Each word of these items is a new term, so the dictionary and the postings that are not merged yet are as large as they can be.
func TestSoak_MemoryHoldsForAnyVocabulary(t *testing.T) {
	const container = 512 // MiB
	current := thisVersion(t)
	t.Parallel()

	// The items are small, so there are more of them than in the other tests: 100,000 with -items 400.
	r := newRun(t, current, Plan{Shape: shapeNamed("hashes"), Items: 250 * cmp.Or(*items, 20), Size: 600})
	r.env = []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", container*9/10)}
	typings := typingsOf(r, r.requireKeys("batch:1"))
	checkPeak := func(when string) {
		t.Helper()
		peak := r.work().Peak / mib
		t.Logf("%s: %.0f MiB", when, peak)
		if peak > container {
			t.Fatalf("%s, the member has taken %.0f MiB, want at most %d", when, peak, container)
		}
	}

	r.start(current)
	for _, body := range r.batches(0, r.Items, 0) {
		r.must(r.send(http.MethodPost, "/items", body, nil))
	}
	r.must(checkTypings(typings, false))
	checkPeak("after the load")

	r.awaitIndex()
	checkPeak("after indexing")
	r.must(checkTypings(typings, true))
	checkPeak("after the searches")
}
