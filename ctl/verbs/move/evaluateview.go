package move

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/evaluate"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// evaluationAnswer is the output of "evaluate".
type evaluationAnswer struct {
	File    string            `json:"file"`
	Columns map[string]string `json:"columns"` // maps each role, such as "user", to its column
	Events  int               `json:"events"`
	Items   int               `json:"items"`
	Trials  int               `json:"trials"`
	Users   int               `json:"users"` // distinct users in the trials
	// UnknownItems counts the trials whose item had no earlier event, and so could not have been recommended.
	UnknownItems int                 `json:"unknown_items"`
	Settings     []evaluatedSettings `json:"settings"`
	// BestSettings maps each list to the best settings and any that are statistically tied with them.
	BestSettings map[string][]string `json:"best_settings"`
	Warnings     []string            `json:"warnings"`
}

// evaluatedSettings is the result of one replay.
type evaluatedSettings struct {
	Name   string          `json:"name"`
	Schema api.Schema      `json:"schema"`
	Lists  []evaluatedList `json:"lists"`
	// BestLists holds the best list and any that are statistically tied with it.
	BestLists []string `json:"best_lists"`
}

// evaluatedList holds the metrics for one kind of feed, as fractions from 0 to 1.
type evaluatedList struct {
	List     string  `json:"list"`     // personal, popular, trending or similar
	HitRate  float64 `json:"hit_rate"` // fraction of trials with the next item in the top ten
	Margin   float64 `json:"margin"`   // HitRate's margin of error, at 95% confidence
	Coverage float64 `json:"coverage"` // fraction of items that made the top ten in any trial
}

// describeEvaluation builds the command's output. outcomes is indexed by variant and then by list.
func describeEvaluation(r *importRun, plan *evaluate.Plan, variants []variant, outcomes [][]evaluate.Outcome, warnings []string) evaluationAnswer {
	a := evaluationAnswer{
		File: r.in.name, Columns: map[string]string{}, Events: len(plan.Events), Items: plan.Items, Trials: len(plan.Trials), Users: plan.Users(),
		BestSettings: map[string][]string{}, Warnings: append([]string{}, warnings...),
	}
	for role, column := range r.file.Columns {
		a.Columns[string(role)] = column
	}
	for _, trial := range plan.Trials {
		if trial.Unknown {
			a.UnknownItems++
		}
	}
	if a.Users < evaluate.LeastUsers {
		a.Warnings = append(a.Warnings, fmt.Sprintf("the trials cover only %s; at least %d are needed to tell a real difference from noise", words.Plural(a.Users, "user"), evaluate.LeastUsers))
	}

	lists := evaluate.Lists()
	for i, v := range variants {
		s := evaluatedSettings{Name: v.name, Schema: v.schema}
		for j, o := range outcomes[i] {
			rate, margin := plan.Rate(o)
			s.Lists = append(s.Lists, evaluatedList{lists[j], rate, margin, float64(len(o.Shown)) / float64(plan.Items)})
		}
		s.BestLists = kit.NamesOf(plan.Leaders(outcomes[i]), func(j int) string { return lists[j] })
		a.Settings = append(a.Settings, s)
	}

	for j, list := range lists {
		var ofList []evaluate.Outcome
		for i := range variants {
			ofList = append(ofList, outcomes[i][j])
		}
		a.BestSettings[list] = kit.NamesOf(plan.Leaders(ofList), func(i int) string { return variants[i].name })
	}
	return a
}

func evaluationDocument(a evaluationAnswer) output.Document {
	names := kit.NamesOf(a.Settings, func(s evaluatedSettings) string { return s.Name })
	return output.Document{Kind: "evaluation", Value: a, Names: names, View: func(bool) output.View {
		percent := func(share float64) string { return fmt.Sprintf("%.1f %%", 100*share) }
		v := output.View{Headline: fmt.Sprintf("%s for %s, in %s with %s", words.Plural(a.Trials, "trial"), words.Plural(a.Users, "user"),
			words.Plural(a.Events, "event"), words.Plural(a.Items, "item"))}
		if a.UnknownItems > 0 {
			v.Notes = append(v.Notes, fmt.Sprintf("in %s of the trials, the item could not be recommended, because it had no earlier event", percent(float64(a.UnknownItems)/float64(a.Trials))))
		}
		for _, warning := range a.Warnings {
			v.Notes = append(v.Notes, "warning: "+warning)
		}

		table := kit.Table("settings", "list", "next item in first ten>", "margin>", "items covered>")
		var verdicts []string
		for _, s := range a.Settings {
			for _, l := range s.Lists {
				kit.AddRow(&table, s.Name, l.List, percent(l.HitRate), fmt.Sprintf("+/-%.1f", 100*l.Margin), percent(l.Coverage))
			}
			verdicts = append(verdicts, "best list with "+s.Name+": "+winner(s.BestLists))
		}
		for _, list := range evaluate.Lists() {
			if len(a.Settings) > 1 {
				verdicts = append(verdicts, "best settings for the "+list+" list: "+winner(a.BestSettings[list]))
			}
		}
		v.Sections = []output.Section{table, {Lines: verdicts}}
		return v
	}}
}

// winner returns the single entry in leaders, or describes the tie.
func winner(leaders []string) string {
	if len(leaders) == 1 {
		return leaders[0]
	}
	return "none; too close to call between " + strings.Join(leaders, ", ")
}
