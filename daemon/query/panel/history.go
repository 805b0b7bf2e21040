package panel

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

// Requester holds the requesting user's history in a view.
type Requester struct {
	User recommend.User
	// Items holds the numbers of all items in the user's retained history, whatever the signal's meaning.
	Items []uint32
	// Interests and Dislikes hold the user's latest interests and dislikes among numbered items, up to
	// recommend.MaxGiven.
	Interests, Dislikes []Given

	view    *state.View
	c       entity.CollectionID
	history history
	records [][]byte          // that history was read from
	aliases map[uint32][]byte // cached alias blocks
	// hasFormerNumbers is set if the collection has withdrawn items, so that a number in a history may be an alias too.
	hasFormerNumbers bool
}

// Given is a request's seed item together with its number. Its ID is not filled in.
type Given struct {
	recommend.Given
	Number uint32
}

// Read returns user's history. user may be empty for an anonymous request.
func Read(view *state.View, c entity.CollectionID, user string) (*Requester, error) {
	p := &Requester{view: view, c: c}
	if user == "" {
		return p, nil
	}
	record, ok, err := view.Get(entity.SaltKey())
	if err != nil || !ok {
		return p, err
	}
	salt, err := entity.DecodeSalt(record)
	if err != nil {
		return p, err
	}
	hash := salt.User(user)
	p.User = shortened(hash)
	h, records, err := p.historyOf(hash)
	p.history = h
	p.records = records
	if err == nil && len(records) > 0 {
		p.hasFormerNumbers, err = hasFormerNumbers(view, c)
	}
	if err == nil {
		p.Items, err = p.all(h)
	}
	if err == nil {
		p.Interests, err = p.latest(h, entity.Interest)
	}
	if err == nil {
		p.Dislikes, err = p.latest(h, entity.Dislike)
	}
	return p, err
}

// Choice is an item in a user's retained history that they showed interest in, and have not disliked since.
type Choice struct {
	Given
	// Days holds the days of their interest.
	Days entity.Interests
}

// Count returns the number of days on which the user showed interest in the item.
func (c Choice) Count() int { return max(len(c.Days), 1) }

// Choices returns all the user's choices, latest first. Unlike Interests, it is not limited to the latest ones.
func (p *Requester) Choices() ([]Choice, error) {
	interests, err := entity.ReadInterests(p.records...)
	if err != nil {
		return nil, fmt.Errorf("read the repeats of a user: %w", err)
	}

	interactions, _ := p.history.appendLatest(nil, entity.Interest, len(p.history)*entity.MaxInteractions)
	choices := make([]Choice, 0, len(interactions))
	for _, x := range interactions {
		n, err := p.number(x.Item)
		if err != nil {
			return nil, err
		}
		if n != 0 {
			given := Given{recommend.Given{Item: x.Item, At: x.At}, n}
			choices = append(choices, Choice{Given: given, Days: interests.In(x.Item)})
		}
	}
	return choices, nil
}

// generationsOf returns c's stored interaction generations, newest first.
func generationsOf(view *state.View, c entity.CollectionID) ([]uint32, error) {
	record, ok, err := view.Get(entity.GenerationsKey(c))
	if err != nil || !ok {
		return nil, err
	}
	g, err := entity.DecodeGenerations(record)
	return g.Stored(), err
}

// history holds one user's interactions in the current and previous generations.
type history [2]entity.Interactions

// historyOf reads user's interactions. It also returns their stored records.
func (p *Requester) historyOf(user entity.User) (h history, records [][]byte, err error) {
	generations, err := generationsOf(p.view, p.c)
	if err != nil {
		return h, nil, err
	}
	for i, generation := range generations {
		record, ok, err := p.view.Get(entity.AppendInteractionsKey(nil, p.c, generation, user))
		if err == nil && ok {
			record = bytes.Clone(record)
			records = append(records, record)
			h[i], err = entity.ReadInteractions(record)
		}
		if err != nil {
			return h, nil, fmt.Errorf("read the interactions of a user: %w", err)
		}
	}
	return h, records, nil
}

