package panel

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/recommend"
)

// history is the interactions of one user: those of the current generation, and those of the one before it.
type history [2]entity.Interactions

// historyOf reads the interactions of a user.
func (p *Panel) historyOf(user entity.User) (h history, err error) {
	for i, generation := range p.generations {
		record, ok, err := p.view.Get(entity.AppendInteractionsKey(nil, p.c, generation, user))
		if err == nil && ok {
			h[i], err = entity.ReadInteractions(bytes.Clone(record))
		}
		if err != nil {
			return h, fmt.Errorf("read the interactions of a user: %w", err)
		}
	}
	return h, nil
}

// all returns the numbers of all items of h, each once.
func (p *Panel) all(h history) (items []uint32, err error) {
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

// appendLatest appends the numbers of the latest items that have this meaning, at most recommend.MaxItems. If an item is both
// liked and disliked, the later signal holds.
func (p *Panel) appendLatest(items []uint32, h history, meaning entity.Meaning) ([]uint32, error) {
	both := !h[0].Empty() && !h[1].Empty() // one record has each item once
	if both {
		p.known = numbers{list: p.known.list[:0]}
	}
	for limit := len(items) + recommend.MaxItems; len(items) < limit; {
		r := &h[0]
		if r.Empty() || !h[1].Empty() && h[1].First().At > r.First().At {
			r = &h[1]
		}
		if r.Empty() {
			break
		}
		x := r.First()
		*r = r.Rest()
		if x.Meaning == entity.Seen || both && !p.known.add(x.Item) || x.Meaning != meaning {
			continue
		}
		n := x.Item
		if n >= entity.FirstAlias {
			var err error
			n, err = p.number(n)
			if err != nil {
				return nil, err
			}
		}
		if n != 0 {
			items = append(items, n)
		}
	}
	return items, nil
}

// number returns the number of the item that a record names by its number or its alias; 0: there is no such item.
func (p *Panel) number(item uint32) (uint32, error) {
	if item < entity.FirstAlias {
		return item, nil
	}
	at, offset := entity.AliasPlace(item)
	p.blocks = append(p.blocks, at)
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
	filter [64]uint64 // has bit n%4096 for each n: most searches are not necessary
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
