package install

import (
	"context"
	"fmt"
	"syscall"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
)

// checkForeground detects a running member that is waiting for --new-cluster. It refuses if that member's
// settings are outdated, because it could bootstrap an empty cluster instead of restoring a backup.
func (o *startOptions) checkForeground(ctx context.Context, l *launch) error {
	if !o.NewCluster {
		return nil
	}
	s, running := o.runningMember(ctx, l)
	if !running {
		return nil
	}

	if changed, _ := o.changedSince(ctx, l, s.PID, s.StartedAt); changed != "" {
		return &cmderr.RefusedError{
			Code:   codeOtherProcess,
			Detail: fmt.Sprintf("%s is running as process %d, and %s has changed since it was started; stop it and rerun the command", s.Name, s.PID, changed),
		}
	}
	l.waiting = &s
	return nil
}

// startInForeground replaces this process with tidald, which then gets its signals and sets its exit code.
func (o *startOptions) startInForeground(l *launch) error {
	if err := l.permitNewCluster(); err != nil {
		return l.halfway(err)
	}

	l.recordContents()
	if l.waiting != nil { // It needs only the permission.
		return o.f.Finish(hostDocument(l, l.waiting.Phase))
	}

	o.f.Note(fmt.Sprintf("%s is running in the foreground, with its files in %s and its data in %s", l.Bundle.Member.Name, l.Dir, l.dataDir))
	o.adviseNext(l)
	return ctl.Failed(notStarted, syscall.Exec(l.tidald, []string{l.tidald, "serve"}, l.environ()))
}
