package kit

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
)

// Show asks the cluster for a document and prints it.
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

// withNearest adds similar names to the refusal of a member that does not exist.
func withNearest(cmd *cobra.Command, c *client.Client, err error) error {
	refused, ok := errors.AsType[*client.ProblemError](err)
	if !ok || refused.Problem.Code != api.CodeNotFound || refused.Problem.Try != "tidalctl members list" {
		return err
	}
	m, _, unread := c.Members(cmd.Context())
	names := NamesOf(m.Members, func(m api.Member) string { return m.Name })
	if near := api.Nearest(cmd.Flags().Arg(0), names); unread == nil && len(near) > 0 {
		refused.Problem.Detail += "; did you mean: " + strings.Join(near, ", ")
	}
	return err
}

// Partial is implemented by the value of a document that can be incomplete.
type Partial interface {
	// Incomplete returns what the value lacks, one reason a line; nothing if it is complete.
	Incomplete() []string
}

// Finish prints a document and, if its value is Partial, what it lacks. It returns the error that has the document's exit code.
func (f *Factory) Finish(d output.Document) error {
	if err := f.Printer().Print(d); err != nil {
		return err
	}
	if value, ok := d.Value.(Partial); ok {
		f.Incomplete(value.Incomplete()...)
	}
	return ExitWith(d.Exit)
}

// FinishBesideFile is Finish for a command that has written a file to standard output. The document goes to standard error.
func (f *Factory) FinishBesideFile(d output.Document) error {
	printer := f.Printer()
	printer.Out = f.IO.Notes
	if err := printer.Print(d); err != nil {
		return err
	}
	return ExitWith(d.Exit)
}

// Read asks the cluster for something and prints it below the cluster's health.
func Read[T any](cmd *cobra.Command, f *Factory, notRead string, get func(*client.Client, context.Context) (T, client.Source, error), document func(T, client.Source, *api.Status) output.Document) error {
	return f.Show(cmd, notRead, func(c *client.Client, ctx context.Context) (output.Document, error) {
		value, source, err := get(c, ctx)
		if err != nil {
			return output.Document{}, err
		}
		return document(value, source, ReadHealth(ctx, c)), nil
	})
}

// AcceptList lets a noun that prints a list by itself take the words "list" and "ls", as the nouns with sub-commands do.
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

// Noun returns cmd as a command that has sub-commands, and changes nothing itself.
func Noun(cmd *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	cmd.Annotations = ctl.ImpactRead.Annotation()
	cmd.AddCommand(commands...)
	return cmd
}
