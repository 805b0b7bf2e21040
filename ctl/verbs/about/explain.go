package about

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// explanationsAnswer lists what codes mean.
type explanationsAnswer struct {
	Explanations []api.Explanation `json:"explanations"`
}

// NewExplainCmd makes "tidalctl explain".
func NewExplainCmd(f *kit.Factory) *cobra.Command {
	f.Prints("explanation", "The explanation of a code: explain CODE.", api.Explanation{})
	f.Prints("explanations", "The list of codes: explain.", explanationsAnswer{})
	return &cobra.Command{
		Use:   "explain [CODE]",
		Short: "Explain an error or check code, or list all codes",
		Long: `Explain a code and suggest what to do about it, or list all codes. This covers HTTP errors,
doctor checks, status advice, quarantine reasons, rejected connections between members,
tidald startup failures and common tidalctl errors. No cluster is needed.`,
		Example:           "  tidalctl explain amnesia\n  tidalctl explain",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeCodes,
		RunE: func(_ *cobra.Command, args []string) error {
			// Every start of tidalctl makes all commands, so the explanations are collected only here.
			all := explanations()
			var names []string
			for _, x := range all {
				names = append(names, x.Code)
			}

			if len(args) == 0 {
				return f.Printer().Print(explanationsDocument(all, names))
			}
			i := slices.Index(names, args[0])
			if i < 0 {
				return ctl.Failed("the code was not found", &cmderr.NotFoundError{Kind: "code", Name: args[0], Nearest: api.Nearest(args[0], names), Try: []string{"tidalctl explain"}})
			}
			return f.Printer().Print(explanationDocument(all[i]))
		},
	}
}

func completeCodes(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var codes []cobra.Completion
	for _, x := range explanations() {
		codes = append(codes, cobra.CompletionWithDesc(x.Code, x.Title))
	}
	return codes, cobra.ShellCompDirectiveNoFileComp
}

func explanationsDocument(all []api.Explanation, names []string) output.Document {
	return output.Document{Kind: "explanations", Value: explanationsAnswer{all}, Names: names, View: func(bool) output.View {
		t := kit.Table("code", "about", "means")
		for _, x := range all {
			kit.AddRow(&t, x.Code, strings.Join(x.About, ", "), x.Title)
		}
		return output.View{Sections: []output.Section{t}}
	}}
}

func explanationDocument(x api.Explanation) output.Document {
	return output.Document{Kind: "explanation", Value: x, Names: []string{x.Code}, View: func(bool) output.View {
		v := output.View{Headline: x.Code + ": " + x.Title, Notes: strings.Split(words.Wrap(x.Means, noteWidth), "\n")}
		for _, line := range x.Try {
			v.Notes = append(v.Notes, "  try  "+line)
		}
		return v
	}}
}

// noteWidth is how long a line of running text is at most, in characters.
const noteWidth = 96
