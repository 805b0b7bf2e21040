package restoration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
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
	// Relist adds any members of c that a restore has removed, in the directory and on the hosts.
	Relist(ctx context.Context, c Cluster) error
}

// NotReadyError reports that the restored members were not ready within Options.Timeout.
type NotReadyError struct{ Detail string }

func (e *NotReadyError) Error() string { return e.Detail }

// Run carries out the steps that remain. After an error, a new run finds out from the hosts what those are.
func (r *Restore) Run(ctx context.Context, files Files) error {
	if r.HasEnded() {
		// The cluster may have failed since, and that must not hide how to start a new restore.
		r.Timeout = time.Nanosecond
		if err := r.runSteps(ctx, files); err != nil && ctx.Err() == nil {
			r.warn("", []string{"the remaining steps of the restore " + r.Plan.ID + " have failed: " + err.Error()})
		}
		return cmp.Or(context.Cause(ctx), r.Repetition())
	}

	return r.blameRival(ctx, r.runSteps(ctx, files))
}

func (r *Restore) runSteps(ctx context.Context, files Files) error {
	if !r.Continues() {
		if err := r.copyBackup(ctx); err != nil {
			return refusal(CodeNoBackup, err)
		}
	}

	// The copy may have taken an hour, during which a colleague may have revoked a key.
	if err := files.Refresh(ctx); err != nil {
		return err
	}

	if !r.Continues() {
		if err := r.decide(ctx, files); err != nil {
			return err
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

// decide stops the old cluster, and gives the backup to the founder.
func (r *Restore) decide(ctx context.Context, files Files) error {
	if err := r.Check(ctx, files); err != nil {
		return err
	}
	if err := r.checkUnchanged(ctx); err != nil {
		return err
	}

	r.Note("stopping " + namesOf(r.Members) + ", and moving the data aside")
	if err := r.empty(ctx, r.Members); err != nil {
		return err
	}

	_, err := r.onEach(ctx, r.named(r.Plan.Founder), Stage, nil)
	return err
}

// checkUnchanged returns a *RefusedError if another attempt has begun or served since the plan was shown. The operator
// has then confirmed the loss of a different cluster than the one that would be stopped.
func (r *Restore) checkUnchanged(ctx context.Context) error {
	confirmed := maps.Clone(r.reports)
	if _, err := r.onEach(ctx, r.Members, Inspect, nil); err != nil {
		return refusal(CodeHostNotReady, err)
	}
	return confirmed.checkUnchanged(r.reports)
}

// empty stops the members, and moves their data aside.
//
// An unfinished attempt may be about to serve. Its members without data go first, and each refuses if it has data by then.
// The others are a minority, so once they are stopped, it is certain that the attempt has acknowledged no write.
func (r *Restore) empty(ctx context.Context, members []bundle.Member) error {
	var first, last []bundle.Member
	for _, m := range members {
		if report := r.Report(m); r.Found.IsUnfinished() && report.IsEmptied && report.HasData {
			last = append(last, m)
		} else {
			first = append(first, m)
		}
	}

	r.Stopped = true
	if _, err := r.onEach(ctx, first, Empty, nil); err != nil {
		return err
	}
	_, err := r.onEach(ctx, last, Empty, nil)
	return err
}

func (r *Restore) start(ctx context.Context, files Files) error {
	// The hosts now have the plan, so the directory is no longer the only record of a cluster_id.
	if err := files.Publish(); err != nil {
		return err
	}
	bundles, err := bundlesOf(files, r.where(func(m bundle.Member) bool { return !r.Report(m).HasData }))
	if err != nil {
		return err
	}

	if !r.HasEnded() {
		r.Note("starting " + namesOf(r.Members))
	}
	_, err = r.onEach(ctx, r.Members, Start, func(request *Request) { request.Bundle = bundles[request.Member] })
	return err
}

// await waits until all members are ready, and sets r.ClusterID. Each round blocks on the hosts, so the loop
// needs no pause.
func (r *Restore) await(ctx context.Context) error {
	if !r.HasEnded() {
		r.Note("waiting for " + r.Plan.Founder + " to restore the backup, and for any others to get the data from it")
	}

	for began := time.Now(); ; {
		if _, err := r.onEach(ctx, r.Members, Await, nil); err != nil {
			return err
		}

		unready := HostsError{}
		for _, m := range r.Members {
			if status := r.Report(m).Status; !status.Ready {
				unready[m.Name] = errors.New(status.Detail)
			}
		}
		if len(unready) == 0 {
			return r.adoptCluster()
		}

		// The founder may have created the cluster and called a member just after its own response.
		if r.reports.checkCalled(r.Plan) != nil {
			_, err := r.onEach(ctx, r.named(r.Plan.Founder), Inspect, nil)
			if err := cmp.Or(err, r.reports.checkCalled(r.Plan)); err != nil {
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

// adoptCluster sets r.ClusterID to the id of the ready members' cluster. It fails unless they all serve the backup's data,
// which a wrapper script with another data directory could hide from tidald.
func (r *Restore) adoptCluster() error {
	id := r.Report(r.Members[0]).Status.ClusterID
	for _, m := range r.Members {
		s := r.Report(m).Status
		if s.ClusterID != id || id == r.Plan.Point.ClusterID || s.Index <= r.Plan.Point.Index {
			return fmt.Errorf("%s has not restored the backup: it is at index %d of cluster %s", m.Name, s.Index, s.ClusterID)
		}
	}

	r.ClusterID = id
	return nil
}

func (r *Restore) finish(ctx context.Context, files Files) error {
	if r.Plan.PinsCluster && r.ClusterID != "" {
		if err := files.Pin(ctx, r.ClusterID); err != nil {
			return err
		}
	}

	_, err := r.onEach(ctx, r.Members, Finish, nil)
	return err
}

// blameRival returns a *RefusedError instead of err if another operator's attempt is the reason why hosts have failed. A
// rerun would then not continue anything, but could replace the cluster that the other attempt creates.
func (r *Restore) blameRival(ctx context.Context, err error) error {
	if !r.Stopped || failuresIn(err) == nil {
		return err
	}

	hasEmptiedAny := len(r.emptied()) > 0
	_, unread := r.onEach(ctx, r.Members, Inspect, nil)

	current, state := r.reports.current()
	wasToSupersede := r.Found.IsUnfinished() && !r.Continues()
	if wasToSupersede && state == Served && current.ID == r.Former.ID {
		return goneOn(current)
	}

	latest := r.reports.latest()
	if latest.ID == r.Plan.ID || latest.Serial < r.Plan.Serial {
		return err
	}

	// A failed step may still have taken effect, unless every host turns out to have the other plan.
	hasLostEveryHost := unread == nil && !r.reports.any(func(report Report) bool { return report.Record.Plan.ID != latest.ID })
	if hasLostEveryHost && !hasEmptiedAny {
		r.Stopped = false
	}
	return overtakenBy(latest)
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
