package verbs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/forward"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/tui/words"
)

// onLeader makes the preview of a change that needs a leader.
func onLeader(f *ctl.Factory, look func(ctx context.Context, c *client.Client, s api.Status, args []string) (api.Check, error)) preview {
	return func(ctx context.Context, args []string) ([]api.Check, error) {
		c, err := f.Client(f.Timeout(0))
		if err != nil {
			return nil, err
		}
		s, leader, err := leading(ctx, c)
		if err != nil {
			return nil, err
		}
		if err := mayOperate(ctx, c, *s.Leader); err != nil {
			return nil, err
		}
		does, err := look(ctx, c, s, args)
		return []api.Check{leader, does}, err
	}
}

// mayOperate returns an error if the key lacks the role operate. A preview only reads, so it asks for the cheapest dry run that
// needs this role: that of making the leader the leader.
func mayOperate(ctx context.Context, c *client.Client, leader string) error {
	_, _, err := c.Promote(ctx, api.PromoteRequest{Region: leader, DryRun: true})
	if refused, ok := errors.AsType[*client.ProblemError](err); ok && refused.Problem.Code == api.CodeNotAllowed {
		refused.Problem.Detail = "the command needs a key with the role operate"
		return err
	}
	return nil
}

// previewFeed makes the preview of a command that changes the feed in its first argument. req has the new settings. does
// describes the change of a feed that exists. If none exists, the command creates it if creates is set, and otherwise fails.
func previewFeed(f *ctl.Factory, req *api.FeedRequest, creates bool, does func(api.Feed) string) preview {
	return onLeader(f, func(ctx context.Context, c *client.Client, _ api.Status, args []string) (api.Check, error) {
		name := args[0]
		if err := checkFeedName(name); err != nil {
			return api.Check{}, err
		}
		if name == api.DefaultFeed {
			return api.Check{}, badArgument("the feed default always exists, and cannot be changed", "tidalctl feeds create --help")
		}
		if n := len(req.Consumers); n > api.MaxConsumers {
			return api.Check{}, badArgument(fmt.Sprintf("--consumer has %d names, limit %d", n, api.MaxConsumers))
		}
		now, _, err := c.Feed(ctx, name)
		refused, _ := errors.AsType[*client.ProblemError](err)
		isNew := creates && refused != nil && refused.Problem.Code == api.CodeNotFound
		if err != nil && !isNew {
			return api.Check{}, err
		}
		if err := c.CheckFeed(ctx, *req); err != nil {
			return api.Check{}, err
		}
		warnOfCollections(ctx, f, c, req.Collections)
		if isNew {
			return effect("the feed %s would be created, with its checkpoint at %s", name, cmp.Or(req.After, "the end of the log")), nil
		}
		skipped, err := skippedBy(ctx, c, now, req.After)
		if err != nil {
			return api.Check{}, err
		}
		if skipped != "" {
			return effect("%s, which skips %s", does(now), skipped), nil
		}
		return effect("%s", does(now)), nil
	})
}

// checkpointOf returns the position of a feed's checkpoint, for a sentence.
func checkpointOf(feed api.Feed) string {
	if feed.Checkpoint == nil {
		return "none"
	}
	return feed.Checkpoint.After
}

// previewForward contacts no target, because a webhook cannot tell a trial from a delivery.
func previewForward(f *ctl.Factory, target func(args []string) (forward.Target, error)) preview {
	return func(ctx context.Context, args []string) ([]api.Check, error) {
		if _, err := target(args); err != nil {
			return nil, badArgument(err.Error(), "tidalctl feeds forward --help")
		}
		c, err := f.Client(f.Timeout(0))
		if err != nil {
			return nil, err
		}
		feed, source, err := c.Feed(ctx, args[0])
		switch {
		case err != nil:
			return nil, err
		case feed.Checkpoint == nil:
			return nil, badArgument("the feed "+feed.Name+" has no checkpoint; create a feed of your own", "tidalctl feeds create --help")
		case feed.State == api.FeedExpired:
			return nil, refusal(source, api.NewProblem(api.CodeCompacted, feed.HeldBy))
		}
		return []api.Check{
			passed("feed", "the feed %s is %s, and its checkpoint is %s", feed.Name, feed.State, checkpointOf(feed)),
			effect("its changes would be sent to the target, and its checkpoint would move; the target was not contacted"),
		}, nil
	}
}

