package data

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

var professions = []string{"Data Engineer", "Nurse", "Truck Driver", "Accountant", "Chef", "Welder", "Teacher", "Electrician"}

const jobs = 240

func jobID(n int) string { return fmt.Sprint("job", n) }

func professionOf(id string) string {
	var n int
	_, _ = fmt.Sscanf(id, "job%d", &n) // All ids of a job board have that form.
	return professions[n%len(professions)]
}

// newJobBoard has advertisements in which each company repeats its own rare words. Jobs for electricians are the popular ones.
func newJobBoard(t *testing.T) *market {
	m, rng := newMarket(t, ident.Eager), rand.New(rand.NewPCG(9, 10))
	var records []command.Record
	for n := range jobs {
		var words []string
		for i := range 20 {
			words = append(words, fmt.Sprintf("company%dw%dx", n/12, i), fmt.Sprintf("w%dx", rng.IntN(900)))
		}
		title := drawn(rng, "Senior ", "Junior ", "Lead ") + professionOf(jobID(n))
		records = append(records, itemOf(jobID(n), map[string]any{"number": n, "text": strings.Join(words, " "), "title": title}))
		if professionOf(jobID(n)) == "Electrician" {
			records = append(records, viewOf("", jobID(n), n), viewOf("", jobID(n), 0))
		}
	}
	m.write(records...)
	return m
}

func countOf(results []result, profession string) int {
	return len(slices.DeleteFunc(slices.Clone(results), func(x result) bool { return professionOf(x.id) != profession }))
}

func feedOf(collection, user string, limit int) listing {
	r := listing{isFeed: true}
	r.Collection, r.User, r.Limit = collection, user, limit
	return r
}

func TestFeed_OfAFirstVisitorResemblesTheirInterests(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m := newJobBoard(t)
	m.write(viewOf("ada", "job0", 2), viewOf("ada", "job1", 1), viewOf("bob", "job0", 9), viewOf("bob", "job5", 8))

	for _, collection := range bothCollections {
		// The one item of a neighbour leads, both interests follow, and what is merely popular comes after them.
		all, _ := m.whole(feedOf(collection, "ada", 0))
		page := all[1:21]
		if all[0].id != "job5" || countOf(page, "Nurse") < 6 || countOf(page, "Data Engineer") < 6 || countOf(page, "Nurse")+countOf(page, "Data Engineer") != len(page) {
			t.Errorf("%s: the feed begins with %v", collection, resultIDs(all[:21]))
		}
		for _, x := range page {
			if len(x.because) == 0 || professionOf(x.because[0]) != professionOf(x.id) {
				t.Errorf("%s: %s is there because of %v", collection, x.id, x.because)
			}
		}
		if got, _ := m.pages(feedOf(collection, "ada", 13), 7); len(all) != jobs-2 || !slices.Equal(resultIDs(got), resultIDs(all[:91])) {
			t.Errorf("%s: the pages are %v, and the list of %d begins with %v", collection, resultIDs(got), len(all), resultIDs(all[:91]))
		}

		boosted := feedOf(collection, "ada", 10)
		boosted.Boosts = []query.Boost{{Filter: m.filter("number:100..150"), Factor: 2}}
		m.checkSteered(boosted, all, func(id string) float64 { return m.factorOf(id, boosted.Boosts) })

		// Items like a hidden interest would tell of its words, and so would any resemblance if the texts are hidden.
		scoped := feedOf(collection, "ada", 20)
		scoped.Read.Scope = m.scope("-id:job1")
		if got, _ := m.pages(scoped, 1); countOf(got, "Nurse") > 0 {
			t.Errorf("%s: without the nurse, a token gets %v", collection, resultIDs(got))
		}
		scoped.Read.Scope = m.scope("", "number")
		if got, _ := m.pages(scoped, 1); countOf(got, "Electrician") != 20 {
			t.Errorf("%s: without the texts, a token gets %v", collection, resultIDs(got))
		}
	}
}

