package restoration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// Files gives a restore access to the cluster directory.
type Files interface {
	// Refresh brings the directory up to date with the hosts, and adapts it to the plan in memory.
	Refresh(ctx context.Context) error
	// Publish stores the adapted directory.
	Publish() error
	// Bundle returns m's encoded bundle.
	Bundle(m bundle.Member) ([]byte, error)
	// Pin sets cluster_id in the directory and on the hosts.
	Pin(ctx context.Context, clusterID string) error
}

// NotReadyError reports that the restored members were not ready within Options.Timeout.
type NotReadyError struct{ Detail string }

func (e *NotReadyError) Error() string { return e.Detail }

// Run carries out the steps that remain. After an error, a new run continues from the hosts' records.
func (r *Restore) Run(ctx context.Context, files Files) error {
	if r.HasEnded {
		r.completeEnded(ctx, files)
		return cmp.Or(context.Cause(ctx), r.Repetition())
	}

	err := r.runSteps(ctx, files)
	if r.Stopped && failuresIn(err) != nil {
		return cmp.Or(r.checkOvertaken(ctx), err)
	}
	return err
}

// checkOvertaken inspects the hosts again, and returns a *RefusedError if another operator's restore has superseded
// this one. A rerun would then not continue anything, but replace the cluster that the other restore creates.
func (r *Restore) checkOvertaken(ctx context.Context) error {
	current, unread := r.inspectAgain(ctx)
	other := current.latest()
	if other.ID == r.Plan.ID || other.Serial < r.Plan.Serial {
		return nil
	}

	// A failed Stop may still have taken effect, unless every host turns out to have the other plan.
	lacksOtherPlan := func(report Report) bool { return report.PhaseIn(other) == Untouched }
	lostEveryHost := unread == nil && current.find(lacksOtherPlan) == ""
	if lostEveryHost && !r.Continues && !r.hasEmptiedAny {
		r.Stopped = false
	}

	return overtakenBy(other)
}

// checkUnchanged returns a *RefusedError if another restore has begun or made progress since the plan was shown. The
// operator has then confirmed the loss of a different cluster than the one that would be stopped.
func (r *Restore) checkUnchanged(ctx context.Context) error {
	if r.Continues {
		return nil
	}

	current, err := r.inspectAgain(ctx)
	if err != nil {
		return refusal(CodeHostNotReady, err)
	}
	return r.reports.checkUnchanged(current)
}

// inspectAgain returns the current reports of the hosts that respond. It does not change the reports that r acts on.
func (r *Restore) inspectAgain(ctx context.Context) (reports, error) {
	responses, err := r.onEach(ctx, r.Members, Inspect, nil)
	current := reports{}
	for name, response := range responses {
		current[name] = response.Report
	}
	return current, err
}

func (r *Restore) runSteps(ctx context.Context, files Files) error {
	if err := r.copyBackup(ctx); err != nil {
		return refusal(CodeNoBackup, err)
	}
	if len(r.Unstarted()) > 0 {
		isCopyAtRisk := r.reports.mayStillTidy(r.Plan)
		if err := r.makeWay(ctx, files); err != nil {
			return err
		}

		// Tidying up removes all copies. The hosts now have this plan, so the earlier restore can no longer do that.
		if isCopyAtRisk {
			if err := r.copyBackup(ctx); err != nil {
				return refusal(CodeNoBackup, err)
			}
		}
	}
	if err := r.start(ctx, files); err != nil {
		return err
	}
	if err := r.await(ctx); err != nil {
		return err
	}
	return r.finish(ctx, files)
}

