package dev

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/supervise"
)

// exitConfig is tidald's exit code (EX_CONFIG) for a startup error that an operator must fix.
const exitConfig = 78

// endedError means that a member exited before the cluster was ready, and will not be restarted.
type endedError struct {
	text     string
	hasCause bool // text includes the cause from the member's log
}

func (e *endedError) Error() string { return e.text }

// family applies the restart policy of Options to the members' processes, with one goroutine for each member.
type family struct {
	opts    Options
	config  string
	metrics []string                // the address of each member for its metrics; nil: as the configuration says
	fail    context.CancelCauseFunc // a child that cannot be started ends the whole
	ready   atomic.Bool             // every child was ready once

	stopping chan struct{}
	done     sync.WaitGroup

	mu struct {
		sync.Mutex
		members []api.DevMember // PID is of the newest process
	}
}

func newFamily(o Options, config string, members []api.DevMember, metrics []string, fail context.CancelCauseFunc) *family {
	f := &family{opts: o, config: config, metrics: metrics, fail: fail, stopping: make(chan struct{})}
	f.mu.members = members
	return f
}

// start starts every member. The caller must call stop, even after an error.
func (f *family) start() error {
	for i := range f.members() {
		p, err := f.spawn(i)
		if err != nil {
			return err
		}
		f.done.Go(func() { f.keepAlive(i, p) })
	}
	return nil
}

// followLogs returns a function that reads what all members have logged since this call.
func (f *family) followLogs() func() string {
	var logs []supervise.Log
	for _, m := range f.members() {
		logs = append(logs, supervise.FollowLog(f.logPath(m.Name)))
	}
	return func() (text string) {
		for _, log := range logs {
			text += log.Read()
		}
		return text
	}
}

// keepAlive restarts member i whenever it exits, until stop is called. p is its first process.
func (f *family) keepAlive(i int, p *supervise.Process) {
	name := f.members()[i].Name
	for f.awaitExit(p) {
		exit := p.State()
		why := p.Cause()
		if why != "" {
			why = ": " + why
		}
		if !f.ready.Load() && (!f.opts.Restart || exit.ExitCode() == exitConfig) {
			f.fail(&endedError{fmt.Sprintf("%s exited (%s) before it was ready%s", name, exit, why), why != ""})
			return
		}
		if !f.opts.Restart {
			fmt.Fprintf(f.opts.Err, "%s exited (%s)%s\n", name, exit, why)
			return
		}

		fmt.Fprintf(f.opts.Err, "%s exited (%s), starting it again in %s%s\n", name, exit, restartDelay, why)
		select {
		case <-f.stopping:
			return
		case <-time.After(restartDelay):
		}

		var err error
		p, err = f.spawn(i)
		if err != nil {
			f.fail(err)
			return
		}
	}
}

func (f *family) spawn(i int) (*supervise.Process, error) {
	m := f.members()[i]
	args := []string{"serve", "--config", f.config, "--name", m.Name, "--data-dir", m.Dir}
	if f.opts.Restore != "" {
		args = append(args, "--restore", f.opts.Restore)
	}
	if f.metrics != nil {
		args = append(args, "--metrics", f.metrics[i])
	}

	p, err := supervise.Start(supervise.Command{Exe: f.opts.Exe, Args: args, Log: f.logPath(m.Name)})
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", m.Name, err)
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.members[i].PID = p.PID()
	return p, nil
}

// awaitExit returns true once p has exited on its own. If stop is called first, it stops p and returns false.
func (f *family) awaitExit(p *supervise.Process) bool {
	select {
	case <-p.Exited():
		return !f.isStopping()
	case <-f.stopping:
	}

	ctx, cancel := context.WithTimeout(context.Background(), stopWithin)
	defer cancel()
	_ = p.Stop(ctx) // A member that had to be killed recovers at its next start.
	return false
}

// stop ends every child and returns when all have ended.
func (f *family) stop() {
	close(f.stopping)
	f.done.Wait()
}

func (f *family) isStopping() bool {
	select {
	case <-f.stopping:
		return true
	default:
		return false
	}
}

func (f *family) members() []api.DevMember {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append([]api.DevMember(nil), f.mu.members...)
}

func (f *family) logPath(name string) string {
	return filepath.Join(filepath.Dir(f.config), name+".log")
}

// lastWords quotes the end of each child's log, for a start that did not work.
func (f *family) lastWords() string {
	const tail = 400
	words := ""
	for _, m := range f.members() {
		b, err := os.ReadFile(f.logPath(m.Name))
		if err != nil || len(b) == 0 {
			continue
		}
		words += fmt.Sprintf("\n%s logged: …%s", m.Name, b[max(0, len(b)-tail):])
	}
	return words
}
