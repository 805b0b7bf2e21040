package backup

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// takeoverWithin is the longest interval between reports from a healthy backup follower.
const takeoverWithin = 20 * time.Second

func newBackupDisableCmd(f *kit.Factory) *cobra.Command {
	var yes bool
	var store string
	cmd := &cobra.Command{
		Use:   "disable",
		Short: "Turn off backups and stop alerting on missed ones",
		Long: `Record on the members that backups were turned off deliberately. This silences doctor's
backups_stopped check and its alert until a backup job or follower reports again.

If you run it with sudo on the host where you ran "backup enable", the command also stops and
disables the systemd backup units. If a backup follower on another host then reports within
20s, the members keep expecting backups. The command never modifies the backup store.

With --store, it only stops expecting a follower for that store, and disables no unit.`,
		Example:     "  sudo tidalctl backup disable",
		Annotations: ctl.ImpactChange.Annotation(),
		Args:        cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("store") {
				return retireStore(cmd.Context(), f, store, yes)
			}

			jobs, err := disableBackups(cmd.Context(), f, yes)
			if err != nil {
				return ctl.Failed("backups were not turned off", err)
			}
			return f.Finish(jobsDocument(jobs))
		},
	}
	cmd.Flags().BoolVar(&yes, "yes", false, kit.UsageYes)
	cmd.Flags().StringVar(&store, "store", "", "retire only this `store`, as doctor names it")
	kit.FlagFiles(cmd, "store")

	return f.WithPreview(cmd, func(ctx context.Context, _ []string) ([]api.Check, error) {
		c, err := f.Connect()
		if err != nil {
			return nil, err
		}
		s, _, err := c.Status(ctx)
		if err != nil {
			return nil, err
		}
		if cmd.Flags().Changed("store") {
			name, err := followedStore(s, store)
			return []api.Check{kit.Effect("doctor and the alerts would stop expecting a follower for %s", name)}, err
		}
		return []api.Check{kit.Effect("%s", strings.Join(effectsOfDisabling(ownUnits(ctx, f, s)), ", and "))}, nil
	})
}

func effectsOfDisabling(units []string) []string {
	effects := []string{"doctor and the alerts would stop expecting backups"}
	if len(units) > 0 {
		effects = append(effects, "this host would disable "+strings.Join(units, ", "))
	}
	return effects
}

// ownUnits returns the backup units that can be disabled on this host. It returns none unless the command
// runs as root, or if it targets a different cluster from the host's.
func ownUnits(ctx context.Context, f *kit.Factory, s api.Status) []string {
	if _, err := os.Stat(settingsFile); err != nil || os.Geteuid() != 0 || !systemd.Runs() {
		return []string{}
	}

	c, err := f.AtHost(hostDir).Client(client.ReadTimeout)
	if err != nil {
		return []string{}
	}
	if own, _, err := c.Status(ctx); err == nil && own.ClusterID != s.ClusterID {
		return []string{}
	}
	return enabledUnits()
}

func disableBackups(ctx context.Context, f *kit.Factory, yes bool) (jobs backupJobs, _ error) {
	c, err := f.Connect()
	if err != nil {
		return jobs, err
	}
	s, _, err := c.Status(ctx)
	if err != nil {
		return jobs, err
	}

	units := ownUnits(ctx, f, s)
	jobs.Units = units
	if err := f.Confirm(ctx, yes, "Turn backups off?", ctl.Lines("Then "+strings.Join(effectsOfDisabling(units), ", and ")+".")); err != nil {
		return jobs, err
	}

	// The follower sends a last report when it stops, so it has to stop first.
	for _, unit := range units {
		if err := systemd.Do(ctx, unit, "disable", "--now"); err != nil {
			return jobs, err
		}
	}

	// Backups may have moved to another host, whose jobs must still be monitored.
	if len(units) > 0 {
		end := waits.Begin(ctx, "a report from another backup follower")
		jobs.Enabled = anotherFollowerReports(ctx, c.Status)
		end()
	}
	if jobs.Enabled {
		retireFormerStore(ctx, f, c, ownStore()) // If the other follower uses the same store, its next report undoes this.
		return jobs, nil
	}

	err = c.ReportBackup(ctx, api.BackupReport{EveryMS: new(int64(0)), Following: new(false)})
	if err != nil && len(units) > 0 {
		return jobs, kit.Halfway("the members still expect backups", err, "this host's units are disabled; it is safe to run the command again")
	}
	return jobs, err
}

// anotherFollowerReports reports whether a running backup follower checks in with the members within
// takeoverWithin.
func anotherFollowerReports(ctx context.Context, status func(context.Context) (api.Status, client.Source, error)) bool {
	ctx, cancel := context.WithTimeout(ctx, takeoverWithin)
	defer cancel()

	var first *api.BackupFollower
	for {
		if s, _, err := status(ctx); err == nil {
			record, kept := s.BackupRecord()
			switch {
			case !kept, !record.Follower.Following:
				return false
			case first == nil:
				first = &record.Follower
			case record.Follower.At.After(first.At):
				return true
			}
		}
		if client.Sleep(ctx, time.Second) != nil {
			return false
		}
	}
}

// backupJobs is the output of "backup enable" and "backup disable".
type backupJobs struct {
	Enabled bool     `json:"enabled"`
	Store   string   `json:"store,omitempty"`
	Units   []string `json:"units"` // the systemd units enabled or disabled on this host
}

func jobsDocument(j backupJobs) output.Document {
	return output.Document{Kind: "backup-jobs", Value: j, Names: j.Units, View: func(bool) output.View {
		units := strings.Join(j.Units, ", ")
		switch {
		case j.Enabled && j.Store == "":
			return output.View{Headline: "backups are off on this host, but continue on another", Notes: []string{"disabled: " + units}}
		case j.Enabled:
			return output.View{Headline: "backups are on, and " + j.Store + " has a new backup", Notes: []string{"enabled: " + units}}
		case units != "":
			return output.View{Headline: "backups are off", Notes: []string{"disabled: " + units}}
		}
		return output.View{Headline: "no further backup is expected", Notes: []string{"if a backup job still runs on another machine, the members will expect backups again"}}
	}}
}