// makeWay stops the old cluster, and leaves the directory ready for the new one.
func (r *Restore) makeWay(ctx context.Context, files Files) error {
	// The copy may have taken an hour, during which a colleague may have revoked a key.
	if err := files.Refresh(ctx); err != nil {
		return err
	}
	if err := r.Check(ctx, files); err != nil {
		return err
	}
	if err := r.checkUnchanged(ctx); err != nil {
		return err
	}

	members := r.before(Emptied)
	if len(members) > 0 {
		r.Note("stopping " + namesOf(members) + ", and moving the data aside")
	}
	r.Stopped = true
	responses, err := r.onEach(ctx, members, Stop, nil)
	r.hasEmptiedAny = len(responses) > 0
	if err != nil {
		return err
	}
	for name, response := range responses {
		report := r.reports[name]
		report.Record = response.Record
		report.HasData = false
		r.reports[name] = report
	}

	// The hosts now have the plan, so the directory is no longer the only record of a cluster_id.
	return files.Publish()
}

func (r *Restore) start(ctx context.Context, files Files) error {
	bundles, err := bundlesOf(files, r.Unstarted())
	if err != nil {
		return err
	}
	if len(bundles) > 0 {
		r.Note("starting " + namesOf(r.Unstarted()))
	}

	unformed := !r.reports.hasFormed(r.Plan)
	_, err = r.onEach(ctx, r.before(Restored), Start, func(request *Request) {
		request.Bundle = bundles[request.Member]
		request.Unformed = unformed
	})
	return err
}

// await waits until all members are ready, and sets r.ClusterID. Each round blocks on the hosts, so the loop
// needs no pause.
func (r *Restore) await(ctx context.Context) error {
	r.Note("waiting for the members to restore the data")
	began := time.Now()
	for {
		responses, err := r.onEach(ctx, r.Members, Await, nil)
		if err != nil {
			return err
		}

		unready := HostsError{}
		wasCalled := false
		for name, response := range responses {
			if !response.Status.Ready {
				unready[name] = errors.New(response.Status.Detail)
			}
			wasCalled = wasCalled || response.Status.Awaited != ""
		}
		if len(unready) == 0 {
			r.ClusterID, err = r.restoredCluster(responses)
			return err
		}
		if wasCalled {
			if err := r.checkCaller(ctx); err != nil {
				return err
			}
		}

		waited := time.Since(began)
		if r.Timeout > 0 && waited >= r.Timeout {
			return &NotReadyError{Detail: unready.Error()}
		}
		r.Note(fmt.Sprintf("still waiting after %s: %v", waited.Round(time.Second), unready))
	}
}

// checkCaller returns an error if the cluster that has called an empty member is not the new one. It inspects the
// hosts again, because the new cluster may have formed just after they last responded.
func (r *Restore) checkCaller(ctx context.Context) error {
	responses, err := r.onEach(ctx, r.Members, Inspect, nil)
	if err != nil {
		return err
	}

	current := reports{}
	for name, response := range responses {
		current[name] = response.Report
	}
	return current.checkCalled(r.Plan)
}

// restoredCluster returns the id of the ready members' cluster. It fails unless they all serve the backup's data.
func (r *Restore) restoredCluster(responses map[string]Response) (string, error) {
	id := responses[r.Members[0].Name].Status.ClusterID
	for _, m := range r.Members {
		s := responses[m.Name].Status
		if s.ClusterID != id || !r.Plan.IsRestoredIn(s) {
			return "", fmt.Errorf("%s has not restored the backup: it is at index %d of cluster %s", m.Name, s.Index, s.ClusterID)
		}
	}
	return id, nil
}

func (r *Restore) finish(ctx context.Context, files Files) error {
	if _, err := r.onEach(ctx, r.before(Restored), Tidy, nil); err != nil {
		return err
	}
	if r.Plan.PinsCluster {
		if err := files.Pin(ctx, r.ClusterID); err != nil {
			return err
		}
	}

	_, err := r.onEach(ctx, r.before(Finished), Finish, nil)
	return err
}

func bundlesOf(files Files, members []bundle.Member) (map[string][]byte, error) {
	bundles := map[string][]byte{}
	for _, m := range members {
		archive, err := files.Bundle(m)
		if err != nil {
			return nil, err
		}
		bundles[m.Name] = archive
	}
	return bundles, nil
}
