package query

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/text"
)

// The index has no terms for ids, so a search looks its text up as an id and as a value of entity.SKUAttribute. To the rest of the
// search, an identifier that it finds is one more term of each word that spells it.
const (
	// identifierMark begins the DictionaryTerm of an identifier. No term of an Analyzer begins with it.
	identifierMark = "#"
	// plainWeight is the weight of an identifier that may as well be meant as a word or a year.
	plainWeight = 500
	// maxWeights bounds the sum of the weights of all words, so that no score reaches text.OneWord.
	maxWeights = 140 * text.Full
)

// codeParts matches the letters and the digits of a code.
var codeParts = regexp.MustCompile(`\pL+|[0-9]+`)

// isCode reports whether typed is unlikely to be meant as ordinary words or as a short number.
func isCode(typed string) bool {
	return strings.ContainsAny(typed, "0123456789-_") && (len(typed) > 4 || strings.ContainsFunc(typed, unicode.IsLetter))
}

// spellings returns the identifiers that typed may stand for: in either case, and a code also with and without hyphens.
func spellings(typed string) (all []string) {
	forms := []string{typed}
	if text.HasDigit(typed) && strings.ContainsFunc(typed, unicode.IsLetter) {
		parts := codeParts.FindAllString(typed, -1)
		forms = append(forms, strings.Join(parts, ""), strings.Join(parts, "-"), strings.ReplaceAll(typed, " ", "-"))
	} else if strings.Contains(typed, " ") { // most searches are such words, and pay for one lookup
		return forms
	}
	for _, form := range forms {
		all = append(all, form, strings.ToUpper(form), strings.ToLower(form))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// identified returns a head with the items whose id or SKU typed spells.
func (s *search) identified(typed string) (text.Head, error) {
	if h, ok := s.joined[identifierMark+typed]; ok || len(typed) > entity.MaxIDBytes {
		return h, nil
	}
	var numbers []uint32
	var row entity.Row
	for _, id := range spellings(typed) {
		// Few texts are ids. The absence of an item is remembered, which that of a row cannot be, because signals write rows.
		_, ok, err := columns.Get(s.view, entity.AppendItemKey(nil, s.c.ID, id))
		if ok {
			ok, err = findRow(s.view, entity.AppendRowKey(nil, s.c.ID, id), &row)
		}
		if err != nil {
			return text.Head{}, err
		}
		if ok && row.Number != 0 && (s.visible == nil || s.visible.Has(row.Number)) {
			numbers = append(numbers, row.Number)
		}
		if !text.HasDigit(id) || s.r.Scope.NoSKU { // without a digit it is a text, which is searched like any other
			continue
		}
		term := text.AppendValueTerm(nil, []byte(entity.SKUAttribute), filter.Key(id))
		err = s.eachPostings(term, func(b []byte) error {
			return text.EachPosting(b, func(number uint32, _ text.Weight) { numbers = append(numbers, number) })
		})
		if err != nil {
			return text.Head{}, err
		}
	}
	slices.Sort(numbers)
	var postings []text.Posting
	for _, number := range slices.Compact(numbers) {
		postings = append(postings, text.Posting{Number: number, Weight: identifierPosting})
	}
	return s.join(identifierMark+typed, postings), nil
}

// identifierPosting is the weight with the highest score.
var identifierPosting = text.MakeWeight(entity.MaxFieldWeight, 1)

// withIdentifiers adds to the terms of word number i the whole text, and the code that the word is part of, if they identify items.
// An item that a code identifies precedes those that only mention the code, however popular they are.
func (s *search) withIdentifiers(i int, all []DictionaryTerm) ([]DictionaryTerm, error) {
	for _, typed := range slices.Compact([]string{strings.TrimSpace(s.r.Text), s.words[i].code}) {
		if typed == "" {
			continue
		}
		h, err := s.identified(typed)
		if err != nil {
			return nil, err
		}
		weight := plainWeight
		if isCode(typed) {
			weight = min(2*text.Full+s.c.Searched().Popularity, maxWeights/len(s.words))
		}
		if h.Items > 0 {
			all = append(all, DictionaryTerm{Term: identifierMark + typed, Weight: uint64(weight), Items: h.Items, head: h})
		}
	}
	return all, nil
}
