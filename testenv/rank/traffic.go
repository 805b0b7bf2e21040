package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
)

const (
	// visitors is the number of users with one view each that are added to the traffic.
	visitors = 100_000
	// listed is the list length used to measure catalogue coverage.
	listed = 20
)

// event is a signal.
type event struct {
	user, item string
	at         int64 // Unix time in seconds
}

// traffic is a site's user activity in chronological order.
type traffic struct {
	name   string
	events []event
}

// readTraffic reads a file with the columns user, item, type and Unix time. Every type counts as a view.
func readTraffic(name, file string, count int) (traffic, error) {
	rows, err := readCSV(file, 4, count)
	if err != nil {
		return traffic{}, err
	}
	t := traffic{name: name}
	for i, row := range rows {
		at, err := strconv.ParseInt(row[3], 10, 64)
		if err != nil {
			return t, fmt.Errorf("%s: line %d: %w", file, i+2, err)
		}
		t.events = append(t.events, event{row[0], row[1], at})
	}
	slices.SortStableFunc(t.events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	return t, nil
}

// histories returns each user's distinct items, newest first.
func histories(events []event) map[string][]string {
	all, known := map[string][]string{}, map[[2]string]bool{}
	for _, e := range slices.Backward(events) {
		if pair := [2]string{e.user, e.item}; !known[pair] {
			known[pair], all[e.user] = true, append(all[e.user], e.item)
		}
	}
	return all
}

// trial is one request, with the items that its user interacted with afterwards.
type trial struct {
	user   string // empty for a similar-items request
	given  []string
	wanted map[string]bool
}

// cutOf returns the number of events in the training part, which ends between two moments.
func cutOf(events []event) int {
	cut, _ := slices.BinarySearchFunc(events, events[len(events)*8/10].at, func(e event, at int64) int { return cmp.Compare(e.at, at) })
	return cut
}

// split makes a chronological 80/20 train/test split, and adds visitors to the training part. Each user with
// at least five earlier items gets a feed trial, in which all their later new items are relevant. Each user
// also gets a similar-items trial for one later item, in which the next ten are relevant.
func split(events []event) (earlier []event, feeds, likes []trial) {
	cut := cutOf(events)
	earlier, rng, known := slices.Clone(events[:cut]), rand.New(rand.NewPCG(1, 2)), map[string]bool{}
	for _, e := range earlier {
		known[e.item] = true
	}
	had := histories(earlier)
	later := histories(slices.DeleteFunc(slices.Clone(events[cut:]), func(e event) bool { return !known[e.item] }))
	set := func(items []string) map[string]bool {
		all := map[string]bool{}
		for _, item := range items {
			all[item] = true
		}
		return all
	}
	for _, user := range slices.Sorted(maps.Keys(later)) {
		old := set(had[user])
		fresh := slices.DeleteFunc(later[user], func(item string) bool { return old[item] })
		if len(had[user]) >= 5 && len(fresh) > 0 {
			feeds = append(feeds, trial{user, had[user], set(fresh)})
		}
		if len(fresh) > 1 {
			at := 1 + rng.IntN(len(fresh)-1)
			likes = append(likes, trial{"", fresh[at : at+1], set(fresh[max(0, at-10):at])})
		}
	}
	for i := range visitors {
		e := events[rng.IntN(cut)]
		earlier = append(earlier, event{fmt.Sprint("visitor-", i), e.item, e.at})
	}
	slices.SortStableFunc(earlier, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	return earlier, feeds, likes
}

// outcome is a method's aggregate result over all trials.
type outcome struct {
	gain    float64 // the mean nDCG@10
	covered int     // number of distinct items recommended
}

// judge evaluates method on trials.
func judge(trials []trial, method func(trial) ([]string, error)) (o outcome, err error) {
	covered := map[string]bool{}
	for _, x := range trials {
		found, err := method(x)
		if err != nil {
			return o, err
		}
		o.gain += gain(found[:min(len(found), 10)], x.wanted) / float64(len(trials))
		for _, id := range found {
			covered[id] = true
		}
	}
	o.covered = len(covered)
	return o, nil
}

// replay loads the items and signals in events, shifted so that the last event happens now. It advances the
// log's clock as it goes, so that histories expire as they would in a live cluster. LikeMinUsers is set to 1,
// because the baselines have no such minimum.
func (t *tidal) replay(events []event) error {
	schema := entity.DefaultCollection().Schema
	schema.LikeMinUsers = 1
	items, views, known := []command.Record{command.Collection{Name: command.DefaultCollection, Schema: schema}}, []command.Record(nil), map[string]bool{}
	last := events[len(events)-1].at
	for _, e := range events {
		if !known[e.item] {
			known[e.item], items = true, append(items, command.Item{ID: e.item, Attrs: []byte("{}")})
		}
		views = append(views, command.Signal{Item: e.item, Type: "view", User: e.user, Milli: 1000, At: now - (last-e.at)*1000})
	}

	t.clock = now - (last-events[0].at)*1000
	if err := t.writeAll(items); err != nil {
		return err
	}
	for part := range slices.Chunk(views, batch) {
		t.clock = part[len(part)-1].(command.Signal).At
		if err := t.write(part...); err != nil {
			return err
		}
	}
	return nil
}

// traffic measures how well personalized feeds and similar-item lists predict the last 20% of site's events.
func (t *table) traffic(site traffic, floors trafficFloors) (err error) {
	e, err := openTidal()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.close()) }()
	earlier, feeds, likes := split(site.events)
	if err := e.replay(earlier); err != nil {
		return err
	}
	others := newBaselines(earlier)
	for _, task := range []struct {
		name   string
		floor  float64
		trials []trial
	}{{"personal feed", floors.feed, feeds}, {"`like=`", floors.like, likes}} {
		own, err := judge(task.trials, func(x trial) ([]string, error) {
			if x.user == "" {
				return e.rank(query.FeedRequest{Like: x.given, Limit: listed})
			}
			return e.rank(query.FeedRequest{User: x.user, Personal: true, Unseen: true, Limit: listed})
		})
		if err != nil {
			return err
		}
		knn, popular := best(task.trials, others.itemKNN), best(task.trials, others.popular)
		share := func(o outcome) int { return 100 * o.covered / len(others.items) }
		t.quality(fmt.Sprintf("%s, %s with 100,000 visitors, nDCG@10", task.name, site.name), task.floor, own.gain, fmt.Sprintf(
			"ItemKNN %.3f, recent popularity %.3f; items covered: %d %%, and %d %% and %d %%", knn.gain, popular.gain, share(own), share(knn), share(popular)))
	}
	return t.repeats(e, site, others, floors)
}

// trafficFloors are the floors for one site's feeds.
type trafficFloors struct {
	feed, like      float64
	withSeen, again float64
	thinned         float64
}
