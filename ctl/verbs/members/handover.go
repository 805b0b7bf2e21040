package members

import (
	"context"
	"errors"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// handoverWatch detects when removing or demoting the leader transferred leadership, but was then rejected.
// The forecast prevents this unless the cluster changes between the two steps. The rejection comes from the
// new leader, so it does not mention the transfer.
type handoverWatch struct {
	member  string
	unseats bool // the command removes or demotes the member
	led     bool // the member was the leader before one of the attempts
}

// before records whether the member is the leader. Call it before each attempt.
func (w *handoverWatch) before(ctx context.Context, c *client.Client) {
	if w.unseats && !w.led {
		w.led = leaderOf(ctx, c) == w.member
	}
}

// after returns an attempt's err, wrapped to mention the leadership transfer if there was one.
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

// leaderOf returns the leader's name, or "" if it is unknown.
func leaderOf(ctx context.Context, c *client.Client) string {
	m, _, err := c.Members(ctx)
	if err != nil || m.Leader == nil {
		return ""
	}
	return *m.Leader
}
