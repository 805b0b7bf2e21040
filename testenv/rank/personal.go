package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
)

// This file evaluates personalized search. Each person searches, in several ways, for the items that they
// went on to choose.

const (
	wantedItems = 5
	searchPage  = 20
)

var fourLetters = regexp.MustCompile(`[A-Za-z]{4,}`)

// wording is one way to search for an item.
type wording struct {
	name  string
	floor float64
	text  func(*rand.Rand, document) string
}

func anyGenre(r *rand.Rand, item document) string { return item.genres[r.IntN(len(item.genres))] }

var wordings = []wording{
	{"one of its genres", personalGenreFloor, anyGenre},
	{"three letters of its title", personalLettersFloor, func(r *rand.Rand, film document) string {
		word := []rune(film.Title)
		if words := fourLetters.FindAllString(film.Title, -1); len(words) > 0 {
			word = []rune(words[r.IntN(len(words))])
		}
		return string(word[:min(len(word), 3)])
	}},
	{"its whole title", personalTitleFloor, func(_ *rand.Rand, film document) string { return film.Title }},
}

// personalSearches measures personalized search on each data set that has users.
func (t *table) personalSearches(data judged) error {
	products, customers := returningUsers(data.retail, stockCategory)
	articles, readers := returningUsers(data.deskDrop, arbitraryCategory)
	stock, purchases, returning := laterVisits(data.retail, stockCategory)
	shelves, _, _ := laterVisits(data.retail, arbitraryCategory)
	byCategory := func(floor float64) []wording { return []wording{{"its category", floor, anyGenre}} }

	return errors.Join(
		t.personalSearchesIn("MovieLens, a film", data.films, nil, data.people, wordings),
		t.personalSearchesIn("Online Retail, a product", products, nil, customers, byCategory(personalRetailFloor)),
		t.personalSearchesIn("Online Retail, a product on a later visit", stock, purchases, returning, byCategory(personalLaterVisitFloor)),
		t.personalSearchesIn("Online Retail, a product on a later visit", shelves, purchases, returning,
			[]wording{{"one of ten arbitrary categories", personalBroadVisitFloor, anyGenre}}),
		t.personalSearchesIn("DeskDrop, an article", articles, nil, readers, byCategory(personalDeskDropFloor)),
	)
}

// personalSearchesIn measures the mean reciprocal rank of the item that a person is looking for, with and
// without order=personal. earlier, which may be nil, holds events that precede the people's known items.
func (t *table) personalSearchesIn(what string, items []document, earlier []event, people []person, wordings []wording) (err error) {
	e, err := openTidal()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.close()) }()

	if len(earlier) > 0 {
		if err := e.replay(earlier); err != nil {
			return err
		}
	}
	if err := e.rate(items, people); err != nil {
		return err
	}

	chosen := tallies(earlier, people)
	byID := map[string]document{}
	for _, item := range items {
		byID[item.ID] = item
	}
	for _, w := range wordings {
		random := rand.New(rand.NewPCG(1, 2))
		var plain, personal, often, searches float64
		for _, p := range people {
			for _, id := range p.next[:min(len(p.next), wantedItems)] {
				text, wanted := w.text(random, byID[id]), map[string]bool{id: true}
				without, plainErr := e.searchFor(p.name, text, false)
				with, personalErr := e.searchFor(p.name, text, true)
				own, ownErr := e.matchesAmong(chosen[p.name], text)
				if err := errors.Join(plainErr, personalErr, ownErr); err != nil {
					return fmt.Errorf("search for %q: %w", text, err)
				}
				plain += reciprocal(without, wanted)
				personal += reciprocal(with, wanted)
				often += reciprocal(chosen[p.name].mostOften(own, without, searchPage), wanted)
				searches++
			}
		}
		others := fmt.Sprintf("plain search %.3f, most often %.3f", plain/searches, often/searches)
		t.quality("personal search, "+what+" by "+w.name+", MRR@20", w.floor, personal/searches, others)
	}
	return nil
}

// rate loads films, and records a view for each film in a person's known list. Each person's views are a
// minute apart, leading up to the present.
func (t *tidal) rate(films []document, people []person) error {
	var items, views []command.Record
	for _, film := range films {
		attrs, err := json.Marshal(map[string]any{"genres": film.genres, "title": film.Title})
		if err != nil {
			return err
		}
		items = append(items, command.Item{ID: film.ID, Attrs: attrs})
	}
	for _, p := range people {
		for i, film := range p.known {
			at := now - int64(len(p.known)-i)*time.Minute.Milliseconds()
			views = append(views, command.Signal{Item: film, Type: "view", User: p.name, Milli: 1000, At: at})
		}
	}
	return errors.Join(t.writeAll(items), t.writeAll(views))
}

// matchesAmong returns those of a user's items that match text, in the order of a plain search.
func (t *tidal) matchesAmong(own tally, text string) ([]string, error) {
	if len(own) == 0 {
		return nil, nil
	}

	among := filter.Filter{{Attribute: filter.ID, Values: slices.Sorted(maps.Keys(own))}}
	r := query.SearchRequest{Filter: among, AllWords: true, Limit: len(own)}
	r.SetInput(text)
	ids, _, err := t.ask(r)
	return ids, err
}

// searchFor searches for text as user, and returns the ids on the first page. It retries until the user panel
// has been built.
func (t *tidal) searchFor(user, text string, personal bool) (ids []string, err error) {
	view := t.store.NewView()
	defer func() { err = errors.Join(err, view.Close()) }()

	r := query.SearchRequest{Collection: command.DefaultCollection, User: user, Personal: personal, ExactPanel: true, Limit: searchPage}
	r.SetInput(text)
	found, err := querytest.Search(view, r)
	for ; found.Building && err == nil; found, err = querytest.Search(view, r) {
		time.Sleep(10 * time.Millisecond)
	}
	for _, h := range found.Hits {
		ids = append(ids, h.ID)
	}
	return ids, err
}
