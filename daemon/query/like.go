package query

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// likeCandidates bounds the words of the given items whose rarity is looked up: those that they contain most often.
	likeCandidates = 256
	// likeWords is how many of these words are compared with other items: the rarest ones.
	likeWords = 32
	// Beyond the likeLeastWords rarest ones, words are only compared while they have at most likePostings items together. In a large
	// collection, the most common words would otherwise take nine tenths of the time, and say the least.
	likeLeastWords = 6
	likePostings   = 30_000
	// rareTitleWord is the most items that may have a word of a title, for that word alone to make two items alike. It is about
	// the length of a long series.
	rareTitleWord = 10
)

// AlikeWord is a word by which items like others are found.
type AlikeWord struct {
	Term  string `json:"Term"`            // of the index
	Items uint32 `json:"Items"`           // that have it
	Worth uint32 `json:"Worth"`           // what it adds to the score of the given item that has it most often
	Title bool   `json:"Title,omitempty"` // the title of a given item has it

	weight text.Weight // in that item
	head   text.Head   // in this store
}

// alike returns the numbers of the items whose texts are most similar to those of the given ones, best first: at most FusedItems, and
// none that are excluded. Some may be deleted.
// It is a search for the rarest words of the given items, each of which counts the more
// the rarer it is.
func (f *feed) alike(r FeedRequest, numbers []uint32) (all []Ranked, err error) {
	s := search{view: f.view, c: f.schema, table: f.table, r: SearchRequest{Filter: r.Filter, User: r.User, Pending: r.Pending, Scope: r.Scope}}
	if err := s.readIndex(); err != nil {
		return nil, err
	}
	most, err := wordsOf(f.view, f.c, s.withVisibleWords(numbers))
	if err != nil {
		return nil, err
	}
	titles, err := f.titleWords(r.Like)
	if err != nil {
		return nil, err
	}
	words := frequent(most, titles)
	for i := range words {
		w := &words[i]
		if w.head, err = s.postings.Head([]byte(w.Term)); err != nil {
			return nil, err
		}
		w.Items = w.head.Items
	}
	if words = Rarest(words, s.stats()); len(words) == 0 {
		return nil, nil
	}
	if err := s.filter(); err != nil {
		return nil, err
	}
	best, err := s.bestAlike(words, FusedItems, f.seen)
	if err != nil {
		return nil, err
	}
	for _, c := range best {
		all = append(all, Ranked{number: c.number})
	}
	return all, nil
}

// enoughEvidence is what makes two items alike. A word in common counts as much, but a common word of a title only 1.
const enoughEvidence = 2

func (w AlikeWord) evidence() uint32 {
	if w.Title && w.Items > rareTitleWord {
		return 1
	}
	return enoughEvidence
}

// bestAlike returns the items that have the highest scores for words, of which the rarest one is the first: at most limit, in
// order, and none that are seen or that s does not select.
func (s *search) bestAlike(words []AlikeWord, limit int, seen map[uint32]bool) (best []candidate, err error) {
	sums := text.NewSums(s.index.Next)
	defer sums.Release()
	sums.Restrict(s.only)
	for _, w := range words {
		// The part of a sum that counts the words of a query adds up the evidence, so the postings are read once.
		adds := s.stats().Adds(uint64(w.Items), text.Full*uint64(w.Worth)/uint64(words[0].Worth), w.evidence()*text.OneWord)
		if err := s.postings.Each([]byte(w.Term), w.head, func(b []byte) error { return sums.Add(b, adds) }); err != nil {
			return nil, fmt.Errorf("postings of %q: %w", w.Term, err)
		}
	}
	if s.without != nil {
		sums.Keep(s.selects)
	}
	numbers, alike := sums.Best(enoughEvidence, max(limit+len(seen), 1))
	best = make([]candidate, 0, min(limit, alike))
	for _, number := range numbers[:min(len(numbers), alike)] {
		if len(best) < limit && !seen[number] {
			best = append(best, makeCandidate(number, sums.Get(number), 0))
		}
	}
	return best, nil
}

// titleWords returns the terms of the attribute "title" of items.
func (f *feed) titleWords(ids []string) (words []string, err error) {
	var titles text.Document
	analyzer := f.schema.Analyzer()
	for _, id := range ids {
		doc, _, err := document(f.view, f.c, id)
		if err != nil {
			return nil, err
		}
		if title, ok := entity.AttributeOf(doc.Attrs, []byte(`"title"`)); ok {
			for s, weight := range f.schema.Texts(fmt.Appendf(nil, `{"title":%s}`, title)) {
				titles.AddText(analyzer, s, weight)
			}
		}
	}
	terms, err := text.DecodeTerms(nil, titles.Encode())
	for _, t := range terms {
		if _, isWord := text.Word(t.Text); isWord {
			words = append(words, string(t.Text))
		}
	}
	return words, err
}

