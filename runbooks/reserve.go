package runbooks

import (
	"context"
	"errors"
	"maps"
	"regexp"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/harm"
)

// A drill shares its cluster with other operators. This file drains the members that its faults affect, and keeps those
// faults clear of the members that others have drained.

// reservations are the drains that a drill holds.
type reservations struct {
	held map[string]reservation // by member

	mu sync.Mutex
	// blindSince is the status before the first script that names no member. It is nil if there was none.
	blindSince *api.Status
}

type reservation struct {
	release func()
	// untilUndo is set if the fault lasts until its undo command, even if the status does not show it.
	untilUndo bool
}

// reach is what a step's command may do to the members.
type reach struct {
	members []string
	// isBlind is set for a script that names no member, and so may stop any.
	isBlind bool
	// isChecked is set if the command obeys drains by itself, including the drill's.
	isChecked bool
}

// reachOf returns the reach of a command with the given effects. A script is assumed to stop the members that it names.
func reachOf(command string, effects []harm.Effect, members []api.Region) (r reach) {
	for _, e := range effects {
		switch {
		case e.Checked:
			r.isChecked = true
		case e.Unknown && !e.Builtin:
			named := namedIn(command, members)
			r.members = append(r.members, named...)
			r.isBlind = len(named) == 0
		default:
			r.members = append(r.members, e.Fault.Victims(len(members))...)
		}
	}

	slices.Sort(r.members)
	r.members = slices.Compact(r.members)
	return r
}

var anyURL = regexp.MustCompile(`\w+://\S+`)

// namedIn returns the members whose name or host occurs in command. It ignores URLs, which only send requests to a
// member, and hosts that several members share.
func namedIn(command string, members []api.Region) (named []string) {
	owners := map[string][]string{}
	for _, m := range members {
		owners[m.Name] = append(owners[m.Name], m.Name)
		if host := hostOf(m); host != "" && host != m.Name {
			owners[host] = append(owners[host], m.Name)
		}
	}

	// The longest words go first, so that db-1 is not found in db-1-east.
	rest := anyURL.ReplaceAllString(command, " ")
	longestFirst := func(a, b string) int { return len(b) - len(a) }
	for _, word := range slices.SortedFunc(maps.Keys(owners), longestFirst) {
		whole := regexp.MustCompile(`(^|[^[:alnum:]])` + regexp.QuoteMeta(word) + `($|[^[:alnum:]])`)
		if whole.MatchString(rest) && len(owners[word]) == 1 {
			named = append(named, owners[word][0])
		}
		rest = whole.ReplaceAllString(rest, " ")
	}
	return named
}

// DrainInTheWay explains why a drain in s would keep one of the steps from running, or returns "". It ignores the drains of
// other drills and restarts, for which a drill waits. effects is as in Run.Effects.
func DrainInTheWay(s api.Status, steps []Step, effects func(line string) []harm.Effect) string {
	s.Drains = slices.DeleteFunc(slices.Clone(s.Drains), func(d api.Drain) bool { return d.Holder != "" })
	for _, step := range steps {
		affects := reachOf(step.Command, effects(step.Command), s.Regions)
		if step.kind() != KindFault || len(affects.members) == 0 && !affects.isBlind {
			continue
		}
		if why := harm.DrainInTheWay(s, affects.members); why != "" {
			return why
		}
	}
	return ""
}

// awaitOtherRuns waits for a while until no other drill or restart holds a drain. One that was killed then delays this
// drill, and does not fail it.
func (r *Run) awaitOtherRuns(ctx context.Context) {
	if r.Reserve == nil {
		return
	}

	r.awaitNone(ctx, Step{Name: "other drills and restarts have ended", Within: steadyWithin}, func(now api.Status) (found []string) {
		for _, d := range now.Drains {
			if d.Holder != "" {
				found = append(found, d.Text())
			}
		}
		return found
	})
}

