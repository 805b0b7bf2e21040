package data

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/rules"
	"github.com/tidaldb/tidal/daemon/query"
)

// Merchandising says which merchandising rules a search or a feed uses. The zero value uses the collection's.
//
// The coordinator turns rules into ordinary parameters, so shards know nothing about them. Hidden items become excluded ones, and
// boosts join the request's own. For pins, see pins.go.
type Merchandising struct {
	NoRules bool
	Preview *api.RulePreview // nil: the collection's rules, as they are now
}

// ruling is the outcome of the rules for one request.
type ruling struct {
	names       []string
	pins        []*pin // in order of precedence
	isTruncated bool
}

// merchandise applies the rules that match asked to r. It adds to r's boosts and exclusions, and finds the pinned items unless
// the request has an order that allows none.
func (p *partSet) merchandise(m Merchandising, asked rules.Request, r *query.SearchRequest, allowsPins bool) (out ruling, err error) {
	if m.NoRules {
		return out, nil
	}

	set := p.rules
	asked.At = time.UnixMilli(p.now)
	if m.Preview != nil {
		asked.At = cmp.Or(m.Preview.At, asked.At)
		set, err = p.previewed(m.Preview.Rules)
		if err != nil {
			return out, err
		}
	}

	effect := set.Apply(asked)
	out.names = effect.Names
	r.Without = append(slices.Clip(r.Without), effect.Hidden...)

	if hasScore(r.Sort) {
		room := api.MaxBoosts - len(r.Boosts)
		for _, boost := range effect.Boosts[:min(len(effect.Boosts), room)] {
			r.Boosts = append(slices.Clip(r.Boosts), query.Boost{Filter: boost.Filter, Factor: boost.Factor})
		}
		out.isTruncated = len(effect.Boosts) > room
	}

	if allowsPins {
		out.isTruncated = out.isTruncated || effect.IsTruncated
		out.pins, err = p.findPins(effect.Pins, r)
	}
	return out, err
}

// previewed returns the collection's rules with changes. It refuses whatever a patch of the settings would refuse.
func (p *partSet) previewed(changes map[string]*api.Rule) (*rules.Set, error) {
	all, err := rules.Decode(p.c.Rules)
	if err != nil {
		return nil, err
	}
	if all == nil {
		all = map[string]api.Rule{}
	}

	for name, rule := range changes {
		if rule == nil {
			delete(all, name)
		} else {
			all[name] = *rule
		}
	}
	if _, err := rules.Encode("preview.rules", all); err != nil {
		return nil, err
	}
	return rules.Compile(all, p.c.Searched().Language)
}

// truncated returns parts, with api.TruncatedRules if some pins or boosts were left out.
func (r ruling) truncated(parts query.Truncated) query.Truncated {
	if r.isTruncated {
		parts.Add(api.TruncatedRules)
	}
	return parts
}
