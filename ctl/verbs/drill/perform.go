package drill

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/runbooks/faults"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/drains"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/runbooks"
)

// undoGrace replaces the default grace period in a drill with undo commands, which cannot begin before the stopped command has ended.
const undoGrace = time.Second

// perform runs a drill with an undo journal, and collects its evidence while s's cluster still exists.
func (o *drillOptions) perform(ctx context.Context, s *stage, run *runbooks.Run) runbooks.Report {
	undoes := slices.ContainsFunc(o.files[run.Book.Name].Steps, func(step runbooks.Step) bool { return step.Undo != "" })
	run.Owner = faults.NewOwner(o.runsScripts(run.Book))
	s.Owner = run.Owner

	sh := s.Shell
	sh.Dir = run.Book.Dir
	sh.LoadOutput = &runs.Tail{Limit: mostLogBytes}
	if undoes {
		sh.Grace = undoGrace
	}
	run.Command, run.Beside = sh.Run, sh.Beside
	run.Relieve = s.relieve
	if s.cluster == nil {
		run.Operator = drains.Operator(o.f.Env)
		run.Reserve = runs.Leases(o.f, s.client, "drill "+run.Book.Name).HeldBy(run.Owner.Tag).Reserve
	}

	journal, err := o.newJournal(s, run.Book)
	switch {
	case err == nil:
		run.Journal = journal
		defer o.finishJournal(journal.Journal)
		// A step that outlived a killed drill could cause its fault after the next drill has undone it.
		run.Command = func(ctx context.Context, line string) error {
			step := sh
			step.Guarded = undoes && !slices.ContainsFunc(journal.Undos, func(u runbooks.Undo) bool { return u.Command == line })
			return step.Run(ctx, line)
		}
	case undoes:
		o.f.Note("warning: the undo commands are lost if tidalctl is killed: " + err.Error())
	}

	report := kit.DoDrill(ctx, run)
	o.evidence = nil
	if needsEvidence(report) {
		o.evidence = s.gatherEvidence(ctx, run.Book, sh.LoadOutput)
	}
	return report
}

// relieve implements runbooks.Run.Relieve. It ignores errors, because the drill repeats both actions and judges them then.
func (s *stage) relieve(ctx context.Context) {
	var repairing sync.WaitGroup
	if s.cluster != nil {
		repairing.Go(func() { _ = s.cluster.Repair(ctx) })
	}
	_ = s.Own(ctx, []string{"heal", "--all"})
	repairing.Wait()
}

// endsSeries reports whether the remaining drills must be skipped after r. On the operator's cluster, they
// would make things worse.
func (o *drillOptions) endsSeries(r runbooks.Report) bool {
	harmed := r.StoppedBy != "" || r.Verdict != runbooks.Pass && len(r.Changes) > 0
	return r.Verdict == runbooks.Aborted || r.Verdict == runbooks.FaultsRemain || harmed && !o.Local
}

// tellRest lists the drills that were skipped.
func (o *drillOptions) tellRest(rest []runbooks.Runbook) {
	if len(rest) > 0 {
		o.f.Note("not run: " + strings.Join(kit.NamesOf(rest, func(d runbooks.Runbook) string { return d.Name }), ", "))
	}
}

// outlastInterruptions keeps a second Ctrl-C or SIGTERM from ending the process before it has cleaned up and written its
// reports. CI runners send both.
func (o *drillOptions) outlastInterruptions() (release func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)

	var noting sync.WaitGroup
	noting.Go(func() {
		<-signals // The first one stops the steps.
		for range signals {
			o.f.Note(`The drill is cleaning up. To quit immediately, press Ctrl-\, and then run: ` + o.undoCommand())
		}
	})
	return func() {
		signal.Stop(signals)
		close(signals)
		noting.Wait()
	}
}

// outliveTerminal keeps the process alive to run the undo commands if its output goes away. A SIGHUP, as
// after a lost SSH connection, cancels the returned context. A broken pipe, as when Ctrl-C has killed "|
// tee", only loses the output.
func outliveTerminal(ctx context.Context) (_ context.Context, release func()) {
	hangups := make(chan os.Signal, 1)
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		signal.Notify(hangups, syscall.SIGHUP)
	}
	brokenPipes := make(chan os.Signal, 1)
	signal.Notify(brokenPipes, syscall.SIGPIPE)

	ctx, cancel := context.WithCancelCause(ctx)
	go func() { // ends with release
		select {
		case s := <-hangups:
			cancel(&ctl.InterruptedError{Signal: s})
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		signal.Stop(hangups)
		signal.Stop(brokenPipes)
		cancel(nil)
	}
}
