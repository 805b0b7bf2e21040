package about

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

func newContextAddCmd(f *kit.Factory) *cobra.Command {
	var given contexts.Info
	var use bool
	prepare := func(args []string) (contexts.List, contexts.Info, error) {
		all, err := f.Selection().List()
		if err != nil {
			return all, given, err
		}
		given.Name, given.Endpoints = args[0], nil
		for _, list := range append(f.Selection().Flags().Endpoints, args[1:]...) {
			given.Endpoints = append(given.Endpoints, strings.Split(list, ",")...)
		}
		c, err := all.Prepare(given)
		return all, c, err
	}
	cmd := &cobra.Command{
		Use:   "add NAME URL...",
		Short: "Add a context for a cluster",
		Long: `Save a cluster's connection settings under a name. Pass the members' URLs as arguments or
with --endpoint. The command does not contact them.

The context is appended to the contexts file, and your comments are preserved. Only the paths
to key files are stored, never the keys. To undo, run "tidalctl context remove NAME".`,
		Example: `  tidalctl context add stage http://stage-1:9501 http://stage-2:9501 --use
  tidalctl context add prod https://db-1:9501 --token-file prod.key --ca-file ca.pem --protected`,
		Annotations: ctl.ImpactChange.Annotation(),
		Args:        cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			all, c, err := prepare(args)
			if err == nil {
				err = all.Add(c, use)
			}
			if err != nil {
				return ctl.Failed("the context was not added", err)
			}
			f.Note("added " + c.Name + " to " + all.File)
			if use {
				c.InUse = noteDefault(f, c.Name)
			} else {
				f.Note("to use it once: -c " + c.Name + "; to make it the default: tidalctl context use " + c.Name)
			}
			return f.Finish(contextDocument(c))
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&given.TokenFile, "token-file", "", "read the API key from this `file`")
	flags.StringVar(&given.CAFile, "ca-file", "", "read the cluster's CA certificates from this `file`")
	flags.StringVar(&given.CertFile, "cert-file", "", "read the client certificate from this `file`")
	flags.StringVar(&given.KeyFile, "key-file", "", "read the client certificate's private key from this `file`")
	flags.StringVar(&given.Backup, "backup", "", "the cluster's backup `store`")
	flags.BoolVar(&given.Protected, "protected", false, "require -c NAME on the command line to change this cluster")
	flags.BoolVar(&use, "use", false, "also make it the default")
	for _, name := range []string{"token-file", "ca-file", "cert-file", "key-file", "backup"} {
		kit.CompleteFlag(cmd, name, kit.Files)
	}
	return f.WithPreview(cmd, func(_ context.Context, args []string) ([]api.Check, error) {
		all, c, err := prepare(args)
		return []api.Check{kit.Effect("the context %s would be added to %s", c.Name, all.File)}, err
	})
}

func newContextRemoveCmd(f *kit.Factory) *cobra.Command {
	find := func(name string) (contexts.List, contexts.Info, error) {
		all, c, err := findContext(f, name)
		if err == nil && c.Protected && f.Selection().Flags().Context != name {
			err = &cmderr.UsageError{
				Code: "confirmation_missing", Detail: "the context " + name + " is protected: removing it requires -c " + name,
				Try: []string{"tidalctl -c " + words.Quote(name) + " context remove " + words.Quote(name)},
			}
		}
		return all, c, err
	}
	cmd := &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove a context",
		Long: `Remove a context from the contexts file and print its settings. The cluster and your key
files are not affected. Removing a protected context also requires -c NAME.`,
		Example:           "  tidalctl context remove stage",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.OfferContexts().First,
		RunE: func(_ *cobra.Command, args []string) error {
			all, c, err := find(args[0])
			if err == nil {
				err = all.Remove(c.Name)
			}
			if err != nil {
				return ctl.Failed("the context was not removed", err)
			}
			f.Note("removed " + c.Name + " from " + all.File)
			if all.Current == c.Name {
				f.Note("there is no default context now; to choose one: tidalctl context use NAME")
			}
			c.InUse = false
			return f.Finish(contextDocument(c))
		},
	}
	return f.WithPreview(cmd, func(_ context.Context, args []string) ([]api.Check, error) {
		all, c, err := find(args[0])
		return []api.Check{kit.Effect("the context %s would be removed from %s", c.Name, all.File)}, err
	})
}

// noteDefault prints that name is now the default context. It returns false if an environment variable
// overrides the default.
func noteDefault(f *kit.Factory, name string) bool {
	f.Note(name + " is the default context")
	variable := contexts.Overriding(f.Env)
	if variable != "" {
		f.Note("but in this terminal " + variable + " is set, which takes precedence")
	}
	return variable == ""
}
