package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/tidaldb/tidal/daemon/query"
)

// This file makes sparse versions of the data sets, in which most votes rest on one or two similar users.

// thinnedEvents is the average number of events that an active user keeps.
const thinnedEvents = 6

// thinnedPeople returns people with a random few of their known items.
func thinnedPeople(people []person) []person {
	random := rand.New(rand.NewPCG(1, 2))
	thinned := slices.Clone(people)
	for i, p := range people {
		isDropped := func(string) bool { return random.IntN(len(p.known)) >= thinnedEvents }
		thinned[i].known = slices.DeleteFunc(slices.Clone(p.known), isDropped)
	}
	return thinned
}

// thinEvents returns a random few of each user's events.
func thinEvents(events []event) []event {
	total := map[string]int{}
	for _, e := range events {
		total[e.user]++
	}

	random := rand.New(rand.NewPCG(1, 2))
	isDropped := func(e event) bool { return random.IntN(total[e.user]) >= thinnedEvents }
	return slices.DeleteFunc(slices.Clone(events), isDropped)
}

// thinned measures how well personalized feeds predict the new items in the last 20% of site's events, if they know
// only a few of each user's earlier events.
func (t *table) thinned(site traffic, floor float64) (err error) {
	e, err := openTidal()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.close()) }()

	cut := cutOf(site.events)
	earlier := thinEvents(site.events[:cut])
	if err := e.replay(earlier); err != nil {
		return err
	}

	had := histories(earlier)
	var trials []trial
	for _, x := range returns(slices.Concat(earlier, site.events[cut:]), len(earlier)) {
		for _, item := range had[x.user] {
			delete(x.wanted, item)
		}
		if len(x.wanted) > 0 {
			trials = append(trials, x)
		}
	}

	var gains []float64
	for _, personal := range []bool{true, false} {
		o, err := judge(trials, func(x trial) ([]string, error) {
			return e.rank(query.FeedRequest{User: x.user, Personal: personal, Unseen: true, Limit: listed})
		})
		if err != nil {
			return err
		}
		gains = append(gains, o.gain)
	}

	what := fmt.Sprintf("personal feed, %s thinned to %d events per user, nDCG@10", site.name, thinnedEvents)
	t.quality(what, floor, gains[0], fmt.Sprintf("popularity %.3f", gains[1]))
	return nil
}
