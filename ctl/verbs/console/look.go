package console

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// looker produces top's samples. Each contains the cluster status and the events received since the previous
// sample.
type looker struct {
	client *client.Client

	// ctx bounds the lifetime of the event streams. If it is nil, neither events nor vitals are read.
	ctx       context.Context
	following sync.WaitGroup

	mu struct {
		sync.Mutex
		followed []string // names of members
		events   []api.Event

		vitalsAt    time.Time // start of the last successful vitals request, or zero
		vitalsRetry time.Time // earliest time for the next vitals request
	}
}

const (
	// mostFollowed limits the number of event streams. Voters come first in the roster, and their events also
	// cover the other members.
	mostFollowed = 16

	// recentEvents is the number of past events to fetch from each member at startup.
	recentEvents = 40

	// extrasGrace is how long to wait for the vitals and checks after the status has arrived.
	extrasGrace = time.Second

	// checksRoundTrips is how many round trips the checks of a member take, most of them for the leader's new connections to the voters.
	checksRoundTrips = 8

	// vitalsOverlap is how many seconds are requested again, because a member may not have reported them in time.
	vitalsOverlap = 3

	// vitalsPause is the pause after a member has refused the request for vitals.
	vitalsPause = 10 * time.Second
)

// Look takes one sample. It requests the vitals and checks concurrently with the status, and tolerates their
// failure.
func (l *looker) Look(ctx context.Context) (viewmodel.Sample, error) {
	var sample viewmodel.Sample
	var extras sync.WaitGroup
	extraCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	if l.ctx != nil {
		extras.Go(func() { sample.Vitals = l.vitals(extraCtx) })
	}
	if member := tui.OpenedMember(ctx); member != "" {
		extras.Go(func() { sample.Why, sample.WhyError = l.why(extraCtx, member) })
	}
	status, source, err := l.client.Status(ctx)
	if err != nil {
		cancel()
	}
	defer time.AfterFunc(graceAfter(status), cancel).Stop()
	sample.At, sample.Err = time.Now(), err
	extras.Wait()
	if err == nil {
		sample.Status, sample.Endpoint = &status, source.Endpoint
		l.follow(status.Regions)
	} else {
		sample.Failures = failures(err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	sample.Events, l.mu.events = l.mu.events, nil
	return sample, nil
}

// graceAfter returns how long to wait for the vitals and checks after receiving s. The checks take longer
// than extrasGrace if the members are far apart.
func graceAfter(s api.Status) time.Duration {
	grace := extrasGrace
	for _, r := range s.Regions {
		for _, link := range r.Links {
			if link.Up && link.RTTMS != nil {
				grace = max(grace, checksRoundTrips*time.Duration(*link.RTTMS)*time.Millisecond)
			}
		}
	}
	return min(grace, client.ReadTimeout)
}

// vitals returns the per-second metrics since the last successful request, up to the members' full history.
// It returns nil on error.
func (l *looker) vitals(ctx context.Context) *api.VitalsSeries {
	l.mu.Lock()
	since, notBefore := time.Since(l.mu.vitalsAt), l.mu.vitalsRetry
	l.mu.Unlock()
	asked := time.Now()
	if asked.Before(notBefore) {
		return nil
	}
	series, _, err := l.client.Vitals(ctx, int(min(since/time.Second+vitalsOverlap, api.VitalsSeconds)))
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		if _, refused := errors.AsType[*client.ProblemError](err); refused {
			l.mu.vitalsRetry = asked.Add(vitalsPause)
		}
		return nil
	}
	l.mu.vitalsAt = asked
	return fitVitals(series)
}

// fitVitals trims the history of all but the first mostFollowed members to a few seconds. The full history of
// hundreds of members would not fit on one line of a recording.
func fitVitals(series api.VitalsSeries) *api.VitalsSeries {
	for i := mostFollowed; i < len(series.Members); i++ {
		m := &series.Members[i]
		m.Series = slices.Clone(m.Series[max(0, len(m.Series)-2*vitalsOverlap):])
	}
	return &series
}

// why returns the checks of a member, or the reason why they are missing.
func (l *looker) why(ctx context.Context, member string) (_ *api.Why, failure string) {
	why, _, err := l.client.Why(ctx, member)
	switch {
	case err == nil:
		return &why, ""
	case ctx.Err() != nil:
		return nil, "timed out"
	}
	return nil, err.Error()
}

// failures extracts each endpoint's failure from err.
func failures(err error) []viewmodel.Failure {
	if e, ok := errors.AsType[*client.UnreachableError](err); ok {
		var out []viewmodel.Failure
		for _, a := range e.Tried {
			out = append(out, viewmodel.Failure(a))
		}
		return out
	}
	if e, ok := errors.AsType[*client.ProblemError](err); ok {
		return []viewmodel.Failure{{Endpoint: e.Endpoint, Code: string(e.Problem.Code), Detail: e.Problem.Detail}}
	}
	return []viewmodel.Failure{{Code: "error", Detail: err.Error()}}
}

// follow begins to follow the events of members that are not followed yet.
func (l *looker) follow(members []api.Region) {
	if l.ctx == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var names []string
	for i := range members {
		if name := members[i].Name; len(l.mu.followed) < mostFollowed && !slices.Contains(l.mu.followed, name) {
			l.mu.followed, names = append(l.mu.followed, name), append(names, name)
		}
	}
	if len(names) == 0 {
		return
	}
	l.following.Go(func() {
		places, err := l.client.Places(l.ctx)
		if err != nil { // The next sample will report the error.
			l.forget(names)
			return
		}
		for _, p := range places {
			if slices.Contains(names, p.Member) {
				l.following.Go(func() { l.listen(p) })
			}
		}
	})
}

// listen collects p's events until p rejects the request or l.ctx is done. FollowEvents retries while the
// member is unreachable. Those errors are ignored, because the status already shows them.
func (l *looker) listen(p client.Place) {
	_ = l.client.FollowEvents(l.ctx, p, client.EventQuery{Limit: recentEvents}, func(e api.Event) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.mu.events = append(l.mu.events, e)
		return nil
	}, func(error) {})
}

// forget marks the named members as not followed, so that the next Look tries again.
func (l *looker) forget(names []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.followed = slices.DeleteFunc(l.mu.followed, func(name string) bool { return slices.Contains(names, name) })
}
