package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

// waitTimeout bounds a wait where --timeout is not given.
const waitTimeout = time.Minute

// NewWaitCmd makes "tidalctl wait".
func NewWaitCmd(f *kit.Factory) *cobra.Command {
	f.Prints("wait", "A condition that has become true: wait.", waitAnswer{})
	var what []string
	cmd := &cobra.Command{
		Use:   "wait CONDITION...",
		Short: "Wait for a condition",
		Long: `Wait until a condition is met. The command keeps waiting even if no member is reachable yet.

  --for=healthy                the cluster is healthy
  --for=leader                 there is a leader, and all reachable members agree on it
  --for=leader=NAME            the member is the leader; use leader!=NAME for any other member
  --for=member=NAME:ROLE       the member is voter, non-voter, learner, leader or removed; it need not exist yet
  --for=member=NAME:ready      the member is serving clients and in contact with the leader
  --for=member=NAME:boot=N     the member is reachable and has started at least N times (status -o wide)
  --for=member=NAME:version=V  the member is reachable and runs this version

You can also pass conditions as arguments, without --for=. If you give several, they must all
hold at the same time.

Progress is written to stderr. Exit 0: the condition is met. 124: it was not met in
time.`,
		Example: `  tidalctl wait healthy --timeout 2m
  tidalctl wait --for=member=us-east:voter`,
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: conditionNames(f).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			what := slices.Concat(args, what)
			conditions, err := parseConditions(what)
			if err != nil {
				return err
			}
			return waitFor(cmd.Context(), f, conditions, strings.Join(what, " and "))
		},
	}
	cmd.Flags().StringArrayVar(&what, "for", nil, "`condition`: leader | healthy | member=NAME:ROLE (repeatable: all must hold)")
	conditionNames(f).Complete(cmd, "for")
	return cmd
}

func parseConditions(texts []string) (list []runbooks.Condition, err error) {
	try := []string{"tidalctl wait healthy", "tidalctl wait member=us-east:voter"}
	if len(texts) == 0 {
		return nil, kit.BadArgument("a condition as an argument or --for is required: "+runbooks.Forms, try...)
	}
	for _, text := range texts {
		c, err := runbooks.ParseCondition(text)
		if err != nil {
			return nil, kit.BadArgument(fmt.Sprintf("condition %q: %v", text, err), try...)
		}
		list = append(list, c)
	}
	return list, nil
}

// waitAnswer is printed once the condition holds.
type waitAnswer struct {
	Condition string  `json:"condition"`
	Met       bool    `json:"met"`
	Detail    string  `json:"detail"`
	WaitedMS  int64   `json:"waited_ms"`
	Observer  string  `json:"observer"`
	Leader    *string `json:"leader"`
	Term      uint64  `json:"term"`
}

// waitFor waits until the conditions hold, which text names.
func waitFor(ctx context.Context, f *kit.Factory, conditions []runbooks.Condition, text string) error {
	c, err := f.Client(client.ReadTimeout)
	if err != nil {
		return ctl.Failed("the wait did not start", err)
	}
	start, within := time.Now(), f.Timeout(waitTimeout)
	deadline, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	p := f.Progress("waiting for " + text)
	defer p.End()
	s, seen, err := runbooks.Await(deadline, kit.StatusOf(c), conditions, p.Show)
	switch {
	case err == nil:
		p.End()
		return f.Printer().Print(waitDocument(waitAnswer{
			Condition: text, Met: true, Detail: seen, WaitedMS: time.Since(start).Milliseconds(),
			Observer: s.Observer, Leader: s.Leader, Term: s.Term,
		}, s))
	case ctx.Err() != nil:
		return ctl.Failed("stopped waiting for "+text, context.Cause(ctx))
	case deadline.Err() != nil:
		return ctl.Failed("the condition "+text+" was not met", &ctl.TimeoutError{After: within, Last: seen, Try: []string{"tidalctl status"}})
	}
	return ctl.Failed("the wait for "+text+" ended", err)
}

func waitDocument(a waitAnswer, s api.Status) output.Document {
	return output.Document{Kind: "wait", Value: a, Names: []string{a.Condition}, View: func(bool) output.View {
		v := kit.Head(&s)
		v.Notes = []string{"condition " + a.Condition + " met after " + kit.Age(a.WaitedMS) + ": " + a.Detail}
		return v
	}}
}

// conditionNames returns the conditions that need no value but the name of a member.
func conditionNames(f *kit.Factory) kit.Names {
	return func(ctx context.Context) []kit.Offer {
		all := []string{"healthy", "leader"}
		for _, m := range f.OfferMembers()(ctx) {
			all = append(all, "leader="+m.Name)
			for _, role := range []string{api.RoleVoter, doctor.RoleName(api.RoleNonVoter), api.RoleLearner, api.RoleRemoved, "ready"} {
				all = append(all, "member="+m.Name+":"+role)
			}
		}
		return kit.Fixed(all...)(ctx)
	}
}
