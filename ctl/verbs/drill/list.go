package drill

import (
	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/runbooks"
)

func newDrillListCmd(f *kit.Factory) *cobra.Command {
	f.Prints("drills", "The built-in drills: drill list.", drillsAnswer{})
	return &cobra.Command{
		Use:         "list",
		Short:       "List the built-in drills",
		Long:        "List the built-in drills and what each one demonstrates. IN ALL marks the drills that \"drill run all\" runs.",
		Example:     "  tidalctl drill list\n  tidalctl drill list -o wide",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE:        func(*cobra.Command, []string) error { return f.Finish(drillsDocument()) },
	}
}

// drillsAnswer is what drill list prints.
type drillsAnswer struct {
	Drills []drillRow `json:"drills"`
}

type drillRow struct {
	Name    string `json:"name"`
	Goal    string `json:"goal"`
	InAll   bool   `json:"in_all"`  // drill run all runs it
	Command string `json:"command"` // the command line that runs it
}

func drillsDocument() output.Document {
	var a drillsAnswer
	all := runbooks.Drills()
	for i, d := range append(all, drillsAlone()...) {
		a.Drills = append(a.Drills, drillRow{d.Name, d.Goal, i < len(all), d.Runs})
	}
	return output.Document{Kind: "drills", Value: a, Names: kit.NamesOf(a.Drills, func(d drillRow) string { return d.Name }), View: func(wide bool) output.View {
		t := kit.AdviceTable("drill", "in all", "goal")
		if wide {
			kit.AddColumns(&t, "command")
		}
		for _, d := range a.Drills {
			row := []string{d.Name, kit.YesOrDash(d.InAll), d.Goal, d.Command}
			kit.AddRow(&t, row[:len(t.Columns)]...)
		}
		return output.View{Sections: []output.Section{t}}
	}}
}
