package cluster

import (
	"context"
	"errors"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// handoverWatch notices that a command which takes the vote of the leader has moved the leadership, and has then been refused. The
// forecast prevents that unless the cluster changes between the two steps. The new leader, which refuses, knows nothing of the first one.
type handoverWatch struct {
	member  string
	unseats bool // the command takes its vote
	led     bool // before any attempt
}

// before is called before each attempt.
func (w *handoverWatch) before(ctx context.Context, c *client.Client) {
	if w.unseats && !w.led {
		w.led = leaderOf(ctx, c) == w.member
	}
}

// after returns the error of an attempt, which says so if the leadership has moved.
func (w *handoverWatch) after(ctx context.Context, c *client.Client, notDone string, err error) error {
	refused, ok := errors.AsType[*client.ProblemError](err)
	if !w.led || !ok || refused.Problem.Effect != api.EffectNone {
		return err
	}

	if leader := leaderOf(ctx, c); leader != "" && leader != w.member {
		return kit.Halfway(notDone, err, "leadership has moved from "+w.member+" to "+leader)
	}
	return err
}

// leaderOf returns the name of the leader; empty if it is not known.
func leaderOf(ctx context.Context, c *client.Client) string {
	m, _, err := c.Members(ctx)
	if err != nil || m.Leader == nil {
		return ""
	}
	return *m.Leader
}
