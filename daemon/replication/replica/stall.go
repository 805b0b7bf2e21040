package replica

import "time"

// CommitStalled returns how long the commit index has not advanced although the log has uncommitted entries, in
// whole ticks. It is 0 for an idle replica, and for one that commits something in every tick. It takes no lock.
func (r *Replica) CommitStalled() time.Duration {
	return time.Duration(r.stalledTicks.Load()) * r.opts.Tick
}

// watchCommit counts the tick that is beginning for Replica.CommitStalled.
func (l *loop) watchCommit() {
	commit := l.status.Load().Commit
	if l.machine.Uncommitted() && commit == l.commitAtTick {
		l.stalledTicks.Add(1)
	} else {
		l.stalledTicks.Store(0)
	}
	l.commitAtTick = commit
}
