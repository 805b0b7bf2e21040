package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/query"
)

// This file measures the feeds that may recommend an item again, and provides the "most often" baseline.

// tally holds the number of one user's events for each item.
type tally map[string]int

// tallies returns each user's tally of events and of their known items.
func tallies(events []event, people []person) map[string]tally {
	all := map[string]tally{}
	add := func(user, item string) {
		if all[user] == nil {
			all[user] = tally{}
		}
		all[user][item]++
	}

	for _, e := range events {
		add(e.user, e.item)
	}
	for _, p := range people {
		for _, item := range p.known {
			add(p.name, item)
		}
	}
	return all
}

// mostOften returns a page of own, the items that the user chose most often first, and fills it up from others. Ties
// keep their order.
func (t tally) mostOften(own, others []string, limit int) []string {
	page := slices.Clone(own)
	slices.SortStableFunc(page, func(a, b string) int { return cmp.Compare(t[b], t[a]) })

	for _, id := range others {
		if t[id] == 0 {
			page = append(page, id)
		}
	}
	return page[:min(len(page), limit)]
}

// returns makes a trial for each user with events on both sides of cut, in which all their later items are relevant.
// The trials have no given items, so that no baseline leaves them out.
func returns(events []event, cut int) (trials []trial) {
	had := histories(events[:cut])
	known := map[string]bool{}
	for _, e := range events[:cut] {
		known[e.item] = true
	}

	later := map[string]map[string]bool{}
	for _, e := range events[cut:] {
		if !known[e.item] || len(had[e.user]) == 0 {
			continue
		}
		if later[e.user] == nil {
			later[e.user] = map[string]bool{}
		}
		later[e.user][e.item] = true
	}

	for _, user := range slices.Sorted(maps.Keys(later)) {
		trials = append(trials, trial{user: user, wanted: later[user]})
	}
	return trials
}

// repeats measures seen=include and order=again in e, which holds the training part of site's events.
func (t *table) repeats(e *tidal, site traffic, others *baselines, floors trafficFloors) error {
	cut := cutOf(site.events)
	trials := returns(site.events, cut)
	chosen := tallies(site.events[:cut], nil)
	had := histories(site.events[:cut])

	popular := best(trials, others.popular)
	often, err := judge(trials, func(x trial) ([]string, error) {
		top, err := others.popular[0](x)
		return chosen[x.user].mostOften(had[x.user], top, listed), err
	})
	if err != nil {
		return err
	}
	compared := fmt.Sprintf("most often %.3f, recent popularity %.3f", often.gain, popular.gain)

	for _, task := range []struct {
		name    string
		floor   float64
		request query.FeedRequest
	}{
		{"`seen=include`", floors.withSeen, query.FeedRequest{Personal: true, Limit: listed}},
		{"`order=again`", floors.again, query.FeedRequest{Again: true, Limit: listed}},
	} {
		own, err := judge(trials, func(x trial) ([]string, error) {
			task.request.User = x.user
			return e.rank(task.request)
		})
		if err != nil {
			return err
		}
		t.quality(fmt.Sprintf("%s, %s with 100,000 visitors, nDCG@10", task.name, site.name), task.floor, own.gain, compared)
	}
	return t.newItems(e, site, trials, chosen)
}

// newItems measures the share of users whose first page with seen=include has an item that they have never chosen.
// nDCG cannot show this, because it rewards a page of repeat purchases most.
func (t *table) newItems(e *tidal, site traffic, trials []trial, chosen map[string]tally) error {
	offered := 0
	for _, x := range trials {
		page, err := e.rank(query.FeedRequest{User: x.user, Personal: true, Limit: listed})
		if err != nil {
			return err
		}
		if slices.ContainsFunc(page, func(id string) bool { return chosen[x.user][id] == 0 }) {
			offered++
		}
	}

	what := fmt.Sprintf("`seen=include`, %s, share of first pages with a new item", site.name)
	t.quality(what, newItemFloor, float64(offered)/float64(len(trials)), "")
	return nil
}
