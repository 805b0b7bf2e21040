package verbs

import (
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/words"
)

// offer is a word that a completion suggests, with its description.
type offer struct{ name, about string }

// nameSource returns the names of one kind; none after an error. ctx ends with the budget of a completion.
type nameSource func(ctx context.Context) []offer

// completeNames sets the completion of the arguments and flags that take names, for the commands in all. The table is in one
// place so that a gap is easy to see. Arguments that are members depend on the command, which sets them itself.
func completeNames(f *ctl.Factory, all []*cobra.Command) {
	var (
		members     = offeredMembers(f)
		shards      = fromCluster(f, shardNames)
		feeds       = fromCluster(f, feedNames)
		ownFeeds    = without(feeds, api.DefaultFeed)
		collections = fromCluster(f, collectionNames)
		clusters    = fromCluster(f, clusterNames)
		operations  = fromCluster(f, operationNames)
		kinds       = fixed(api.KindItem, api.KindEmbedding, api.KindSignal, api.KindHardNeg, api.KindDelete, api.KindSchema, api.KindTotals, api.KindDeleteUser, api.KindDeleteCollection)
		modes       = fixed(api.ModeThroughput, api.ModeLowLatency)
	)
	table := map[string]cobra.CompletionFunc{
		"backup copy":                  completeBackup(f),
		"backup list":                  firstArgument(completeStore(f)),
		"backup prune":                 firstArgument(completeStore(f)),
		"backup restore":               firstArgument(completeBackup(f)),
		"backup save":                  firstArgument(completeStore(f)),
		"backup follow":                firstArgument(completeStore(f)),
		"backup verify":                completeStoreAndID(f),
		"bench --collection":           oneOf(collections),
		"collections delete":           firstArgument(oneOf(collections)),
		"collections delete --confirm": oneOf(collections),
		"collections set":              firstArgument(oneOf(collections)),
		"collections show":             firstArgument(oneOf(collections)),
		"context show":                 firstArgument(oneOf(contextNames(f))),
		"context use":                  firstArgument(oneOf(contextNames(f))),
		"docs man --dir":               files,
		"drill run --backup":           completeBackup(f),
		"drill run --junit":            files,
		"feeds create":                 firstArgument(oneOf(ownFeeds)),
		"feeds create --after":         oneOf(fixed(api.AfterSnapshot)),
		"feeds create --collection":    several(collections, ","),
		"feeds create --kind":          several(kinds, ","),
		"feeds create --mode":          oneOf(modes),
		"feeds follow":                 firstArgument(oneOf(func(ctx context.Context) []offer { return append(ownFeeds(ctx), offer{api.DefaultFeed, "all changes"}) })),
		"feeds follow --collection":    oneOf(collections),
		"feeds follow --kind":          several(kinds, ","),
		"feeds follow --mode":          oneOf(modes),
		"feeds forward":                firstArgument(oneOf(ownFeeds)),
		"feeds forward --header-file":  files,
		"feeds forward --secret-file":  files,
		"feeds pause":                  firstArgument(oneOf(ownFeeds)),
		"feeds remove":                 firstArgument(oneOf(ownFeeds)),
		"feeds remove --confirm":       oneOf(ownFeeds),
		"feeds resume":                 firstArgument(oneOf(ownFeeds)),
		"feeds rewind":                 firstArgument(oneOf(ownFeeds)),
		"feeds show":                   firstArgument(oneOf(feeds)),
		"fleet events":                 firstArgument(oneOf(clusters)),
		"fleet forget":                 firstArgument(oneOf(clusters)),
		"fleet forget --confirm":       oneOf(clusters),
		"members remove --confirm":     oneOf(members),
		"members remove --override":    oneOf(fixed("rest_reachable", "last_copy")),
		"members replace --confirm":    oneOf(members),
		"members replace --override":   oneOf(fixed("lost")),
		"ops show":                     firstArgument(oneOf(operations)),
		"ops wait":                     firstArgument(oneOf(operations)),
		"partition --confirm":          several(members, ",/"),
		"partition --isolate":          several(members, ","),
		"partition --split":            several(members, ",/"),
		"quarantine clear --confirm":   oneOf(members),
		"recover apply":                firstArgument(files),
		"recover apply --confirm":      oneOf(members),
		"recover plan --inspection":    files,
		"recover plan --out":           files,
		"reseed --confirm":             oneOf(members),
		"reseed --from":                otherThanArguments(members),
		"reseed --shard":               oneOf(shards),
		"search --collection":          oneOf(collections),
		"shards reset":                 firstArgument(oneOf(shards)),
		"shards reset --confirm":       oneOf(shards),
		"top --record":                 files,
		"top --replay":                 files,
		"verify --confirm":             oneOf(members),
		"verify --trust":               oneOf(members),
		"wait --for":                   oneOf(conditionNames(members)),
	}
	for _, kind := range []string{"items", "signals", "embeddings"} {
		table["import "+kind] = firstArgument(files)
		table["import "+kind+" --collection"] = oneOf(collections)
		table["import "+kind+" --refused"] = files
	}
	for place, complete := range table {
		path, flag, isFlag := strings.Cut(place, " --")
		if cmd := commandAt(all, path); isFlag {
			completeFlag(cmd, flag, complete)
		} else {
			cmd.ValidArgsFunction = complete
		}
	}
}

// plainWord matches the names that are offered. Users choose many of them, and the scripts of shells expand what they get, so
// a name with a character that means something to a shell or a terminal is left out.
var plainWord = regexp.MustCompile(`^[\pL\pN_./][\pL\pN_.:@/=,+-]*$`)