// reserve drains the members that s affects. It returns an error if s must not run.
func (r *Run) reserve(ctx context.Context, s Step) error {
	stepsRun := r.began && r.faultsEnded.IsZero()
	if r.Reserve == nil || r.Effects == nil || !stepsRun || s.kind() != KindFault {
		return nil
	}

	affects := reachOf(s.Command, r.Effects(s.Command, r.members), r.exposure.cluster.Regions)
	if s.Stops != "" { // Run.Drain has drained the member.
		affects = reach{isChecked: true}
	}
	missing := slices.DeleteFunc(slices.Clone(affects.members), r.reserved.holds)

	// A later script may be the repair of an earlier fault, which nothing must prevent.
	turnsBlind := affects.isBlind && len(r.reserved.held) == 0 && r.reserved.blind() == nil
	if len(missing) == 0 && !turnsBlind && !affects.isChecked {
		return nil
	}

	// After the first fault, the cluster may be unable to respond or to record a drain.
	isDisturbed := len(r.reserved.held) > 0 || r.reserved.blind() != nil
	now, err := r.lookNow(ctx, isDisturbed)
	switch {
	case err != nil && isDisturbed:
		return nil
	case err != nil:
		return err
	}

	r.reserved.releaseRecovered(now, affects)
	if len(missing) == 0 && !turnsBlind {
		return nil
	}
	if err := r.checkDrains(now, missing); err != nil {
		return err
	}
	if turnsBlind {
		r.reserved.turnBlind(now)
	}
	if hasQuorum := now.Leader != nil && now.Quorum.Up >= now.Quorum.Needed; !hasQuorum || len(missing) == 0 {
		return nil
	}

	if err := r.take(ctx, missing, s.Undo != "", isDisturbed); err != nil {
		return err
	}

	// The leader checks later drains against the drill's. This finds one that came in between.
	now, err = r.lookNow(ctx, isDisturbed)
	if err != nil {
		return nil
	}
	return r.checkDrains(now, nil)
}

// take drains members. If isOptional is set, it gives up on each quickly and without an error.
func (r *Run) take(ctx context.Context, members []string, untilUndo, isOptional bool) error {
	if isOptional {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, lookWithin)
		defer cancel()
	}
	if r.reserved.held == nil {
		r.reserved.held = map[string]reservation{}
	}

	for _, member := range members {
		release, err := r.Reserve(ctx, member)
		switch {
		case err == nil:
			r.reserved.held[member] = reservation{release: release, untilUndo: untilUndo}
		case !isOptional:
			return err
		}
	}
	return nil
}

// checkDrains returns an error if other operators' drains forbid faults on more members, in addition to those that the drill holds.
func (r *Run) checkDrains(now api.Status, more []string) error {
	now.Drains = slices.DeleteFunc(slices.Clone(now.Drains), func(d api.Drain) bool { return d.Holder == r.Owner.Tag })
	if why := harm.DrainInTheWay(now, slices.AppendSeq(slices.Clone(more), maps.Keys(r.reserved.held))); why != "" {
		return errors.New(why)
	}
	return nil
}

// newDrainInTheWay describes a drain in now that has appeared while a script may stop any member, or returns "". Such a
// script holds no drain that could have refused it. The operator's own drains are ignored, because the script may have made them.
func (r *Run) newDrainInTheWay(now api.Status) string {
	before := r.reserved.blind()
	if before == nil {
		return ""
	}

	s := *before
	s.Drains = slices.DeleteFunc(slices.Clone(now.Drains), func(d api.Drain) bool { return d.By == r.Operator })
	return harm.DrainInTheWay(s, nil)
}

// lookNow reads the status once. It gives up sooner if isDisturbed is set, because the wait prolongs the faults.
func (r *Run) lookNow(ctx context.Context, isDisturbed bool) (api.Status, error) {
	within := requestWithin
	if isDisturbed {
		within = lookWithin
	}

	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	return r.Status(ctx)
}

func (v *reservations) holds(member string) bool {
	_, found := v.held[member]
	return found
}

func (v *reservations) blind() *api.Status {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.blindSince
}

func (v *reservations) turnBlind(now api.Status) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.blindSince = &now
}

// releaseRecovered ends the drains of the members that work again, so that they do not block a step with the given reach.
func (v *reservations) releaseRecovered(now api.Status, next reach) {
	for _, m := range now.Regions {
		held, found := v.held[m.Name]
		works := m.Reachable && len(m.Faults) == 0
		isStillNeeded := held.untilUndo && !next.isChecked || slices.Contains(next.members, m.Name)
		if found && works && !isStillNeeded {
			held.release()
			delete(v.held, m.Name)
		}
	}
}

func (v *reservations) releaseAll() {
	for _, held := range v.held {
		held.release()
	}
	clear(v.held)
}
