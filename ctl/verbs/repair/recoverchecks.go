package repair

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/recovery"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// storeRecheckTimeout limits the second look at the backup stores, which only lists them.
const storeRecheckTimeout = 5 * time.Second

// checkFromHere refuses p for the reasons that its survivor cannot see. A survivor behind a partition does not reach the
// members that this machine may reach, no member reads the stores, and an emptied member no longer counts as the one that
// the plan gives up.
func checkFromHere(ctx context.Context, f *kit.Factory, c *client.Client, p api.RecoverPlan) error {
	lookup, endLookup := context.WithTimeout(ctx, client.ReadTimeout)
	views, running, _ := askMembers(lookup, c) // The survivor may be reachable only at the address in the plan.
	endLookup()

	if err := refuseDuringRestore(p, running); err != nil {
		return err
	}

	views = slices.DeleteFunc(views, func(v api.RecoverView) bool { return v.ClusterID != p.ClusterID })
	if isApplied(p, views) {
		return nil
	}

	refuse := func(code api.Code, detail string) error {
		return &cmderr.RefusedError{Code: string(code), Detail: detail, Try: []string{"tidalctl status", "tidalctl explain " + string(code)}}
	}
	if check := givenUpCheck(p, views, running); !check.OK {
		return refuse(api.CodeStillAnswers, check.Detail)
	}
	if check := leaderlessCheck(views); !check.OK {
		return refuse(api.CodeHasLeader, check.Detail)
	}
	if check := storesCheck(ctx, f, p, running); !check.OK {
		return refuse(api.CodePlanStale, check.Detail)
	}
	return nil
}

func previewRecover(f *kit.Factory) kit.Preview {
	return func(ctx context.Context, args []string) ([]api.Check, error) {
		p, err := readPlan(f.IO, args[0])
		if err != nil {
			return nil, err
		}
		c, err := f.Connect()
		if err != nil {
			return nil, err
		}
		views, running, err := askMembers(ctx, c)
		if err != nil {
			return nil, err
		}
		if err := refuseDuringRestore(p, running); err != nil {
			return nil, err
		}

		kit.WouldAsk(ctx, p.Survivor.Name)
		i := slices.IndexFunc(views, func(v api.RecoverView) bool { return v.Name == p.Survivor.Name })
		if i < 0 {
			return []api.Check{{Code: "survivor", Detail: "the survivor, " + p.Survivor.Name + ", does not respond"}}, nil
		}
		survivor := views[i]
		if isApplied(p, views[i:i+1]) && survivor.ID == p.Survivor.ID && survivor.Quarantine == nil {
			return []api.Check{kit.Effect("the plan was already applied, so nothing would change")}, nil
		}

		checks := []api.Check{givenUpCheck(p, views, running), leaderlessCheck(views), survivorCheck(p, survivor)}
		if !isApplied(p, views) {
			checks = append(checks, storesCheck(ctx, f, p, running))
		}
		return kit.WithEffect(checks, kit.AllPass(checks), "%s", strings.Join(planSummary(p), " ")), nil
	}
}

// isApplied reports whether any of the members is already in the history that p begins.
func isApplied(p api.RecoverPlan, views []api.RecoverView) bool {
	return slices.ContainsFunc(views, func(v api.RecoverView) bool { return v.History == p.History })
}

// givenUpCheck fails if a member that p gives up is running.
func givenUpCheck(p api.RecoverPlan, views []api.RecoverView, running []api.LocalStatus) api.Check {
	check := kit.Passed("given_up", "none of the members to be removed is responding")
	for _, m := range p.GivesUp {
		hasView := slices.ContainsFunc(views, func(v api.RecoverView) bool { return v.ID == m.ID })
		if hasView || recovery.IsRunning(p, m, running) {
			check.OK = false
			check.Detail = recovery.Label(p, m) + " would be removed by the plan, but is responding; stop it, or make a new plan"
		}
	}
	return check
}

// leaderlessCheck fails if any member has a leader.
func leaderlessCheck(views []api.RecoverView) api.Check {
	check := kit.Passed("leaderless", "no member has a leader")
	for _, v := range views {
		if v.Leader != nil {
			check.OK = false
			check.Detail = v.Name + " has a leader, " + *v.Leader
		}
	}
	return check
}

// survivorCheck compares p with its survivor's current view, using the same rules as the survivor.
func survivorCheck(p api.RecoverPlan, now api.RecoverView) api.Check {
	check := kit.Passed("plan", "%s still matches the plan", now.Name)
	if now.History == p.History && now.ID == p.Survivor.ID {
		return check
	}

	quarantine := "none"
	if now.Quarantine != nil {
		quarantine = now.Quarantine.Cause
	}
	for _, field := range []struct {
		what      string
		plan, now any
	}{
		{"cluster", p.ClusterID, now.ClusterID}, {"member", p.Survivor.ID, now.ID}, {"incarnation", p.Survivor.Incarnation, now.Incarnation},
		{"history", p.HistoryWas, now.History}, {"roster version", p.RosterVersion, now.Roster.Version}, {"term", p.Term, now.Term},
		{"last entry", p.Last, now.Last}, {"quarantine", cmp.Or(p.Quarantine, "none"), quarantine},
	} {
		if field.plan != field.now {
			check.OK = false
			check.Detail = fmt.Sprintf("the %s is %v in the plan, and %v now; make a new plan", field.what, field.plan, field.now)
			break
		}
	}
	return check
}

// storesCheck fails if a backup store has received writes that p does not know of, because they may include user deletions.
// It also fails if the log has started to arrive again, because an idle majority would show in no other way. A store that
// cannot be read does not hold up the recovery.
func storesCheck(ctx context.Context, f *kit.Factory, p api.RecoverPlan, running []api.LocalStatus) api.Check {
	ctx, cancel := context.WithTimeout(ctx, storeRecheckTimeout)
	defer cancel()

	// Without CanErase, the reader only finds where each store ends.
	known := api.RecoverView{ClusterID: p.ClusterID, History: p.HistoryWas, Last: p.End()}
	reader := storeReader{f: f, survivor: known, seen: p.StoreIndex}
	places := storeSearch{extra: slices.Collect(maps.Keys(p.QuietStores))}.places(f, p, running)

	check := kit.Passed("stores", "no backup store is known to have writes that the plan has not seen")
	for _, r := range reader.readAll(ctx, places) {
		quietSince, wasQuiet := p.QuietStores[r.Store]
		switch {
		case r.Ahead != nil:
			check.OK = false
			check.Detail = fmt.Sprintf("the backup store %s has writes up to index %d, which the plan has not seen; make a new plan on this machine", r.Store, r.Ahead.Index)
		case wasQuiet && r.lastWrite != nil && r.lastWrite.After(quietSince):
			check.OK = false
			check.Detail = fmt.Sprintf("the backup store %s has received the log up to %s, which the plan has not seen, so a majority may be running; "+
				"make a new plan on this machine", r.Store, timestamp(*r.lastWrite))
		}
	}
	return check
}
