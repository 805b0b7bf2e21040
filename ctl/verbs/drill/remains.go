package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/faults"
	"github.com/tidaldb/tidal/runbooks/past"
)

// ownsCluster reports whether the drills run on a cluster that they start.
func (o *drillOptions) ownsCluster() bool {
	return o.Local || len(o.Drills) > 0 && o.Drills[0].Runs == runbooks.Restore().Runs
}

// journal wraps past.Journal to omit undo commands that affect only a local cluster, which does not outlive
// its drill.
type journal struct{ *past.Journal }

func (j journal) Add(u runbooks.Undo) {
	if _, plain := runs.TidalctlArgs(u.Command); !plain || len(j.Endpoints) > 0 {
		j.Journal.Add(u)
	}
}

func (o *drillOptions) newJournal(s *stage, book runbooks.Runbook) (journal, error) {
	dir, ok := o.f.DrillsDir()
	if !ok {
		return journal{}, errors.New("there is no home directory; set XDG_STATE_HOME")
	}

	h := past.Header{Name: book.Name, StartedAt: time.Now().UTC(), Dir: book.Dir, Owner: s.Owner}
	if !o.ownsCluster() {
		h.Endpoints = s.Endpoints
	}
	j, err := past.NewJournal(dir, h)
	return journal{j}, err
}

func (o *drillOptions) finishJournal(j *past.Journal) {
	if err := j.Finish(); err != nil {
		o.f.Note("warning: the undo journal was not updated: " + err.Error())
	}
}

// remains holds the cleanup that earlier drills left unfinished on a cluster. It is locked against other
// processes until close.
type remains struct {
	journals []*past.Journal // the newest first
	status   *api.Status     // nil if the cluster was local or does not respond
}

// findRemains returns the unfinished cleanup on s's cluster or, with --local, on this machine, in which case
// s may be nil.
func (o *drillOptions) findRemains(ctx context.Context, s *stage) *remains {
	r := &remains{}
	dir, ok := o.f.DrillsDir()
	if !ok {
		return r
	}

	asked := false
	r.journals = past.Abandoned(dir, func(h past.Header) bool {
		if wasLocal := len(h.Endpoints) == 0; wasLocal || o.Local {
			return wasLocal == o.Local
		}
		if !asked {
			asked = true
			if status, _, err := s.client.Status(ctx); err == nil {
				r.status = &status
			}
		}
		return sameCluster(h, r.status, s.Endpoints)
	})
	return r
}

// sameCluster reports whether the journal with header h belongs to this cluster. It prefers the cluster id,
// because a cluster has many addresses and a forwarded port can lead to many clusters. It falls back to the
// addresses if no member responds, which may be the very fault to undo.
func sameCluster(h past.Header, status *api.Status, endpoints []string) bool {
	if status != nil && status.ClusterID != "" {
		return status.ClusterID == h.Baseline.ClusterID
	}
	return slices.ContainsFunc(endpoints, func(e string) bool { return slices.Contains(h.Endpoints, e) })
}

func (r *remains) close() {
	for _, j := range r.journals {
		_ = j.Close() // Nothing was written.
	}
	r.journals = nil
}

// partitioned reports whether a partition of the drill with the journal j is left.
func (r *remains) partitioned(j *past.Journal) bool {
	isOwned := func(f api.Fault) bool { return j.Owner.Owns(f.ID) }
	hasFaults := func(m api.Region) bool { return slices.ContainsFunc(m.Faults, isOwned) }
	return r.status != nil && slices.ContainsFunc(r.status.Regions, hasFaults)
}

func healPartitions() runbooks.Undo {
	return runbooks.Undo{Step: "the partitions", Command: "tidalctl heal --all", Within: runbooks.DefaultWithin}
}

// undos returns the commands that undo the remains, in the order in which they run.
func (r *remains) undos() (all []runbooks.Undo) {
	if slices.ContainsFunc(r.journals, r.partitioned) {
		all = append(all, healPartitions())
	}
	for _, j := range r.journals {
		for _, u := range slices.Backward(j.Undos) {
			all = append(all, u)
		}
	}

	leader := r.originalLeader(time.Now())
	hasLeader := r.status != nil && r.status.Leader != nil
	if leader != "" && hasLeader && *r.status.Leader != leader {
		all = append(all, runbooks.Undo{Step: leaderChange, Command: runbooks.LeaderBack(leader).Command})
	}
	return all
}

// leaderChange names the part of the remains that runbooks.StepLeaderBack undoes.
const leaderChange = "the leader change"

// originalLeader returns the member that led the operator's cluster before the first of the recent unfinished
// drills, or "" if there is none.
func (r *remains) originalLeader(now time.Time) string {
	for _, j := range slices.Backward(r.journals) {
		wasLocal := len(j.Endpoints) == 0
		recent := now.Sub(j.StartedAt) < runs.ResumeWithin
		if !wasLocal && recent && j.Baseline.Leader != "" {
			return j.Baseline.Leader
		}
	}
	return ""
}

