package about

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewContextCmd returns the "tidalctl context" command.
func NewContextCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:     "context",
		Aliases: []string{"ctx"},
		Short:   "Manage named cluster connections",
		Long: `A context is a named set of connection settings for a cluster. These commands add, list and
remove contexts, and choose the default. "tidalctl help contexts" describes the contexts file.`,
		Example: "  tidalctl context add stage http://stage-1:9501\n  tidalctl context list\n  tidalctl context use stage",
	}, newContextListCmd(f), newContextShowCmd(f), newContextUseCmd(f), newContextAddCmd(f), newContextRemoveCmd(f))
}

func newContextListCmd(f *kit.Factory) *cobra.Command {
	f.Prints("contexts", "The configured contexts: context list.", contexts.List{})
	return &cobra.Command{
		Use:         "list",
		Short:       "List contexts and mark the current one",
		Example:     "  tidalctl context list\n  tidalctl context list -o name",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(*cobra.Command, []string) error {
			all, err := f.Selection().List()
			if err != nil {
				return ctl.Failed("the contexts could not be read", err)
			}
			return f.Finish(contextsDocument(all))
		},
	}
}

func contextsDocument(all contexts.List) output.Document {
	return output.Document{Kind: "contexts", Value: all, Names: kit.NamesOf(all.Contexts, func(c contexts.Info) string { return c.Name }), View: func(bool) output.View {
		if len(all.Contexts) == 0 {
			return output.View{Notes: []string{"there are no contexts; to add one: tidalctl context add NAME URL"}}
		}
		t := kit.Table("context", "in use", "protected", "endpoints")
		for _, c := range all.Contexts {
			kit.AddRow(&t, c.Name, kit.YesOrDash(c.InUse), kit.YesOrDash(c.Protected), strings.Join(c.Endpoints, ","))
		}
		return output.View{Sections: []output.Section{t}}
	}}
}

func newContextShowCmd(f *kit.Factory) *cobra.Command {
	f.Prints("context", "One context: context show, use, add, remove.", contexts.Info{})
	return &cobra.Command{
		Use:               "show [NAME]",
		Short:             "Show a context's settings (the current context by default)",
		Example:           "  tidalctl context show\n  tidalctl context show prod -o json",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: f.OfferContexts().First,
		RunE: func(_ *cobra.Command, args []string) error {
			const notShown = "the context could not be shown"
			name := strings.Join(args, "")
			if name == "" {
				var err error
				name, err = f.ContextInUse()
				if err != nil {
					return ctl.Failed(notShown, err)
				}
			}
			_, c, err := findContext(f, name)
			if err != nil {
				return ctl.Failed(notShown, err)
			}
			return f.Finish(contextDocument(c))
		},
	}
}

func findContext(f *kit.Factory, name string) (contexts.List, contexts.Info, error) {
	all, err := f.Selection().List()
	if err != nil {
		return all, contexts.Info{}, err
	}
	c, err := all.Named(name)
	return all, c, err
}

func contextDocument(c contexts.Info) output.Document {
	return output.Document{Kind: "context", Value: c, Names: []string{c.Name}, View: func(bool) output.View {
		return output.View{Sections: []output.Section{kit.Details(
			"context", c.Name, "in use", kit.YesOrDash(c.InUse), "protected", kit.YesOrDash(c.Protected), "endpoints", strings.Join(c.Endpoints, ","),
			"token file", c.TokenFile, "CA file", c.CAFile, "certificate file", c.CertFile, "key file", c.KeyFile, "backup store", c.Backup,
		)}}
	}}
}

func newContextUseCmd(f *kit.Factory) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "use NAME",
		Short: "Make a context the default",
		Long: `Make a context the default in all terminals. This sets current_context in the contexts file
and preserves your comments. To switch only one terminal, set TIDALCTL_CONTEXT instead.
Changing a protected cluster still requires -c NAME.`,
		Example:           "  tidalctl context use stage",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.OfferContexts().First,
		RunE: func(_ *cobra.Command, args []string) error {
			all, c, err := findContext(f, args[0])
			if err == nil {
				err = all.Use(c.Name)
			}
			if err != nil {
				return ctl.Failed("the default context was not changed", err)
			}
			c.InUse = noteDefault(f, c.Name) || c.InUse
			return f.Finish(contextDocument(c))
		},
	}
	return f.WithPreview(cmd, func(_ context.Context, args []string) ([]api.Check, error) {
		all, c, err := findContext(f, args[0])
		return []api.Check{kit.Effect("current_context in %s would change from %s to %s", all.File, cmp.Or(all.Current, "none"), c.Name)}, err
	})
}
