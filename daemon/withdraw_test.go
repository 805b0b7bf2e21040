package daemon

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

func TestWithdrawal_HidesAnItemAndKeepsItsActivity(t *testing.T) {
	testenv.Slow(t)
	r := startWith(t, "", patient, "us-east", "us-west", "ap-south")
	_, others := r.leader()
	for name, sharded := range map[string]bool{"whole": false, "parts": true} {
		r.must(others[0], "PUT", "/collections/"+name, fmt.Sprintf(`{"sharded":%t,"half_life":"8760h","signals":{"view":{"weight":1}}}`, sharded), nil)
	}
	r.untilCopies(0)

	for _, name := range []string{"whole", "parts"} {
		t.Run(name, func(t *testing.T) { withdrawsMilk(shelf{t, "http://" + r.at[others[0]].http, name}) })
	}
	r.agree()
}

// results returns the ids that a feed or a search returns, once everything is indexed.
func (s shelf) results(path, query string) (ids []string) {
	s.Helper()
	var page struct{ Items, Results []struct{ ID string } }
	s.ok("GET", path, query+"&require=complete", "", &page)
	for _, x := range slices.Concat(page.Items, page.Results) {
		ids = append(ids, x.ID)
	}
	return ids
}

// readersOf returns the ways of reading in which an item appears.
func (s shelf) readersOf(id string) (readers []string) {
	s.Helper()
	for _, read := range []struct{ name, path, query string }{
		{"feed", "/feed", "limit=10"},
		{"again", "/feed", "user=ann&order=again"},
		{"neighbours", "/feed", "like=eggs&limit=1"},
		{"words", "/search", "q=" + id},
		{"filter", "/search", "filter=title:" + id},
		{"vector", "/search", "vector=1,0&limit=1"},
	} {
		if slices.Contains(s.results(read.path, read.query), id) {
			readers = append(readers, read.name)
		}
	}
	return readers
}

func withdrawsMilk(s shelf) {
	const milk = `{HERE,"id":"milk","title":"milk"}`
	s.ok("POST", "/items", "", `[`+milk+`,{HERE,"id":"eggs","title":"eggs"},{HERE,"id":"jam","title":"jam"}]`, nil)
	s.ok("POST", "/embeddings", "", `[{HERE,"item":"milk","vector":[1,0]},{HERE,"item":"jam","vector":[0,1]}]`, nil)

	var signals []string
	for week, user := range []string{"ann", "ann", "ann", "bob", "cat"} {
		for _, item := range []string{"milk", "eggs"} {
			at := time.Now().AddDate(0, 0, -7*(week+1)).Unix()
			signals = append(signals, fmt.Sprintf(`{HERE,"user":%q,"item":%q,"signal":"view","ts":%d}`, user, item, at))
		}
	}
	s.ok("POST", "/signals", "", "["+strings.Join(signals, ",")+"]", nil)

	views := func() uint64 {
		var item api.ItemAnswer
		s.ok("GET", "/items/milk", "", "", &item)
		return item.Signals["view"].Count
	}
	everywhere := []string{"feed", "again", "neighbours", "words", "filter", "vector"}
	if got := s.readersOf("milk"); !slices.Equal(got, everywhere) {
		s.Fatalf("at first, the item is in %v", got)
	}

	// The second round starts from an item that has already been renumbered.
	for round := range uint64(2) {
		s.ok("DELETE", "/items/milk", "keep_activity=true", "", nil)
		if status, _ := s.send("GET", "/items/milk", "", "", ""); status != http.StatusNotFound || s.readersOf("milk") != nil {
			s.Errorf("the withdrawn item gets %d, and is in %v", status, s.readersOf("milk"))
		}

		s.ok("POST", "/signals", "", `{HERE,"user":"bob","item":"milk","signal":"view"}`, nil)
		s.ok("POST", "/items", "", milk, nil)
		if got := s.readersOf("milk"); !slices.Equal(got, everywhere) || views() != 6+round {
			s.Errorf("after its return, the item is in %v, with %d views", got, views())
		}
		if unseen := s.results("/feed", "user=ann"); slices.Contains(unseen, "milk") {
			s.Errorf("the feed %v has an item that the user has seen", unseen)
		}
	}

	// An explicit deletion also removes what a withdrawal has left.
	s.ok("POST", "/ingest", "", `{"kind":"delete",HERE,"item":"milk","keep_activity":true}`+"\n", nil)
	s.ok("DELETE", "/items/milk", "", "", nil)
	s.ok("POST", "/items", "", milk, nil)
	if got := s.readersOf("milk"); slices.Contains(got, "again") || slices.Contains(got, "vector") || views() != 0 {
		s.Errorf("after a deletion, the item is in %v, with %d views", got, views())
	}
}
