// Package evaluate measures recommendation quality offline, by next-item prediction. It replays a site's
// events into an empty collection in chronological order. Before a sample of them, it checks whether each
// kind of list contains the item that the user chose next.
package evaluate

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/tidaldb/tidal/ctl/client"
)

const (
	// MaxEvents is the maximum number of events in a replay. They are all held in memory.
	MaxEvents = 10_000_000
	// ListLength is the cutoff k for the hit rate: the next item must be among a list's top k.
	ListLength = 10
	// likeItems is how many of a user's most recent items seed the query for similar items.
	likeItems = 3
)

// Event is a timestamped signal.
type Event struct {
	client.Signal
	Interest bool // The signal's type indicates interest rather than a dislike.
}

// Trial is an event in which a known user shows interest in an item for the first time.
type Trial struct {
	User, Item string
	Last       []string // the user's last items, the newest first
	// Earlier is the number of events that precede the second in which the trial occurs. Only these may be
	// sent before the trial, because later ones could leak its item.
	Earlier int
	// Unknown means that no earlier event mentions the item, so no list can contain it.
	Unknown bool
}

// Plan holds the events and trials that are replayed for each configuration.
type Plan struct {
	Events []Event // in chronological order
	Trials []Trial // in chronological order
	Items  int     // number of distinct items in Events
}

// MakePlan sorts events in place and samples up to the given number of trials from the last fifth of them.
// The sample is deterministic. Item ids are replaced with numbers starting at 1, because not every id is
// valid in every request.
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
