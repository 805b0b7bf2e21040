package data

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

func newRulesSetCmd(f *kit.Factory) *cobra.Command {
	var flags ruleFlags
	cmd := &cobra.Command{
		Use:   "set RULE",
		Short: "Create or change a rule, after a preview",
		Long: `Create or change a merchandising rule. The command shows the first page of results before and
after the change, and asks before it saves the rule. A rule needs --query, --filter or both,
and at least one of --pin, --hide and --boost.

In an existing rule, each flag replaces its field and the other fields stay, so --until alone
extends a campaign, and --pin replaces all pins. --unset clears a field. If the rule is changed
elsewhere after the preview, nothing is saved and the command exits with 6.

A time without a zone is in UTC, and a date means its first moment, so --until 2030-02-01 ends
with January. A duration counts from now. A scheduled rule is previewed as of its beginning.

` + marksHelp,
		Example: `  tidalctl rules set heist-week --query heist --pin m1912:1 --hide m1234
  tidalctl rules set heist-week --from 2030-02-01 --until 2030-02-08
  tidalctl rules set heist-week --unset until --dry-run
  tidalctl rules set dramas --filter genre:Drama --boost 'rating:8..^2' --yes`,
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              oneRule,
		ValidArgsFunction: completeRules(f),
	}
	flags.register(cmd)

	return changesRule(f, cmd, saving, func(now time.Time) (ruleRevision, error) {
		edit, err := flags.parse(cmd.Flags().Changed, now)
		return func(settings api.CollectionAnswer, name string) (*api.Rule, error) {
			rule := edit.applyTo(ruleIn(settings, name))
			return &rule, checkRule(rule)
		}, err
	})
}