func TestFeed_ThatItsNeighboursFillHasNoResemblingItems(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m := newJobBoard(t)
	records := []command.Record{viewOf("ada", "job1", 1), viewOf("bob", "job1", 2), viewOf("eve", "job2", 1)}
	voted := map[string]bool{}
	for n := range query.EnoughVoted {
		voted[jobID(8*n+3)] = true
		records = append(records, viewOf("bob", jobID(8*n+3), 3+n))
	}
	m.write(records...)

	for _, collection := range bothCollections {
		for user, isFilled := range map[string]bool{"ada": true, "eve": false} {
			got, _ := m.pages(feedOf(collection, user, 30), 2)
			resembles := func(x result) bool { return len(x.because) > 0 && !voted[x.id] }
			if slices.ContainsFunc(got, resembles) == isFilled {
				t.Errorf("%s: the feed of %s is %+v", collection, user, got)
			}
		}

		// Items that other users have liked count for nothing here, so only the words decide.
		like := listing{isFeed: true, like: []string{"job4"}}
		like.Collection, like.Limit = collection, 10
		got, _ := m.pages(like, 1)
		if countOf(got, "Chef") != 10 {
			t.Errorf("%s: like a chef are %v", collection, resultIDs(got))
		}
	}
}

func TestFeed_OfAFirstVisitorFollowsEmbeddings(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	records := []command.Record{viewOf("ada", "seen", 1), viewOf("", "popular", 1), viewOf("", "popular", 1)}
	for id, v := range map[string][]byte{"seen": floats(1, 0), "close": floats(1, 0.1), "popular": floats(-1, 0), "other": floats(-1, 1)} {
		records = append(records, itemOf(id, map[string]any{}), command.Embedding{Item: id, Vector: v})
	}
	m.write(records...)

	for _, collection := range bothCollections {
		got, _ := m.whole(feedOf(collection, "ada", 0))
		if !slices.Equal(resultIDs(got), []string{"close", "popular", "other"}) || !slices.Equal(got[0].because, []string{"seen"}) {
			t.Errorf("%s: %+v", collection, got)
		}
	}
}

func TestFeed_IsAColdStartByItsScopeAndNotByItsFilter(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	records := []command.Record{viewOf("ada", "job1", 1), viewOf("bob", "job1", 2), viewOf("eve", "job9", 1)}
	for n := range query.EnoughVoted {
		records = append(records, viewOf("bob", jobID(8*n+3), 3+n))
	}

	const withoutVotes = "number:180.."
	m := newJobBoard(t)
	m.write(records...)
	check := func(name string, r listing, wantsNurses bool) {
		if got, _ := m.pages(r, 1); countOf(got, "Nurse") > 0 != wantsNurses {
			t.Errorf("%s: the %s feed is %v", r.Collection, name, resultIDs(got))
		}
	}

	for _, collection := range bothCollections {
		filtered := feedOf(collection, "ada", 5)
		filtered.Filter = m.filter(withoutVotes)
		check("established user's", filtered, false)
		filtered.User = "eve"
		check("visitor's", filtered, true)

		scoped := feedOf(collection, "ada", 5)
		scoped.Read.Scope = m.scope("number:1|185|191|193|199|207|215|223")
		check("scoped", scoped, true)
	}
}

func TestFeed_OfAFirstVisitorKeepsItsBestItemsWhenPruned(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()

	// The embeddings drift away from the first item's as the numbers rise.
	const items, dimension = 200, 64
	rng := rand.New(rand.NewPCG(1, 2))
	var records []command.Record
	for n := range items {
		v := make([]float32, dimension)
		for i := range v {
			v[i] = float32(1 + rng.NormFloat64()*float64(n)/100)
		}
		records = append(records, itemOf(jobID(n), map[string]any{"number": n}), command.Embedding{Item: jobID(n), Vector: floats(v...)})
	}
	records = append(records, viewOf("ada", jobID(0), 1))

	m := newMarket(t, ident.Eager)
	m.write(records...)

	// Shards rescore all candidates exactly, so they show what the replicated collection must find with its estimates.
	feeds := map[string][]string{}
	for _, collection := range bothCollections {
		// The boosted item is too far away to be a candidate without its boost.
		r := feedOf(collection, "ada", 10)
		r.Boosts = []query.Boost{{Filter: m.filter("number:170"), Factor: 10}}
		got, _ := m.pages(r, 1)
		feeds[collection] = resultIDs(got)
	}
	if got, want := feeds["whole"], feeds["parts"]; got[0] != jobID(170) || !slices.Equal(got, want) {
		t.Errorf("the feed is %v, want %v, starting with the boosted item", got, want)
	}
}