// checks describes the unfinished cleanup as warnings.
func (r *remains) checks() (checks []api.Check) {
	const code = "left_behind"
	for _, j := range r.journals {
		var changes []string
		if r.status != nil {
			changes = j.Baseline.Changes(withOwnFaults(*r.status, j.Owner))
		}
		if len(changes) > 0 || len(j.Undos) > 0 {
			drill := fmt.Sprintf("the drill %s, started at %s, did not clean up", j.Name, j.StartedAt.Format(time.RFC3339))
			checks = append(checks, warning(code, strings.Join(append([]string{drill}, changes...), "; ")))
		}
	}
	for _, u := range r.undos() {
		command := strings.TrimSpace(u.Command)
		if u == healPartitions() {
			command += " (for the drill's own partitions only)"
		}
		checks = append(checks, warning(code, fmt.Sprintf("to undo %q, this would run: %s", u.Step, command)))
	}
	return checks
}

// withOwnFaults returns a copy of s without the partitions that are not owner's.
func withOwnFaults(s api.Status, owner faults.Owner) api.Status {
	s.Regions = slices.Clone(s.Regions)
	for i, m := range s.Regions {
		s.Regions[i].Faults = slices.DeleteFunc(slices.Clone(m.Faults), func(f api.Fault) bool { return !owner.Owns(f.ID) })
	}
	return s
}

// offer describes r, and prompts with question if there is anything to undo.
func (o *drillOptions) offer(ctx context.Context, r *remains, question string) error {
	lines := runs.Warnings(r.checks()...)
	asked := false
	var err error
	if len(r.undos()) > 0 {
		err = o.f.Confirm(ctx, o.Yes, question, func(context.Context) []string {
			asked = true
			return lines
		})
	}

	if !asked {
		o.tell(lines)
	}
	return err
}

func (o *drillOptions) tell(lines []string) {
	for _, line := range lines {
		o.f.Note(line)
	}
}

// clearRemains offers to undo what earlier drills have left, before the next one runs on s.
func (o *drillOptions) clearRemains(ctx context.Context, s *stage) error {
	r := o.findRemains(ctx, s)
	defer r.close()

	err := o.offer(ctx, r, "Undo this first?")
	switch {
	case err == nil:
		_, err = o.undoRemains(ctx, s, r)
		return err
	case o.Local && ctx.Err() == nil: // A local drill needs no confirmation, and has a new cluster.
		o.f.Note("To undo it later: " + o.undoCommand())
		return nil
	}
	o.f.Note("If it is already undone: " + o.undoCommand() + " --forget")
	return ctl.Failed("no drill was run", err)
}

// undoRemains runs the undo commands, and then transfers leadership back. Commands that fail stay in their
// journals. A failed transfer is not an error, and only sets stillDisplaced.
func (o *drillOptions) undoRemains(ctx context.Context, s *stage, r *remains) (stillDisplaced bool, _ error) {
	undoes := len(r.undos()) > 0
	leader := r.originalLeader(time.Now())

	var failed []runbooks.Undo
	for _, j := range r.journals {
		if r.partitioned(j) {
			failed = append(failed, s.as(j.Owner).newRun(runbooks.Runbook{}).Undo(ctx, []runbooks.Undo{healPartitions()})...)
		}
	}
	for _, j := range r.journals {
		if _, err := os.Stat(filepath.Clean(j.Dir)); err != nil && len(j.Undos) > 0 {
			o.f.Note("warning: the undo commands need their drill's directory: " + err.Error())
		}
		run := s.as(j.Owner).newRun(runbooks.Runbook{Dir: j.Dir})
		run.Journal = j
		failed = append(failed, run.Undo(ctx, slices.Clone(j.Undos))...)
		o.finishJournal(j)
	}
	r.journals = nil

	if undoes && leader != "" {
		stillDisplaced = !s.newRun(runbooks.Runbook{}).ReturnLeadership(ctx, leader)
	}
	if len(failed) > 0 {
		return stillDisplaced, o.notUndone("faults from an earlier drill may remain", "this command failed: "+failed[0].Command)
	}
	if undoes && r.status != nil {
		// The next prompt should show the cluster after it has recovered. The error is ignored because drills
		// check health themselves.
		_ = s.Own(ctx, []string{"wait", "healthy", "--timeout", "10s"})
	}
	return stillDisplaced, nil
}

// notUndone is the error after an undo command has failed.
func (o *drillOptions) notUndone(what, why string) error {
	return &ctl.ActionError{
		What: what, Err: &cmderr.RefusedError{Code: "faults_remain", Detail: why, Retryable: true},
		Exit: exitcode.FaultsRemain, Effect: api.EffectUnknown, State: "a step was not undone, and its fault does not end automatically",
		Try: []string{o.undoCommand(), o.undoCommand() + " --forget  # if you have undone it yourself"},
	}
}

func (o *drillOptions) undoCommand() string {
	if o.Local {
		return "tidalctl drill undo --local"
	}
	return "tidalctl drill undo"
}
