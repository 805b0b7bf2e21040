package kit

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/daemon/api"
)

// Offer is a shell completion candidate and its description.
type Offer struct{ Name, About string }

// Names returns the completion candidates for one kind of object, or nil on error. ctx expires when the
// completion's time budget runs out.
type Names func(ctx context.Context) []Offer

// plainWord matches names that are safe to offer. Many names are user-supplied, and completion scripts expand
// their input, so names with shell metacharacters or terminal control characters are excluded.
var plainWord = regexp.MustCompile(`^[\pL\pN_./][\pL\pN_.:@/=,+-]*$`)

// Offerable reports whether name is safe to offer as a completion.
func Offerable(name string) bool { return plainWord.MatchString(name) }

// Suggest returns the names that are not in taken as completions, each with prefix prepended.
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

// Complete registers the names as completions for the given flags of cmd.
func (n Names) Complete(cmd *cobra.Command, flags ...string) { n.CompleteList(cmd, "", flags...) }

// CompleteList is like Complete for flags that take a list, delimited by any of the characters in separators.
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

// Files falls back to the shell's own file name completion.
func Files(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveDefault
}

// FlagFiles enables file name completion for the given flags of cmd.
func FlagFiles(cmd *cobra.Command, flags ...string) {
	for _, flag := range flags {
		CompleteFlag(cmd, flag, Files)
	}
}

// FlagWords registers a fixed set of values as the completions for flag.
func FlagWords(cmd *cobra.Command, flag string, values ...cobra.Completion) {
	CompleteFlag(cmd, flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
}

// CompleteFlag registers offer as the completion function for flag. It panics if cmd has no such flag.
func CompleteFlag(cmd *cobra.Command, flag string, offer cobra.CompletionFunc) {
	ctl.CompleteFlag(cmd, flag, offer)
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
		all, _ := f.Selection().List() // If the file is unreadable, offer nothing.
		return Offers(all.Contexts, func(c contexts.Info) (string, string) { return c.Name, "" })
	}
}
