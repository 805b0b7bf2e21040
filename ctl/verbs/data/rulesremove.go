package data

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

func newRulesRemoveCmd(f *kit.Factory) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "remove RULE",
		Short: "Remove a rule, after a preview",
		Long: `Remove a merchandising rule. The command shows the rule and the first page of results before
and after, and asks before it removes the rule. To end a campaign but keep its rule, use
"rules set" with --until now.`,
		Example:           "  tidalctl rules remove heist-week\n  tidalctl rules remove spring-boots --collection shop --yes",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              oneRule,
		ValidArgsFunction: completeRules(f),
	}
	return changesRule(f, cmd, removing, func(time.Time) (ruleRevision, error) { return withoutRule, nil })
}

// withoutRule is the ruleRevision that removes a rule.
func withoutRule(settings api.CollectionAnswer, name string) (*api.Rule, error) {
	if ruleIn(settings, name) == nil {
		return nil, noSuchRule(settings, name)
	}
	return nil, nil
}
