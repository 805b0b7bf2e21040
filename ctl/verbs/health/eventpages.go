package health

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

const (
	// leadTime is how far before --since events are read, because later events may be duplicates of them.
	leadTime = 15 * time.Minute

	// mostPages bounds the requests to one member. It is more than a full history needs.
	mostPages = 16
)

// page is one member's events.
type page struct {
	member string
	events []api.Event
	last   string // the id after which to continue; empty if there was no response, or no events
	err    error

	// from is the time before which the member's events are unknown, or zero if none that matter are missing.
	from time.Time
	// gaps marks the unreadable parts of the member's history.
	gaps []api.Event
	// unstored is set if the member runs a version that neither stores events nor measures outages.
	unstored bool
}

// read asks all members at once.
func (o *eventsOptions) read(ctx context.Context, c *client.Client, places []client.Place) []page {
	pages := make([]page, len(places))
	var asked sync.WaitGroup
	for i, place := range places {
		asked.Go(func() { pages[i] = o.readMember(ctx, c, place) })
	}
	asked.Wait()
	return pages
}

func (o *eventsOptions) readMember(ctx context.Context, c *client.Client, place client.Place) page {
	// Start with the recent events. They show where --follow continues, and on a slow link this small request may be
	// the only one that succeeds.
	p := page{member: place.Member, last: o.After[place.Member]}
	p.events, p.err = c.Events(ctx, place, client.EventQuery{After: p.last, Limit: max(o.Limit, 1)})
	if len(p.events) == 0 {
		return p
	}
	p.last = p.events[len(p.events)-1].ID

	hasEnough := !o.tellsStory() && !o.Period.isSet() && len(p.events) >= o.Limit
	if o.After[place.Member] != "" || hasEnough {
		return p
	}

	events, complete, err := o.readHistory(ctx, c, place)
	if problem, ok := errors.AsType[*client.ProblemError](err); ok && problem.Problem.Status == http.StatusBadRequest {
		p.unstored = true
		events, err = c.Events(ctx, place, client.EventQuery{Limit: api.MaxEventsLimit})
	}
	if err != nil && len(events) == 0 {
		events = p.events
	}

	p.take(events, complete)
	return p
}

// readHistory pages backwards through a member's history. complete is false if older events were left unread.
func (o *eventsOptions) readHistory(ctx context.Context, c *client.Client, place client.Place) (all []api.Event, complete bool, _ error) {
	var since, until time.Time
	if !o.Period.since.IsZero() {
		since = o.Period.since.Add(-leadTime)
	}

	// An outage is recorded when it ends, so the events after --until matter too.
	for range mostPages {
		events, err := c.StoredEvents(ctx, place, since, until, api.MaxEventsLimit)
		if err != nil {
			return all, false, err
		}

		// Both pages contain the events at their boundary.
		all = slices.DeleteFunc(all, func(e api.Event) bool { return e.At.Equal(until) })
		all = append(events, all...)
		if len(events) < api.MaxEventsLimit {
			return all, true, nil
		}

		if since.IsZero() && o.Period.contains(events[len(events)-1].At) {
			break
		}
		until = events[0].At
	}
	return all, false, nil
}

// take replaces p's events, and sets aside the markers for missing history.
func (p *page) take(events []api.Event, complete bool) {
	if len(events) > 0 && (!complete || events[0].Kind == api.EventHistoryMissing) {
		p.from = events[0].At
	}

	p.events = nil
	for _, e := range events {
		if e.Kind != api.EventHistoryMissing {
			p.events = append(p.events, e)
			p.last = laterID(p.last, e.ID)
		} else if isUnreadable(e) {
			p.gaps = append(p.gaps, e)
		}
	}
}

// beginsWithRestart reports whether the member had already been running before its history begins.
func (p page) beginsWithRestart() bool {
	if len(p.events) == 0 || p.unstored {
		return false
	}
	boot, number, _ := strings.Cut(p.events[0].ID, "-")
	return boot != "1" && number == "1"
}

// isFounder reports whether the member's events include the creation of the cluster.
func (p page) isFounder() bool {
	return slices.ContainsFunc(p.events, func(e api.Event) bool { return e.Kind == string(journal.KindInitialized) })
}

func isUnreadable(gap api.Event) bool {
	missing, _ := journal.Decode(gap).(journal.HistoryMissing)
	return missing.Reason != api.HistoryEarlier
}

// laterID returns id if it follows last within the same boot, and otherwise last.
func laterID(last, id string) string {
	boot, _, _ := strings.Cut(last, "-")
	isGreater := cmp.Or(cmp.Compare(len(id), len(last)), cmp.Compare(id, last)) > 0
	if strings.HasPrefix(id, boot+"-") && isGreater {
		return id
	}
	return last
}
