package verbs

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/bench"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/schema"
)

// documentKind is one row of the table of documents that tidalctl prints.
type documentKind struct {
	Kind  string
	Means string
	Value any // its Go type
}

// documentKinds returns the whole table. A document of another kind must not be printed.
func documentKinds() []documentKind {
	return []documentKind{
		{"status", "The status of the cluster: status, top --once.", api.Status{}},
		{"doctor", "The checks of a cluster, with limits: doctor.", doctorAnswer{}},
		{"members", "The members and their addresses: members list.", membersAnswer{}},
		{"member", "One member with its status: members show.", memberAnswer{}},
		{"events", "One event: events.", seenEvent{}},
		{"collections", "The collections with their sizes: collections list.", collectionsAnswer{}},
		{"collection", "One collection with its settings: collections show, create, set, delete.", collectionAnswer{}},
		{"feeds", "Change feeds: feeds list, and the feed that a command has changed.", feedsAnswer{}},
		{"feed", "One change feed with its settings: feeds show.", feedAnswer{}},
		{"fleet", "The health of the clusters of an event hub: fleet status.", api.FleetStatus{}},
		{"fleet-key", "A key that can only publish events of some clusters: fleet key.", api.FleetKey{}},
		{"cluster-events", "The events of a cluster, the newest first: fleet events, fleet forget.", api.ClusterHistory{}},
		{"wait", "A condition that has become true: wait.", waitAnswer{}},
		{"promote", "A transfer of leadership, or its checks: promote, leader transfer.", promotedAnswer{}},
		{"partition", "A partition, or its checks: partition.", partitionedAnswer{}},
		{"heal", "Faults that were ended: heal.", healedAnswer{}},
		{"faults", "The active faults: faults list.", faultsAnswer{}},
		{"drill", "Drills and their steps: drill run.", drillAnswer{}},
		{"drills", "The built-in drills: drill list.", drillsAnswer{}},
		{"rolling-restart", "The steps of a rolling restart: rolling restart.", rollingAnswer{}},
		{"dry-run", "The checks of a command that has no document for them, or that would fail: --dry-run.", dryRunAnswer{}},
		{"operations", "The operations: ops list.", operationsAnswer{}},
		{"reseed", "A member whose data was replaced, or the checks for it: reseed.", reseedAnswer{}},
		{"verify", "The digests of the members' states: verify.", verifyAnswer{}},
		{"shards", "The shards of sharded collections, and the members that hold them: shards.", shardsAnswer{}},
		{"upgrade", "The versions of the members, and the capabilities that wait: upgrade status, upgrade finalize.", upgradeAnswer{}},
		{"shard-reset", "A shard that began again without its items: shards reset.", shardResetAnswer{}},
		{"quarantine", "Quarantined replicas, and old data: quarantine show.", quarantineAnswer{}},
		{"backup", "A backup that was saved: backup save, backup copy.", savedBackup{}},
		{"backup-list", "The backups in a directory: backup list.", backupList{}},
		{"backup-verify", "Damaged files of backups: backup verify.", verifiedBackups{}},
		{"backup-restore", "The steps of a restore: backup restore.", restorePlan{}},
		{"backup-prune", "Backups that were removed: backup prune.", prunedBackups{}},
		{"cleared", "Old data that was removed: quarantine clear.", clearedAnswer{}},
		{"member-change", "A change of the membership, or its checks: members promote, demote, remove, replace.", memberChangeAnswer{}},
		{"join", "A member that has joined or is joining: join.", joinAnswer{}},
		{"why", "The checks for what a member can do: why.", whyAnswer{}},
		{"history", "Changes of leadership and membership: history.", historyAnswer{}},
		{"reconcile", "An exchange of writes that wait for a leader: reconcile.", reconciledAnswer{}},
		{"operation", "One operation: ops show, ops wait, --no-wait.", api.Operation{}},
		{"recover-plan", "A plan for a recovery: recover plan.", planAnswer{}},
		{"recovered", "The result of a recovery: recover apply.", api.RecoverAnswer{}},
		{"items", "A page of the items of a collection: items list.", api.ItemList{}},
		{"item", "One item with the totals of its signals: items show, items set.", api.ItemAnswer{}},
		{"deleted-items", "The number of items that were deleted: items delete.", deletedItems{}},
		{"user", "The interactions and the hidden items of a user: users show.", userAnswer{}},
		{"deleted-user", "A user who was deleted: users delete.", deletedUser{}},
		{"recommendation", "A ranked feed with its reasons: recommend.", recommendation{}},
		{"search", "Items that were found: search.", api.SearchAnswer{}},
		{"import", "How a file was understood, and what became of its rows: import items, signals, embeddings.", importAnswer{}},
		{"export", "A file that was written: export.", exportAnswer{}},
		{"transfer", "Collections that were loaded: import export, copy.", transferAnswer{}},
		{"bench", "The result of a measurement: bench.", bench.Report{}},
		{"contexts", "The named clusters: context list.", ctl.Contexts{}},
		{"context", "One named cluster: context show, context use.", ctl.ContextInfo{}},
		{"version", "The versions of tidalctl and of the members: version.", versionAnswer{}},
		{"explanation", "The explanation of a code: explain CODE.", api.Explanation{}},
		{"explanations", "The list of codes: explain.", explanationsAnswer{}},
		{"schemas", "The kinds of documents: schema.", schemasAnswer{}},
		{"error", "An error, as one line on stderr: every command with -o json.", ctl.ErrorDocument{}},
	}
}

func newSchemaCmd(f *ctl.Factory) *cobra.Command {
	kinds := documentKinds()
	var words, names []string
	for _, k := range kinds {
		words, names = append(words, cobra.CompletionWithDesc(k.Kind, k.Means)), append(names, k.Kind)
	}
	return &cobra.Command{
		Use:   "schema [KIND]",
		Short: "Print the JSON Schema of a kind of document",
		Long: `Print the JSON Schema of a kind of document, or list the kinds. Every document of -o
json contains the name of its schema. Within a version, fields and values of
enumerations can be added, so a reader must accept unknown ones.`,
		Example:           "  tidalctl schema\n  tidalctl schema status > status.schema.json",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp),
		RunE: func(_ *cobra.Command, args []string) error {
			out := f.Printer()
			if len(args) == 0 {
				return out.Print(schemasDocument(kinds, names))
			}
			i := slices.IndexFunc(kinds, func(k documentKind) bool { return k.Kind == args[0] || output.Schema(k.Kind) == args[0] })
			if i < 0 {
				return ctl.Failed("the schema was not found", &ctl.NotFoundError{Kind: "schema", Name: args[0], Nearest: output.Nearest(args[0], names), Try: []string{"tidalctl schema"}})
			}
			if out.Format.Name == output.Table || out.Format.Name == output.Wide {
				out.Format.Name = output.JSON // there is no table of it
			}
			k := kinds[i]
			id := output.Schema(k.Kind)
			return out.Print(output.Document{Value: schema.Document(id, k.Means, k.Value), Names: []string{id}})
		},
	}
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

func schemasDocument(kinds []documentKind, names []string) output.Document {
	var a schemasAnswer
	for _, k := range kinds {
		a.Schemas = append(a.Schemas, schemaRow{k.Kind, output.Schema(k.Kind), k.Means})
	}
	return output.Document{Kind: "schemas", Value: a, Names: names, View: func(bool) output.View {
		t := table("kind", "schema", "means")
		for _, row := range a.Schemas {
			t.Rows = append(t.Rows, []string{row.Kind, row.ID, row.Means})
		}
		return output.View{Sections: []output.Section{t}}
	}}
}