func previewForget(f *ctl.Factory) preview {
	return onLeader(f, func(ctx context.Context, c *client.Client, _ api.Status, args []string) (api.Check, error) {
		wouldAsk(ctx, args[0])
		h, _, err := c.ClusterHistory(ctx, args[0], "", 1)
		return effect("the hub would no longer show %s, and no longer report its silence", h.Cluster), err
	})
}

func previewVerify(f *ctl.Factory, trust *string) preview {
	return onLeader(f, func(ctx context.Context, _ *client.Client, s api.Status, _ []string) (api.Check, error) {
		wouldAsk(ctx, *trust)
		names := namesOf(s.Regions, func(r api.Region) string { return r.Name })
		if *trust != "" && !slices.Contains(names, *trust) {
			return api.Check{}, noSuchMember(*trust, names)
		}
		return effect("%s would compare their states; one that differs from %s would be quarantined and get new data", count(len(names), "member"), cmp.Or(*trust, "the majority")), nil
	})
}

func (o *benchOptions) preview(ctx context.Context, f *ctl.Factory) ([]api.Check, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	c, err := f.Client(f.Timeout(0))
	if err != nil {
		return nil, err
	}
	l := o.Load
	collection := cmp.Or(l.Collection, "default")
	if _, _, err := c.Search(ctx, url.Values{"collection": {collection}, "limit": {"1"}}); err != nil {
		return nil, err
	}
	return []api.Check{
		passed("collection", "the collection %s exists", collection),
		effect("%s would send requests of the kind %s for %s; the items that they write, bench-0 and up, would remain", count(l.Clients, "client"), l.Op, l.For),
	}, nil
}

// previewSave has no snapshot made, which would read all data of a member.
func (o *backupOptions) previewSave(ctx context.Context, args []string) ([]api.Check, error) {
	o.Store = args[0]
	store, err := o.Keys.openTarget(o.f, o.Store)
	if err != nil {
		return nil, err
	}
	has, err := store.List(ctx, "")
	if err != nil {
		return nil, err
	}
	c, err := o.f.Client(o.f.Timeout(0))
	if err != nil {
		return nil, err
	}
	s, leader, err := leading(ctx, c)
	if err != nil {
		return nil, err
	}
	if err := c.MaySnapshot(ctx); err != nil {
		return nil, err
	}
	if err := o.sameCluster(ctx, store, s.ClusterID); err != nil {
		return nil, err
	}
	checks := []api.Check{leader, passed("store", "%s can be read, and has %s", o.Store, count(len(has), "file"))}
	for _, shard := range s.Shards {
		if !slices.ContainsFunc(shard.Copies, func(c api.ShardCopy) bool { return c.State == api.CopyReady }) {
			checks = append(checks, api.Check{Code: "shards", OK: o.Partial, Detail: fmt.Sprintf("no copy of shard %d is ready; --partial saves the rest", shard.Shard)})
		}
	}
	return withEffect(checks, allPass(checks), "a backup would be saved in %s; only files that it lacks would be copied", o.Store), nil
}

func (o *backupOptions) previewCopy(ctx context.Context, args []string) ([]api.Check, error) {
	place, t, err := splitTarget(args[0])
	if err != nil {
		return nil, err
	}
	from, err := o.Keys.openSource(o.f, place)
	if err != nil {
		return nil, err
	}
	if _, err := o.Keys.openCopy(ctx, o.f, from, args[1]); err != nil {
		return nil, err
	}
	p, err := planRestore(ctx, from, place, t)
	if err != nil {
		return nil, err
	}
	what := p.Backup.Short()
	if t.NeedsLog() {
		what += " with " + count(len(p.Segments), "log segment")
	}
	return []api.Check{effect("the backup %s, of %s, would be copied to %s", what, words.Bytes(p.Backup.Bytes+p.LogBytes()), args[1])}, nil
}

func previewRecover(f *ctl.Factory) preview {
	return func(ctx context.Context, args []string) ([]api.Check, error) {
		p, err := readPlan(args[0])
		if err != nil {
			return nil, err
		}
		c, err := f.Client(f.Timeout(0))
		if err != nil {
			return nil, err
		}
		views, err := c.RecoverViews(ctx)
		if err != nil {
			return nil, err
		}
		wouldAsk(ctx, p.Survivor.Name)
		return planChecks(p, views), nil
	}
}

