package hosts

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// answer is the output of this package's commands. It contains no secrets.
type answer struct {
	// Done is set if nothing is left to do.
	Done    bool          `json:"done"`
	Members []job.Outcome `json:"members"`

	// KeyFile is the absolute path of the file that holds a newly issued key's secret.
	KeyFile string `json:"key_file,omitempty"`
	// Renewed lists the members that got a new certificate. NextDue is when the next renewal is due.
	Renewed []string   `json:"renewed,omitempty"`
	NextDue *time.Time `json:"next_due,omitempty"`
	// Restarted lists the members that were restarted. RestartPending lists the members that still need a
	// restart to apply their settings.
	Restarted      []string `json:"restarted,omitempty"`
	RestartPending []string `json:"restart_pending,omitempty"`

	// headline summarizes the result once the command is done.
	headline string
	// showsWays adds a column with each host's connection command to the table.
	showsWays bool
}

// left returns the members for which something is left to do.
func (a answer) left() []job.Outcome {
	return slices.DeleteFunc(slices.Clone(a.Members), job.Outcome.Done)
}

func (a answer) document() output.Document {
	return output.Document{Kind: "hosts", Value: a, Names: namesOf(a.Members), View: func(bool) output.View {
		t := kit.AdviceTable("member", "host", "state", "changed", "detail")
		if a.showsWays {
			t = kit.AdviceTable("member", "host", "state", "via", "detail")
		}
		for _, o := range a.Members {
			kit.AddRow(&t, o.Member, o.Host, string(o.State), a.fourthCell(o), detailOf(o))
		}

		v := output.View{Sections: []output.Section{t}}
		if a.Done {
			v.Headline = a.headline
		}
		if a.Done && len(a.RestartPending) > 0 {
			v.Notes = []string{"new settings take effect after a restart of " + strings.Join(a.RestartPending, ", ") + ": tidalctl rolling restart"}
		}
		return v
	}}
}

func (a answer) fourthCell(o job.Outcome) string {
	switch {
	case a.showsWays:
		return o.Via
	case slices.Contains(a.Restarted, o.Member):
		return "restarted"
	case o.Changed:
		return "yes"
	}
	return "no"
}

func detailOf(o job.Outcome) string {
	if o.Detail == "" && len(o.Edited) > 0 {
		return strings.Join(o.Edited, " and ") + " was edited on this host"
	}
	return cmp.Or(o.Detail, "-")
}

func namesOf(outcomes []job.Outcome) []string {
	return kit.NamesOf(outcomes, func(o job.Outcome) string { return o.Member })
}

// describe returns the members with their details, for an error.
func describe(outcomes []job.Outcome) string {
	return strings.Join(kit.NamesOf(outcomes, func(o job.Outcome) string { return o.Member + ": " + cmp.Or(o.Detail, string(o.State)) }), "; ")
}
