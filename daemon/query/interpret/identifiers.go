package interpret

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// Ids are not in the full-text index, so a search also looks up its query as an id and as a value of
// entity.SKUAttribute. The rest of the search treats a matching identifier as an extra term for each word in
// it.

// maxWeights limits the total weight of all words, so that scores stay within the limit of a list.Clause.
const maxWeights = 140 * text.Full

// codeParts matches the letters and the digits of a code.
var codeParts = regexp.MustCompile(`\pL+|[0-9]+`)

// isCode reports whether typed is unlikely to be meant as ordinary words or as a short number.
func isCode(typed string) bool {
	return strings.ContainsAny(typed, "0123456789-_") && (len(typed) > 4 || strings.ContainsFunc(typed, unicode.IsLetter))
}

// identifierSpellings returns the identifiers that typed may stand for: in either case, and a code also with and without hyphens.
func identifierSpellings(typed string) (all []string) {
	forms := []string{typed}
	if text.HasDigit(typed) && strings.ContainsFunc(typed, unicode.IsLetter) {
		parts := codeParts.FindAllString(typed, -1)
		forms = append(forms, strings.Join(parts, ""), strings.Join(parts, "-"), strings.ReplaceAll(typed, " ", "-"))
	} else if strings.Contains(typed, " ") { // Most queries end here, at the cost of one lookup.
		return forms
	}
	for _, form := range forms {
		all = append(all, form, strings.ToUpper(form), strings.ToLower(form))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// identified returns a head for the items whose id or SKU matches typed.
func (d *dictionary) identified(typed string) (text.Head, error) {
	if h, ok := d.derived[identifierMark+typed]; ok || len(typed) > entity.MaxIDBytes {
		return h, nil
	}

	var all []text.Posting
	add := func(number uint32, _ text.Weight) {
		all = append(all, text.Posting{Number: number, Weight: identifierPosting})
	}
	for _, id := range identifierSpellings(typed) {
		number, err := d.numberOf(id)
		if err != nil {
			return text.Head{}, err
		}
		if number != 0 && d.index.Shows(number) {
			add(number, 0)
		}

		if !text.HasDigit(id) || d.index.Scope.NoSKU { // An SKU without a digit is searched as ordinary text.
			continue
		}
		withSKU, err := d.index.Postings.ListOf(text.AppendValueTerm(nil, []byte(entity.SKUAttribute), filter.Key(id)))
		if err != nil {
			return text.Head{}, err
		}
		withSKU.Each(nil, add)
	}
	return d.derive(identifierMark+typed, all), nil
}

// numberOf returns the item number for id, or 0 if there is none.
func (d *dictionary) numberOf(id string) (uint32, error) {
	// Few queries are ids, so check the item first: a missing item is cached, whereas rows cannot be, because
	// signals write them.
	if _, exists, err := d.index.Item(id); !exists {
		return 0, err
	}
	var row entity.Row
	_, err := d.index.FindRow(id, &row)
	return row.Number, err
}

// identifierPosting is the weight with the highest score.
var identifierPosting = text.MakeWeight(entity.MaxFieldWeight, 1)

// withIdentifiers adds terms to word i for the whole query and for the code that contains the word, if they
// identify any items. An item identified by a code ranks above items that merely mention it, however popular
// they are.
func (e *expander) withIdentifiers(i int, all []Term) (_ []Term, err error) {
	for _, typed := range slices.Compact([]string{strings.TrimSpace(e.text), e.words[i].code}) {
		if typed == "" {
			continue
		}

		weight := plainWeight
		if isCode(typed) {
			weight = min(int(e.highestWeight())*(2*text.Full+e.schema.Searched().Popularity)/text.Full, maxWeights/len(e.words))
		}
		all, err = e.withTerm(all, identifierMark+typed, uint64(weight))
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}
