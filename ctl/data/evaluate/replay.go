package evaluate

import (
	"context"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// writeRecords is the number of records per write. It keeps a write under the size limit even if all ids are
// long.
const writeRecords = 1000

// Lists returns the names of the evaluated lists, in the same order as Replay's results.
func Lists() []string { return []string{"personal", "popular", "trending", "similar"} }

// queries returns one query for each of Lists. They all exclude items that the user has already interacted
// with.
func (t Trial) queries() []client.RankQuery {
	all := []client.RankQuery{{}, {Order: api.OrderScore}, {Order: api.OrderTrending}, {Like: t.Last}}
	for i := range all {
		all[i].User, all[i].Limit, all[i].Fields, all[i].Complete = t.User, ListLength, []string{}, true
	}
	return all
}

// Outcome records how one list performed under one configuration.
type Outcome struct {
	Hits  []bool          // for each trial, whether the list contained its item
	Shown map[string]bool // every item that the list returned in any trial
}

// Replay runs the trials against the empty collection c, and returns an outcome for each of Lists. It calls
// progress with the number of completed steps, out of p.Steps.
func (p *Plan) Replay(ctx context.Context, c *client.Collection[struct{}], progress func(done int)) ([]Outcome, error) {
	outcomes := make([]Outcome, len(Lists()))
	for i := range outcomes {
		outcomes[i].Shown = map[string]bool{}
	}

	s := sender{collection: c, exists: map[string]bool{}}
	for n, trial := range p.Trials {
		for events := range slices.Chunk(p.Events[s.sent:trial.Earlier], writeRecords) {
			if err := s.send(ctx, events); err != nil {
				return nil, fmt.Errorf("send events: %w", err)
			}
			progress(s.sent/eventsPerStep + n)
		}

		for i, q := range trial.queries() {
			page, err := c.After(s.index).Feed(ctx, q)
			if err != nil {
				return nil, fmt.Errorf("read the %s list: %w", Lists()[i], err)
			}
			hit := false
			for _, r := range page.Results {
				outcomes[i].Shown[r.ID] = true
				hit = hit || r.ID == trial.Item
			}
			outcomes[i].Hits = append(outcomes[i].Hits, hit)
		}
		progress(s.sent/eventsPerStep + n + 1)
	}
	return outcomes, nil
}

// eventsPerStep is about how many events take as long as a trial.
const eventsPerStep = 500

// Steps returns the total number of progress steps in Replay. REQUIRES: p has trials.
func (p *Plan) Steps() int { return p.Trials[len(p.Trials)-1].Earlier/eventsPerStep + len(p.Trials) }

// sender writes events, creating each item when it first appears.
type sender struct {
	collection *client.Collection[struct{}]
	exists     map[string]bool
	sent       int
	index      uint64 // log index of the last write
}

func (s *sender) send(ctx context.Context, events []Event) error {
	var items []client.Item[struct{}]
	signals := make([]client.Signal, len(events))
	for i, e := range events {
		signals[i] = e.Signal
		if !s.exists[e.Item] {
			s.exists[e.Item] = true
			items = append(items, client.Item[struct{}]{ID: e.Item})
		}
	}

	if len(items) > 0 {
		if _, err := s.collection.PutItems(ctx, items); err != nil {
			return err
		}
	}
	written, err := s.collection.AddSignals(ctx, signals)
	s.sent += len(events)
	s.index = written.Index
	return err
}
