// Package evaluate measures how good the feeds of a site would be. It sends the site's events to an empty collection in the order
// of their times, and before some of them asks each kind of list for the item that the user went on to.
//
// Callers: the command evaluate.
package evaluate

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/tidaldb/tidal/ctl/client"
)

const (
	// MaxEvents bounds the events of a replay, which are all in memory.
	MaxEvents = 10_000_000
	// ListLength is the number of first items of a list among which the next item must be.
	ListLength = 10
	// likeItems is the number of a user's last items for which similar ones are asked.
	likeItems = 3
)

// Event is a signal with a time.
type Event struct {
	client.Signal
	Interest bool // Its type shows interest, and is no dislike.
}

// Trial is an event in which a known user shows interest in an item for the first time.
type Trial struct {
	User, Item string
	Last       []string // the user's last items, the newest first
	// Earlier is the number of events of earlier seconds. No others may be sent before the trial, because they could give its item away.
	Earlier int
	// Unknown reports that none of those events has the item, so that no list can have it.
	Unknown bool
}

// Plan is what is replayed with each of the settings.
type Plan struct {
	Events []Event // by time
	Trials []Trial // by time
	Items  int     // in all events
}

// MakePlan sorts events, and draws at most so many trials from the last fifth of them. The same events give the same trials. It
// numbers the items from 1, because not every id fits into every request.
func MakePlan(events []Event, trials int) Plan {
	sortByTime(events)
	numbers := map[string]string{}
	for i, e := range events {
		if numbers[e.Item] == "" {
			numbers[e.Item] = strconv.Itoa(len(numbers) + 1)
		}
		events[i].Item = numbers[e.Item]
	}

	var all []Trial
	items, met, last := map[string]bool{}, map[[2]string]bool{}, map[string][]string{}
	for from, to := 0, 0; from < len(events); from = to {
		for to < len(events) && events[to].Time.Unix() == events[from].Time.Unix() {
			to++
		}

		for i, e := range events[from:to] {
			pair := [2]string{e.User, e.Item}
			isLate := from+i >= len(events)*4/5
			if isLate && e.Interest && !met[pair] && len(last[e.User]) > 0 {
				all = append(all, Trial{User: e.User, Item: e.Item, Last: last[e.User], Earlier: from, Unknown: !items[e.Item]})
			}
			met[pair] = true
		}

		for _, e := range events[from:to] {
			items[e.Item] = true
			if e.Interest && e.User != "" {
				others := slices.DeleteFunc(slices.Clone(last[e.User]), func(id string) bool { return id == e.Item })
				last[e.User] = append([]string{e.Item}, others[:min(len(others), likeItems-1)]...)
			}
		}
	}

	p := Plan{Events: events, Items: len(items)}
	drawn := rand.New(rand.NewPCG(1, 2)).Perm(len(all))[:min(len(all), trials)]
	for _, i := range slices.Sorted(slices.Values(drawn)) {
		p.Trials = append(p.Trials, all[i])
	}
	return p
}

// Users returns the number of users in the trials.
func (p *Plan) Users() int {
	users := map[string]bool{}
	for _, t := range p.Trials {
		users[t.User] = true
	}
	return len(users)
}
