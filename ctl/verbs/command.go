package verbs

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/words"
)

// show asks the cluster for a document and prints it.
func show(cmd *cobra.Command, f *ctl.Factory, notDone string, ask func(*client.Client, context.Context) (output.Document, error)) error {
	c, err := f.Client(f.Timeout(0))
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	d, err := ask(c, cmd.Context())
	if err != nil {
		return ctl.Failed(notDone, withNearest(cmd, c, err))
	}
	return finish(f, d)
}

// withNearest adds similar names to the refusal of a member that does not exist.
func withNearest(cmd *cobra.Command, c *client.Client, err error) error {
	refused, ok := errors.AsType[*client.ProblemError](err)
	if !ok || refused.Problem.Code != api.CodeNotFound || refused.Problem.Try != "tidalctl members list" {
		return err
	}
	m, _, unread := c.Members(cmd.Context())
	names := namesOf(m.Roster.Members, func(m api.Member) string { return m.Name })
	if near := output.Nearest(cmd.Flags().Arg(0), names); unread == nil && len(near) > 0 {
		refused.Problem.Detail += "; did you mean: " + strings.Join(near, ", ")
	}
	return err
}

// finish prints a document and what it lacks, and returns the error that has its exit code.
func finish(f *ctl.Factory, d output.Document) error {
	if err := f.Printer().Print(d); err != nil {
		return err
	}
	f.Incomplete(missingFrom(d.Value)...)
	return exitWith(d.Exit)
}

// read asks the cluster for something and prints it below the cluster's health.
func read[T any](cmd *cobra.Command, f *ctl.Factory, notRead string, get func(*client.Client, context.Context) (T, client.Source, error), document func(T, client.Source, *api.Status) output.Document) error {
	return show(cmd, f, notRead, func(c *client.Client, ctx context.Context) (output.Document, error) {
		value, source, err := get(c, ctx)
		if err != nil {
			return output.Document{}, err
		}
		return document(value, source, health(ctx, c)), nil
	})
}

// health reads the status for the first line; nil if it cannot be read.
func health(ctx context.Context, c changer) *api.Status {
	s, _, err := c.Status(ctx)
	if err != nil {
		return nil
	}
	return &s
}

// howItIs is the health of the cluster, in an output about something else.
type howItIs struct {
	Health *api.Health `json:"health"` // null: the status was not read
	Quorum *api.Quorum `json:"quorum"`
}

func healthOf(s *api.Status) howItIs {
	if s == nil {
		return howItIs{}
	}
	return howItIs{&s.Health, &s.Quorum}
}

// asSeen is the end of an output with data of one member: its name, and the health of the cluster.
type asSeen struct {
	Observer string `json:"observer"`
	howItIs
}

func seenBy(source client.Source, s *api.Status) asSeen { return asSeen{source.Member, healthOf(s)} }

// headOf begins a view with the health of the cluster; s is nil if the status was not read.
func headOf(s *api.Status) output.View {
	if s == nil {
		return healthView(nil, nil, nil, 0)
	}
	return healthView(&s.Health, &s.Quorum, s.Leader, s.Term)
}

// healthView is headOf for data that knows its leader and term itself.
func healthView(h *api.Health, q *api.Quorum, leader *string, term uint64) output.View {
	if h == nil || q == nil {
		h, q = &api.Health{Level: api.HealthUnknown}, &api.Quorum{}
	}
	return output.View{Level: words.Or(h.Level), Headline: headline(*q, leader, term)}
}

// headline returns the rest of the first line, after the health: voters that are up, how many more may fail, and the
// leader.
func headline(q api.Quorum, leader *string, term uint64) string {
	s := viewmodel.Voters(q) + "  no leader"
	if leader != nil {
		s = viewmodel.Voters(q) + "  leader " + *leader
	}
	if term == 0 { // there was no election yet
		return s + "  term " + words.Unknown
	}
	return s + "  term " + fmt.Sprint(term)
}

// table begins a section with these columns. A title that ends with ">" is that of numbers, which are right-aligned.
func table(titles ...string) output.Section {
	var t output.Section
	for _, title := range titles {
		name, right := strings.CutSuffix(title, ">")
		t.Columns = append(t.Columns, output.Column{Title: name, Right: right})
	}
	return t
}

// checksTable shows checks; without any, there is no table.
func checksTable(checks []api.Check) []output.Section {
	if len(checks) == 0 {
		return nil
	}
	t := table("check", "ok", "measured>", "limit>", "detail")
	number := func(v *float64, unit string) string {
		switch {
		case v == nil:
			return "-"
		case unit == "ms" || unit == "bytes":
			return words.Quantity(*v, unit)
		}
		return words.Count(uint64(max(*v, 0)))
	}
	for _, c := range checks {
		ok := "yes"
		if !c.OK {
			ok = "NO"
		}
		t.Rows = append(t.Rows, []string{c.Code, ok, number(c.Measured, c.Unit), number(c.Threshold, c.Unit), c.Detail})
	}
	return []output.Section{t}
}

// namesOf returns what -o name prints of a list.
func namesOf[T any](list []T, name func(T) string) []string {
	names := make([]string, len(list))
	for i, one := range list {
		names[i] = name(one)
	}
	return names
}

func nameOr(name *string) string {
	if name == nil {
		return words.Unknown
	}
	return words.Or(*name)
}

// age prints milliseconds.
func age(ms int64) string { return words.AgeOf(&ms) }

// flagWords offers the values of a flag that cmd has.
func flagWords(cmd *cobra.Command, flag string, values ...cobra.Completion) {
	completeFlag(cmd, flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
}

// completeFlag sets the completion of a flag that cmd has.
func completeFlag(cmd *cobra.Command, flag string, offer cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(flag, offer); err != nil {
		panic(err) // there is no such flag
	}
}

// badArgument refuses a command line, with lines that are right.
func badArgument(detail string, try ...string) error {
	return &ctl.UsageError{Code: "bad_argument", Detail: detail, Try: try}
}

// exitWith sets the exit code of a command that has printed its data.
func exitWith(code int) error {
	if code == ctl.ExitOK {
		return nil
	}
	return &ctl.ConditionError{Exit: code}
}