// all returns the distinct item numbers in h.
func (p *Requester) all(h history) (items []uint32, err error) {
	var known numbers
	for _, r := range h {
		for ; !r.Empty(); r = r.Rest() {
			n, err := p.number(r.First().Item)
			if err != nil {
				return nil, err
			}
			if n != 0 && known.add(n) {
				items = append(items, n)
			}
		}
	}
	return items, nil
}

// latest returns up to recommend.MaxGiven of the most recent items with the given meaning, skipping any that
// have no number.
func (p *Requester) latest(h history, meaning entity.Meaning) (all []Given, err error) {
	interactions, _ := h.appendLatest(nil, meaning, recommend.MaxKept)
	for _, x := range interactions {
		n, err := p.number(x.Item)
		if err != nil {
			return nil, err
		}
		if n != 0 && len(all) < recommend.MaxGiven {
			all = append(all, Given{recommend.Given{Item: x.Item, At: x.At}, n})
		}
	}
	return all, nil
}

// appendLatest appends the latest interactions with the given meaning to all. most limits their number. If an
// item is both liked and disliked, the later signal wins. passed is the number of interests and dislikes
// examined.
func (h history) appendLatest(all []entity.Interaction, meaning entity.Meaning, most int) (_ []entity.Interaction, passed int) {
	var known *numbers // nil with a single record, which has no duplicates
	if !h[0].Empty() && !h[1].Empty() {
		known = new(numbers)
	}
	for limit := len(all) + most; len(all) < limit; {
		r := &h[0]
		if r.Empty() || !h[1].Empty() && h[1].First().At > r.First().At {
			r = &h[1]
		}
		if r.Empty() {
			break
		}
		x := r.First()
		*r = r.Rest()
		if x.Meaning == entity.Seen {
			continue
		}
		passed++
		if (known == nil || known.add(x.Item)) && x.Meaning == meaning {
			all = append(all, x)
		}
	}
	return all, passed
}

// through returns the time of the latest interest or dislike, in Unix milliseconds. It returns 0 if the
// current record has no timestamps, because the next arrival will assign them and the history must then be
// reread.
func (h history) through() (at int64) {
	if !h[0].Empty() && h[0].First().At == 0 {
		return 0
	}
	for _, r := range h {
		for !r.Empty() && r.First().Meaning == entity.Seen {
			r = r.Rest()
		}
		if !r.Empty() {
			at = max(at, r.First().At)
		}
	}
	return at
}

// number resolves item, a number or an alias, to its number, or 0 if there is no such item.
func (p *Requester) number(item uint32) (uint32, error) {
	if item >= entity.FirstAlias {
		return p.aliased(item)
	}
	if !p.hasFormerNumbers {
		return item, nil
	}

	successor, err := p.aliased(item)
	return cmp.Or(successor, item), err
}

// hasFormerNumbers reports whether any item of c has a former number as its alias.
func hasFormerNumbers(view *state.View, c entity.CollectionID) (bool, error) {
	it := view.Iter(entity.FormerNumberBounds(c))
	found := it.First()
	return found, errors.Join(it.Error(), it.Close())
}

// aliased returns the number of the item with this alias, or 0 if there is none.
func (p *Requester) aliased(item uint32) (uint32, error) {
	at, offset := entity.AliasPlace(item)
	block, ok := p.aliases[at]
	if !ok {
		var err error
		block, _, err = p.view.Get(entity.AliasBlockKey(p.c, at))
		if err != nil {
			return 0, fmt.Errorf("read the aliases of items: %w", err)
		}
		if p.aliases == nil {
			p.aliases = map[uint32][]byte{}
		}
		block = bytes.Clone(block)
		p.aliases[at] = block
	}
	if len(block) != entity.AliasBlockBytes {
		return 0, nil
	}
	return binary.LittleEndian.Uint32(block[offset:]), nil
}

// numbers is a small set.
type numbers struct {
	list   []uint32
	filter [64]uint64 // bit n%4096 is set for each n, which avoids most searches
}

// add adds n, and reports whether it is new.
func (s *numbers) add(n uint32) bool {
	word, bit := &s.filter[n>>6&63], uint64(1)<<(n&63)
	if *word&bit != 0 && slices.Contains(s.list, n) {
		return false
	}
	*word |= bit
	s.list = append(s.list, n)
	return true
}