// planChecks compares a plan with what the members report now, by the rules that its survivor applies.
func planChecks(p api.RecoverPlan, views []api.RecoverView) []api.Check {
	i := slices.IndexFunc(views, func(v api.RecoverView) bool { return v.Name == p.Survivor.Name })
	if i < 0 {
		return []api.Check{{Code: "survivor", Detail: "the survivor, " + p.Survivor.Name + ", does not respond"}}
	}
	now, quarantine := views[i], ""
	if now.Quarantine != nil {
		quarantine = now.Quarantine.Cause
	}
	applied := now.History == p.History && now.ID == p.Survivor.ID
	if applied && quarantine == "" {
		return []api.Check{effect("the plan was applied before, so nothing would change")}
	}
	lost, leaderless, fresh := passed("given_up", "no member that is given up responds"), passed("leaderless", "no member has a leader"), passed("plan", "%s is as the plan describes it", now.Name)
	for _, v := range views {
		if slices.ContainsFunc(p.GivesUp, func(m api.RecoverMember) bool { return m.ID == v.ID }) {
			lost.OK, lost.Detail = false, v.Name+" is given up by the plan, but responds"
		}
		if v.Leader != nil {
			leaderless.OK, leaderless.Detail = false, v.Name+" has a leader, "+*v.Leader
		}
	}
	for _, field := range []struct {
		what      string
		plan, now any
	}{
		{"cluster", p.ClusterID, now.ClusterID}, {"member", p.Survivor.ID, now.ID}, {"incarnation", p.Survivor.Incarnation, now.Incarnation},
		{"history", p.HistoryWas, now.History}, {"roster version", p.RosterVersion, now.Roster.Version}, {"term", p.Term, now.Term},
		{"last entry", p.Last, now.Last}, {"quarantine", cmp.Or(p.Quarantine, "none"), cmp.Or(quarantine, "none")},
	} {
		if fresh.OK && !applied && field.plan != field.now {
			fresh.OK, fresh.Detail = false, fmt.Sprintf("the %s is %v in the plan, and %v now; make a new plan", field.what, field.plan, field.now)
		}
	}
	checks := []api.Check{lost, leaderless, fresh}
	return withEffect(checks, allPass(checks), "%s", strings.Join(planSummary(p), " "))
}

// preview plans the drills, and has the members check those of their steps that are commands of tidalctl.
func (o *drillOptions) preview(ctx context.Context) ([]api.Check, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	names := strings.Join(namesOf(o.Drills, func(d runbooks.Runbook) string { return d.Name }), ", ")
	if restores := o.Drills[0].Name == runbooks.Restore().Name; restores || o.Local {
		does := effect("a cluster would be started on this machine for %s, and removed afterwards", names)
		if restores {
			_, l, err := o.findBackup(ctx)
			if err != nil {
				return nil, err
			}
			data := l.Backup.Short()
			if target := pinned(l); target.NeedsLog() {
				data += " and the log up to " + target.String()
			}
			does = effect("a member would be started on this machine with the backup %s, and removed afterwards", data)
		}
		exe, err := findTidald()
		return []api.Check{passed("tidald", "the program is %s", exe), does}, err
	}
	endpoints, _, err := o.f.Target()
	if err != nil {
		return nil, err
	}
	c, err := o.f.Client(0)
	if err != nil {
		return nil, err
	}
	s, _, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	checks := []api.Check{healthCheck(s)}
	if !allPass(checks) {
		return checks, nil
	}
	for _, d := range o.Drills {
		steps, err := d.Plan(s, runbooks.Args{Restart: fillIn(o.Restart)})
		if err != nil {
			checks = append(checks, api.Check{Code: d.Name, Detail: err.Error()})
			continue
		}
		for i, step := range steps {
			check := passed(d.Name, "%s", step.Name)
			// Later steps depend on what the first has done. An operator's own command is quoted, so it has no such prefix.
			if line, own := strings.CutPrefix(step.Command, "tidalctl "); own && i == 0 && d.Name != runbooks.RollingRestart().Name {
				if err := (shell{o.f, endpoints}).own(ctx, append(strings.Fields(line), "--dry-run")); err != nil {
					check.OK, check.Detail = false, step.Name+": "+err.Error()
				}
			}
			checks = append(checks, check)
		}
	}
	return withEffect(checks, allPass(checks), "%s would run while clients write to the collection drills", names), nil
}

// healthCheck is what a runbook waits for before its first step.
func healthCheck(s api.Status) api.Check {
	return api.Check{Code: "healthy", OK: s.Health.Level == api.HealthOK, Detail: strings.ReplaceAll(standing(s), "  ", ", ")}
}