// byAlike returns the items in a shard that have the words in SearchRequest.Alike.
func (s *search) byAlike() (out SearchResult, err error) {
	words := slices.Clone(s.r.Alike)
	for i := range words {
		if words[i].head, err = s.postings.Head([]byte(words[i].Term)); err != nil {
			return out, err
		}
	}
	best, err := s.bestAlike(words, max(s.examined(), FusedItems), nil)
	if err != nil {
		return out, err
	}
	return out, s.hits(&out, best, len(best))
}

// wordsOf returns the words of items, each with its weight in the item that has it most often.
func wordsOf(view *state.View, c entity.CollectionID, numbers []uint32) (most map[string]text.Weight, err error) {
	most = map[string]text.Weight{}
	for _, n := range numbers {
		record, _, err := view.Get(entity.AppendTermsKey(nil, c, n))
		if err != nil {
			return nil, err
		}
		terms, err := text.DecodeTerms(nil, record)
		if err != nil {
			return nil, fmt.Errorf("terms of item number %d: %w", n, err)
		}
		for _, t := range terms {
			if _, isWord := text.Word(t.Text); isWord && !text.IsForm(t.Text) {
				most[string(t.Text)] = max(most[string(t.Text)], t.Weight)
			}
		}
	}
	return most, nil
}

// frequent returns the words that the given items contain most often.
func frequent(most map[string]text.Weight, titles []string) (words []AlikeWord) {
	for term, weight := range most {
		words = append(words, AlikeWord{Term: term, weight: weight})
	}
	slices.SortFunc(words, func(a, b AlikeWord) int {
		return cmp.Or(cmp.Compare(b.weight, a.weight), cmp.Compare(a.Term, b.Term))
	})
	words = words[:min(len(words), likeCandidates)]
	for i := range words {
		words[i].Title = slices.Contains(titles, words[i].Term)
	}
	return words
}

// Rarest returns the rarest of words that others have, too, the rarest one first.
func Rarest(words []AlikeWord, s text.Stats) []AlikeWord {
	for i := range words {
		w := &words[i]
		w.Worth = s.Scores(uint64(w.Items), text.Full)[w.weight]
	}
	words = slices.DeleteFunc(words, func(w AlikeWord) bool { return w.Items < 2 || w.Worth == 0 })
	slices.SortStableFunc(words, func(a, b AlikeWord) int { return cmp.Compare(b.Worth, a.Worth) })

	var postings uint64
	for i, w := range words {
		postings += uint64(w.Items)
		if i == likeWords || i >= likeLeastWords && postings > likePostings {
			return words[:i]
		}
	}
	return words
}

// Traits are what items like others are found by.
type Traits struct {
	Items   []string               `json:"Items"` // the given items that there are
	Words   map[string]text.Weight `json:"Words"`
	Vectors map[string][]byte      `json:"Vectors"`          // by item
	Titles  []string               `json:"Titles,omitempty"` // the Words that titles have
}

// TraitsOf returns the traits of those of the given items that are in a copy of a shard.
func TraitsOf(view *state.View, c entity.Collection, scope Scope, ids []string) (out Traits, err error) {
	s := search{view: view, c: &c, table: columns.Open(view, &c), r: SearchRequest{Scope: scope}}
	defer s.table.Close(&err)
	if err := s.readIndex(); err != nil {
		return out, err
	}
	f := s.newFeed()
	var numbers []uint32
	for _, id := range ids {
		n, err := f.numbers([]string{id}, false)
		if _, missing := errors.AsType[*NoItemError](err); missing {
			continue
		}
		var vectors [][]byte
		if err == nil {
			vectors, err = f.directions([]string{id})
		}
		if err != nil {
			return out, err
		}
		out.Items, numbers = append(out.Items, id), append(numbers, n...)
		for _, v := range vectors {
			if out.Vectors == nil {
				out.Vectors = map[string][]byte{}
			}
			out.Vectors[id] = v
		}
	}
	if out.Titles, err = f.titleWords(out.Items); err != nil {
		return out, err
	}
	out.Words, err = wordsOf(view, c.ID, s.withVisibleWords(numbers))
	return out, err
}

// Given returns the words that items contain most often, without their Items, and the embeddings of the items, in the order of
// ids. Error: *NoItemError. parts has the traits of the items in each shard.
func Given(ids []string, parts []Traits) (words []AlikeWord, vectors [][]byte, err error) {
	most := map[string]text.Weight{}
	var titles []string
	for _, p := range parts {
		titles = append(titles, p.Titles...)
		for w, weight := range p.Words {
			most[w] = max(most[w], weight)
		}
	}

	partOf := func(id string) int {
		return slices.IndexFunc(parts, func(t Traits) bool { return slices.Contains(t.Items, id) })
	}
	if err := CheckExist(ids, func(id string) bool { return partOf(id) >= 0 }); err != nil {
		return nil, nil, err
	}
	for _, id := range ids {
		if v := parts[partOf(id)].Vectors[id]; v != nil {
			vectors = append(vectors, v)
		}
	}
	return frequent(most, titles), vectors, nil
}
