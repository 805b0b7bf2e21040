package kit

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// Offer is a word that a completion suggests, with its description.
type Offer struct{ Name, About string }

// Names returns the names of one kind; none after an error. ctx ends with the budget of a completion.
type Names func(ctx context.Context) []Offer

// plainWord matches the names that are offered. Users choose many of them, and the scripts of shells expand what they get, so
// a name with a character that means something to a shell or a terminal is left out.
var plainWord = regexp.MustCompile(`^[\pL\pN_./][\pL\pN_.:@/=,+-]*$`)

// Offerable reports whether a completion may suggest a name.
func Offerable(name string) bool { return plainWord.MatchString(name) }

// Suggest returns the result of a completion: the names that are not taken, each after prefix.
func (n Names) Suggest(cmd *cobra.Command, prefix string, taken ...string) (all []cobra.Completion, _ cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionBudget)
	defer cancel()
	for _, o := range n(ctx) {
		switch {
		case !Offerable(o.Name) || slices.Contains(taken, o.Name):
		case o.About == "":
			all = append(all, prefix+o.Name)
		default:
			all = append(all, cobra.CompletionWithDesc(prefix+o.Name, words.Clean(o.About, true)))
		}
	}
	return all, cobra.ShellCompDirectiveNoFileComp
}

// First is the ValidArgsFunction of a command whose first argument is one of the names.
func (n Names) First(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return n.Suggest(cmd, "")
}

// Complete offers the names as the values of flags that cmd has.
func (n Names) Complete(cmd *cobra.Command, flags ...string) { n.CompleteList(cmd, "", flags...) }

// CompleteList is Complete for flags whose values are lists, with any of the separators between two names.
func (n Names) CompleteList(cmd *cobra.Command, separators string, flags ...string) {
	for _, flag := range flags {
		CompleteFlag(cmd, flag, func(cmd *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
			done := typed[:strings.LastIndexAny(typed, separators)+1]
			return n.Suggest(cmd, done, strings.FieldsFunc(done, func(r rune) bool { return strings.ContainsRune(separators, r) })...)
		})
	}
}

// FirstArgument limits a completion to the first argument of a command.
func FirstArgument(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, args, typed)
	}
}

// Files leaves the completion to the shell, which offers the names of files.
func Files(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveDefault
}

// FlagFiles lets the shell complete flags that cmd has with the names of files.
func FlagFiles(cmd *cobra.Command, flags ...string) {
	for _, flag := range flags {
		CompleteFlag(cmd, flag, Files)
	}
}

// FlagWords offers the values of a flag that cmd has.
func FlagWords(cmd *cobra.Command, flag string, values ...cobra.Completion) {
	CompleteFlag(cmd, flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
}

// CompleteFlag sets the completion of a flag that cmd has.
func CompleteFlag(cmd *cobra.Command, flag string, offer cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(flag, offer); err != nil {
		panic(err) // there is no such flag
	}
}

// Offers returns an offer for each element of a list.
func Offers[T any](list []T, describe func(T) (name, about string)) []Offer {
	all := make([]Offer, len(list))
	for i, one := range list {
		all[i].Name, all[i].About = describe(one)
	}
	return all
}

// Fixed returns names that are known in advance.
func Fixed(names ...string) Names {
	return func(context.Context) []Offer {
		return Offers(names, func(name string) (string, string) { return name, "" })
	}
}

// FromCluster returns the names that ask reads from the cluster.
func (f *Factory) FromCluster(ask func(context.Context, *client.Client) ([]Offer, error)) Names {
	return func(ctx context.Context) []Offer {
		c, err := f.Client(completionBudget)
		if err != nil {
			return nil
		}
		all, err := ask(ctx, c)
		if err != nil {
			return nil
		}
		return all
	}
}

// OfferMembers returns the names of the members.
func (f *Factory) OfferMembers() Names {
	return func(ctx context.Context) []Offer {
		return Offers(completionMembers(ctx, f), func(m Candidate) (string, string) {
			about, _ := AnyMember(m)
			return m.Name, about
		})
	}
}

// OfferCollections returns the names of the collections.
func (f *Factory) OfferCollections() Names {
	return f.FromCluster(func(ctx context.Context, c *client.Client) ([]Offer, error) {
		all, _, err := c.Collections(ctx)
		return Offers(all.Collections, func(c api.CollectionSize) (string, string) { return c.Name, words.Count(c.Items) + " items" }), err
	})
}

// OfferContexts returns the names of the contexts.
func (f *Factory) OfferContexts() Names {
	return func(context.Context) []Offer {
		all, _ := f.Contexts() // a file that cannot be read has none
		return Offers(all.Contexts, func(c ctl.ContextInfo) (string, string) { return c.Name, "" })
	}
}
