package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
)

// idleRules is the number of merchandising rules that apply to none of the requests.
const idleRules = 1000

// campaignFilter is satisfied by every item, and selects the one rule that pins.
const campaignFilter = "rating>=0"

// setRules gives the catalogue its merchandising rules.
func (b *bench) setRules(ctx context.Context) error {
	rules := object{}
	for i := range idleRules {
		pins := []object{{"id": b.data.items[i].ID, "position": 1}}
		switch name := fmt.Sprint("campaign-", i); i % 3 {
		case 0:
			rules[name] = object{"query": name, "pin": pins}
		case 1:
			rules[name] = object{"query": "winter " + name, "match": "contains", "pin": pins}
		default:
			rules[name] = object{"filter": "genre:" + name, "pin": pins}
		}
	}

	var pins []object
	for i := range 3 {
		pins = append(pins, object{"id": b.data.items[i].ID, "position": 1 + 2*i})
	}
	rules["pinning"] = object{"filter": campaignFilter, "pin": pins, "hide": []string{b.data.items[3].ID}}

	patch := strings.NewReader(encode(object{"search": object{"rules": rules}}))
	_, err := b.tidal.do(ctx, http.MethodPatch, "/collections/default", "application/json", patch)
	return err
}

// ruled returns a search with the given filter, with and without rules.
func ruled(filter string) func(*rand.Rand, *catalogue) (with, without request) {
	return func(r *rand.Rand, c *catalogue) (request, request) {
		with := page("/search", "q", strings.Join(titleWords(r, c)[:1+r.IntN(2)], " "), "filter", filter)
		return with, request{path: with.path + "&rules=off"}
	}
}
