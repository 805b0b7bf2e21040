package kit

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// Show connects to the cluster, calls ask, and prints the document it returns. notDone is the headline of any
// error.
func (f *Factory) Show(cmd *cobra.Command, notDone string, ask func(*client.Client, context.Context) (output.Document, error)) error {
	c, err := f.Connect()
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	d, err := ask(c, cmd.Context())
	if err != nil {
		return ctl.Failed(notDone, withNearest(cmd, c, err))
	}
	return f.Finish(d)
}

// withNearest adds "did you mean" suggestions to an error about an unknown member.
func withNearest(cmd *cobra.Command, c *client.Client, err error) error {
	refused, ok := errors.AsType[*client.ProblemError](err)
	if !ok || refused.Problem.Code != api.CodeNotFound || refused.Problem.Field != api.FieldMember {
		return err
	}
	m, _, unread := c.Members(cmd.Context())
	names := NamesOf(m.Members, func(m api.Member) string { return m.Name })
	if near := api.Nearest(cmd.Flags().Arg(0), names); unread == nil && len(near) > 0 {
		refused.Problem.Detail += "; did you mean: " + strings.Join(near, ", ")
	}
	return err
}

// Partial is implemented by document values that may be incomplete.
type Partial interface {
	// Incomplete returns one line for each missing part, or nil if the value is complete.
	Incomplete() []string
}

// Finish prints d and, if its value is Partial, reports what is missing. The returned error carries d's exit
// code.
func (f *Factory) Finish(d output.Document) error {
	if err := f.Printer().Print(d); err != nil {
		return err
	}
	if value, ok := d.Value.(Partial); ok {
		f.Incomplete(value.Incomplete()...)
	}
	return ExitWith(d.Exit)
}

// FinishBesideFile is like Finish, but prints d to standard error because the command has written a file to
// standard output.
func (f *Factory) FinishBesideFile(d output.Document) error {
	printer := f.Printer()
	printer.Out = f.IO.Notes
	if err := printer.Print(d); err != nil {
		return err
	}
	return ExitWith(d.Exit)
}

// Read fetches a value with get and prints it below the cluster's health line. notRead is the headline of any
// error.
func Read[T any](cmd *cobra.Command, f *Factory, notRead string, get func(*client.Client, context.Context) (T, client.Source, error), document func(T, client.Source, *api.Status) output.Document) error {
	return f.Show(cmd, notRead, func(c *client.Client, ctx context.Context) (output.Document, error) {
		value, source, err := get(c, ctx)
		if err != nil {
			return output.Document{}, err
		}
		return document(value, source, ReadHealth(ctx, c)), nil
	})
}

// AcceptList makes a listing command accept and ignore a leading "list" or "ls", for consistency with
// commands that have a list subcommand.
func AcceptList(cmd *cobra.Command) *cobra.Command {
	rest := func(args []string) []string {
		if len(args) > 0 && (args[0] == "list" || args[0] == "ls") {
			return args[1:]
		}
		return args
	}
	check, run := cmd.Args, cmd.RunE
	if check == nil {
		check = cobra.NoArgs
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error { return check(cmd, rest(args)) }
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return run(cmd, rest(args)) }
	return cmd
}

// Noun adds commands to cmd as subcommands, marks cmd itself as read-only, and returns it.
func Noun(cmd *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	cmd.Annotations = ctl.ImpactRead.Annotation()
	cmd.AddCommand(commands...)
	return cmd
}
