package verbs

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/schema"
)

// releasedOrder is the order in which "tidalctl schema" has always listed these kinds. A new kind needs no entry: it follows
// them, by name.
const releasedOrder = `status doctor members member events collections collection feeds feed fleet fleet-key cluster-events wait promote
partition heal faults drill drills rolling-restart dry-run operations reseed verify shards upgrade shard-reset
quarantine backup backup-list backup-verify backup-restore backup-prune cleared member-change join why reconcile
operation recover-plan recovered items item deleted-items user deleted-user recommendation search import export transfer
bench contexts context version explanation explanations schemas error`

// kindsOf returns the declared kinds in the order in which they are listed.
func kindsOf(f *kit.Factory) []string {
	released := strings.Fields(releasedOrder)
	newer := slices.DeleteFunc(slices.Sorted(maps.Keys(f.Schemas)), func(kind string) bool { return slices.Contains(released, kind) })
	return append(released, newer...)
}

func newSchemaCmd(f *kit.Factory) *cobra.Command {
	f.Prints("schemas", "The available document kinds: schema.", schemasAnswer{})
	return kit.AcceptList(&cobra.Command{
		Use:   "schema [KIND]",
		Short: "Print the JSON Schema for a command's output",
		Long: `Print the JSON Schema for one kind of output document, or list the kinds. Every document
printed with -o json includes its schema name. Fields and enum values may be added within
a schema version, so your code must tolerate unknown ones.`,
		Example:     "  tidalctl schema\n  tidalctl schema status > status.schema.json",
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.MaximumNArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
			describe := func(kind string) string { return cobra.CompletionWithDesc(kind, f.Schemas[kind].Means) }
			return kit.NamesOf(kindsOf(f), describe), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			out, kinds := f.Printer(), kindsOf(f)
			if len(args) == 0 {
				return out.Print(schemasDocument(f, kinds))
			}
			i := slices.IndexFunc(kinds, func(kind string) bool { return kind == args[0] || output.Schema(kind) == args[0] })
			if i < 0 {
				return ctl.Failed("the schema was not found", &cmderr.NotFoundError{Kind: "schema", Name: args[0], Nearest: api.Nearest(args[0], kinds), Try: []string{"tidalctl schema"}})
			}
			if out.Format.Name == output.Table || out.Format.Name == output.Wide {
				out.Format.Name = output.JSON // there is no table of it
			}
			k, id := f.Schemas[kinds[i]], output.Schema(kinds[i])
			return out.Print(output.Document{Value: schema.Document(id, k.Means, k.Value), Names: []string{id}})
		},
	})
}

// schemasAnswer lists the kinds.
type schemasAnswer struct {
	Schemas []schemaRow `json:"schemas"`
}

type schemaRow struct {
	Kind  string `json:"kind"`
	ID    string `json:"id"` // the first field of a document of the kind
	Means string `json:"means"`
}

func schemasDocument(f *kit.Factory, kinds []string) output.Document {
	var a schemasAnswer
	for _, kind := range kinds {
		a.Schemas = append(a.Schemas, schemaRow{kind, output.Schema(kind), f.Schemas[kind].Means})
	}
	return output.Document{Kind: "schemas", Value: a, Names: kinds, View: func(bool) output.View {
		t := kit.Table("kind", "schema", "means")
		for _, row := range a.Schemas {
			kit.AddRow(&t, row.Kind, row.ID, row.Means)
		}
		return output.View{Sections: []output.Section{t}}
	}}
}
