package cluster

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewHistoryCmd returns the "tidalctl history" command.
func NewHistoryCmd(f *kit.Factory) *cobra.Command {
	f.Prints("history", "Leadership and membership changes: history.", historyAnswer{})
	return kit.AcceptList(&cobra.Command{
		Use:   "history",
		Short: "Show leadership and membership changes",
		Long: `Show leadership and membership changes since the members started, oldest first. A change
recorded by several members appears once. The output lists any members that did not
respond.`,
		Hidden:      true, // superseded by "events", but kept for scripts
		Example:     "  tidalctl history\n  tidalctl history -o json",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return kit.Read(cmd, f, "the history could not be read", (*client.Client).History, historyDocument)
		},
	})
}

// historyAnswer is the output of "history".
type historyAnswer struct {
	api.History
	kit.ClusterHealth
}

// Incomplete implements kit.Partial.
func (a historyAnswer) Incomplete() (reasons []string) {
	for _, member := range a.Missing {
		reasons = append(reasons, "no response from "+member+": changes that only it has recorded are missing")
	}
	return reasons
}

func historyDocument(h api.History, _ client.Source, s *api.Status) output.Document {
	a := historyAnswer{h, kit.HealthOf(s)}
	return output.Document{Kind: "history", Value: a, Names: kit.NamesOf(h.Events, func(e api.Event) string { return e.Member + "/" + e.ID }), View: func(bool) output.View {
		t := kit.Table("time", "seen by", "kind", "what")
		for _, e := range h.Events {
			kit.AddRow(&t, e.At.Format(time.RFC3339), e.Member, e.Kind, e.Text)
		}
		return kit.Head(s, t)
	}}
}