// suggest returns the names of source that are not taken, each after prefix.
func suggest(cmd *cobra.Command, source nameSource, prefix string, taken []string) (all []cobra.Completion, _ cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionBudget)
	defer cancel()
	for _, o := range source(ctx) {
		switch {
		case !plainWord.MatchString(o.name) || slices.Contains(taken, o.name):
		case o.about == "":
			all = append(all, prefix+o.name)
		default:
			all = append(all, cobra.CompletionWithDesc(prefix+o.name, words.Clean(o.about, true)))
		}
	}
	return all, cobra.ShellCompDirectiveNoFileComp
}

func oneOf(source nameSource) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return suggest(cmd, source, "", nil)
	}
}

func otherThanArguments(source nameSource) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return suggest(cmd, source, "", args)
	}
}

// several completes the last name of a list, in which any of the separators stands between names.
func several(source nameSource, separators string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		done := typed[:strings.LastIndexAny(typed, separators)+1]
		return suggest(cmd, source, done, strings.FieldsFunc(done, func(r rune) bool { return strings.ContainsRune(separators, r) }))
	}
}

func firstArgument(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, args, typed)
	}
}

// files leaves the completion to the shell.
func files(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveDefault
}

func offersOf[T any](list []T, describe func(T) offer) []offer {
	all := make([]offer, len(list))
	for i, one := range list {
		all[i] = describe(one)
	}
	return all
}

func fixed(names ...string) nameSource {
	return func(context.Context) []offer {
		return offersOf(names, func(name string) offer { return offer{name: name} })
	}
}

func without(source nameSource, name string) nameSource {
	return func(ctx context.Context) []offer {
		return slices.DeleteFunc(source(ctx), func(o offer) bool { return o.name == name })
	}
}

func fromCluster(f *ctl.Factory, ask func(context.Context, *client.Client) ([]offer, error)) nameSource {
	return func(ctx context.Context) []offer {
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

func offeredMembers(f *ctl.Factory) nameSource {
	return func(ctx context.Context) []offer {
		return offersOf(completionMembers(ctx, f), func(m completionMember) offer {
			about, _ := anyMember(m)
			return offer{m.Name, about}
		})
	}
}

func conditionNames(members nameSource) nameSource {
	return func(ctx context.Context) []offer {
		all := fixed("healthy", "leader")(ctx)
		for _, m := range members(ctx) {
			all = append(all, offer{name: "leader=" + m.name})
			for _, role := range []string{api.RoleVoter, viewmodel.RoleName(api.RoleNonVoter), api.RoleLearner, api.RoleRemoved, "ready"} {
				all = append(all, offer{name: "member=" + m.name + ":" + role})
			}
		}
		return all
	}
}

func shardNames(ctx context.Context, c *client.Client) ([]offer, error) {
	s, _, err := c.Status(ctx)
	return offersOf(s.Shards, func(x api.Shard) offer {
		return offer{strconv.Itoa(x.Shard), "on " + strings.Join(namesOf(x.Copies, func(c api.ShardCopy) string { return c.Member }), ", ")}
	}), err
}

func feedNames(ctx context.Context, c *client.Client) ([]offer, error) {
	all, _, err := c.Feeds(ctx)
	return offersOf(all.Feeds, func(f api.Feed) offer { return offer{f.Name, f.State} }), err
}

func collectionNames(ctx context.Context, c *client.Client) ([]offer, error) {
	all, _, err := c.Collections(ctx)
	return offersOf(all.Collections, func(c api.CollectionSize) offer { return offer{c.Name, words.Count(c.Items) + " items"} }), err
}

func clusterNames(ctx context.Context, c *client.Client) ([]offer, error) {
	s, _, err := c.FleetStatus(ctx, client.FleetQuery{Limit: api.MaxFleetRowsLimit})
	return offersOf(s.Rows, func(e api.ClusterEvent) offer { return offer{e.Cluster, e.Health} }), err
}

func operationNames(ctx context.Context, c *client.Client) ([]offer, error) {
	all, _, err := c.Operations(ctx)
	all = slices.DeleteFunc(all, func(op api.Operation) bool { return op.DryRun })
	return offersOf(all, func(op api.Operation) offer {
		return offer{op.Op, strings.TrimSpace(op.Verb+" "+op.Target) + ", " + op.State}
	}), err
}

func contextNames(f *ctl.Factory) nameSource {
	return func(context.Context) []offer {
		all, _ := f.Contexts() // a file that cannot be read has none
		return offersOf(all.Contexts, func(c ctl.ContextInfo) offer { return offer{name: c.Name} })
	}
}

func backupNames(place string) nameSource {
	return func(ctx context.Context) []offer {
		store, err := openStore(place)
		if err != nil {
			return nil
		}
		all, _ := backup.List(ctx, store) // what can be read is offered
		return offersOf(all, func(b backup.Backup) offer {
			return offer{b.Short(), "taken " + b.TakenAt.UTC().Format("2006-01-02 15:04Z")}
		})
	}
}

// completeStore offers the store of the context while it fits what was typed, and otherwise files.
func completeStore(f *ctl.Factory) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if store := f.Backups(); plainWord.MatchString(store) && strings.HasPrefix(store, typed) {
			return suggest(cmd, fixed(store), "", nil)
		}
		return files(cmd, args, typed)
	}
}

// completeBackup completes STORE or STORE@ID.
func completeBackup(f *ctl.Factory) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if at := strings.LastIndex(typed, "@"); at > 0 {
			return suggest(cmd, backupNames(typed[:at]), typed[:at+1], nil)
		}
		return completeStore(f)(cmd, args, typed)
	}
}

// completeStoreAndID completes the arguments STORE ID.
func completeStoreAndID(f *ctl.Factory) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) == 1 {
			return suggest(cmd, backupNames(args[0]), "", nil)
		}
		return firstArgument(completeStore(f))(cmd, args, typed)
	}
}
