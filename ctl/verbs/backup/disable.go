package backup

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
)

const notDisabled = "backups were not turned off"

type disableOptions struct {
	f     *kit.Factory
	store string // empty for all stores
	yes   bool
}

func newBackupDisableCmd(f *kit.Factory) *cobra.Command {
	o := &disableOptions{f: f}
	cmd := &cobra.Command{
		Use:   "disable",
		Short: "Turn off backups and stop alerting on missed ones",
		Long: `Turn off backups to all stores, or with --store, to one of them. The agents stop within
seconds, and doctor and the alerts no longer expect backups. The command never modifies a store,
and the cluster remembers each store's settings for the next "backup enable".

It also stops expecting backups from your own "backup save" and "backup follow" jobs, until one
of them reports again.`,
		Example:     "  tidalctl backup disable\n  tidalctl backup disable --store s3://backups/orders",
		Annotations: ctl.ImpactChange.Annotation(),
		Args:        cobra.NoArgs,
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("store") && o.store == "" {
				return ctl.Failed(notDisabled, kit.BadArgument("--store is empty; check that the shell variable behind it is set"))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd.Context()) },
	}
	cmd.Flags().BoolVar(&o.yes, "yes", false, kit.UsageYes)
	cmd.Flags().StringVar(&o.store, "store", "", "turn off backups to only this `store`, as status names it")
	kit.FlagFiles(cmd, "store")

	return f.WithPreview(cmd, func(ctx context.Context, _ []string) ([]api.Check, error) {
		_, p, err := o.plan(ctx)
		return []api.Check{kit.Effect("%s", p.effect())}, err
	})
}

// disablePlan is what "backup disable" is about to do.
type disablePlan struct {
	store    string // empty for all stores
	policies []api.BackupPolicy
	// report withdraws what the members expect of jobs that are not agents.
	report api.BackupReport
	// othersRemain is set if another store is still backed up afterwards.
	othersRemain bool
}

func (o *disableOptions) plan(ctx context.Context) (*client.Client, disablePlan, error) {
	c, err := o.f.Connect()
	if err != nil {
		return nil, disablePlan{}, err
	}
	s, _, err := c.Status(ctx)
	if err != nil {
		return nil, disablePlan{}, err
	}

	p, err := planDisable(s, o.store)
	return c, p, err
}

// planDisable returns the plan for turning off backups to store, or to all stores if that is empty.
func planDisable(s api.Status, store string) (p disablePlan, _ error) {
	record, _ := s.BackupRecord()
	var active []string
	for _, b := range s.BackupStores() {
		active = append(active, b.Policy.Store)
	}
	known := slices.Clone(active)
	for _, followed := range record.Stores() {
		known = append(known, followed.Store)
		if followed.Following && !slices.Contains(active, followed.Store) {
			active = append(active, followed.Store)
		}
	}

	p.report = api.BackupReport{EveryMS: new(int64(0)), Following: new(false)}
	if store != "" {
		i := slices.IndexFunc(known, func(name string) bool { return name == store || name == stores.Name(store) })
		if i < 0 {
			try := kit.NamesOf(active, func(name string) string { return "tidalctl backup disable --store " + words.Quote(name) })
			return p, &cmderr.NotFoundError{Kind: "backup store", Name: store, Try: try}
		}

		p.store = known[i]
		p.othersRemain = slices.ContainsFunc(active, func(name string) bool { return name != p.store })
		p.report = api.BackupReport{Store: p.store, Retired: true}
		if !p.othersRemain {
			p.report.Following = new(false)
		}
	}

	for _, b := range s.BackupStores() {
		if p.store == "" || b.Policy.Store == p.store {
			p.policies = append(p.policies, b.Policy)
		}
	}
	if len(p.policies) > 0 && !p.othersRemain {
		p.report.EveryMS = new(int64(0))
	}
	return p, nil
}

func (p disablePlan) effect() string {
	names := kit.NamesOf(p.policies, func(policy api.BackupPolicy) string { return policy.Store })
	switch {
	case len(names) > 0:
		return "the agents would stop backing up to " + strings.Join(names, ", ") + ", and doctor and the alerts would stop expecting that"
	case p.store != "":
		return "doctor and the alerts would stop expecting a follower for " + p.store
	}
	return "doctor and the alerts would stop expecting backups"
}

func (o *disableOptions) run(ctx context.Context) error {
	c, p, err := o.plan(ctx)
	if err == nil {
		err = o.f.Confirm(ctx, o.yes, "Turn backups off?", ctl.Lines("Then "+p.effect()+"."))
	}
	if err != nil {
		return ctl.Failed(notDisabled, err)
	}

	failed := func(done int, err error) error {
		if done == 0 {
			return ctl.Failed(notDisabled, err)
		}
		return kit.Halfway("not all backups were turned off", err, "it is safe to run the command again")
	}

	for done, policy := range p.policies {
		policy.Enabled = false
		policy.TakesOver = false
		policy.SetBy = api.SetByOperator
		if _, err := c.SetBackupPolicy(ctx, api.BackupPolicyChange{BackupPolicy: policy}); err != nil {
			return failed(done, err)
		}
	}
	if err := c.ReportBackup(ctx, p.report); err != nil {
		return failed(len(p.policies), err)
	}
	return o.f.Finish(jobsDocument(backupJobs{Enabled: p.othersRemain, Store: p.store, Units: []string{}}))
}
