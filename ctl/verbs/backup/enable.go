package backup

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	notEnabled = "backups were not turned on"
	// keyWithin is how long the members may take to read a key that was added just before the command.
	keyWithin = 15 * time.Second
)

func newBackupEnableCmd(f *kit.Factory) *cobra.Command {
	f.Prints("backup-jobs", "Whether backups are turned on: backup enable, backup disable.", backupJobs{})
	o := &enableOptions{backupOptions: backupOptions{f: f}}
	cmd := &cobra.Command{
		Use:   "enable STORE",
		Short: "Turn on continuous and nightly backups on this host",
		Long: `Turn on continuous and nightly backups. Run this with sudo on one member's host. The cluster
needs an API key with the backup role.

The command makes the tidal user the store's owner, writes /etc/tidal/backup.env and
backup.key, and saves a backup as that user. It then enables the backup follower and the save
and prune timers. Other lines in backup.env, such as bucket credentials, are preserved.

Run it again when you move to a new host, reinstall the package or rotate the key.`,
		Example:           "  sudo tidalctl backup enable /backups/orders",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.FirstArgument(stores.CompleteStore(f)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.MayChange(); err != nil {
				return ctl.Failed(notEnabled, err)
			}
			p, err := o.plan(cmd.Context(), args[0])
			if err != nil {
				return ctl.Failed(notEnabled, err)
			}

			if err := o.apply(cmd.Context(), p); err != nil {
				return err
			}
			return f.Finish(jobsDocument(backupJobs{Enabled: true, Store: p.store.String(), Units: enabledUnits()}))
		},
	}

	return f.WithPreview(o.Keys.AddRecipients(cmd), func(ctx context.Context, args []string) ([]api.Check, error) {
		p, err := o.plan(ctx, args[0])
		if err != nil {
			return nil, err
		}
		return []api.Check{
			kit.Passed("key", "the jobs would use the key %s", p.keyName),
			kit.Effect("a backup would be saved in %s, and this host would enable %s", p.store, strings.Join(enabledUnits(), ", ")),
		}, nil
	})
}

type enableOptions struct{ backupOptions }

// apply carries out p. The first backup runs through the systemd unit itself, which proves that the user,
// sandbox, key and store all work together.
func (o *enableOptions) apply(ctx context.Context, p enablePlan) error {
	if err := o.awaitKey(ctx, p); err != nil {
		return ctl.Failed(notEnabled, err)
	}

	if p.store.Dir != "" {
		// A network share may deny root but allow the service user, so only warn. The first backup is the
		// real test.
		if err := giveStore(p.store.Dir, p.user, p.group); err != nil {
			o.f.Note(fmt.Sprintf("warning: root cannot change the store's owner to %s (uid %d): %v", serviceUser, p.user, err))
		}
	}

	former := ownStore()
	const written = "the backup units have the new settings, and it is safe to run the command again"
	err := p.writeFiles()
	if err == nil {
		err = systemd.Reload(ctx)
	}
	if err != nil {
		return kit.Halfway(notEnabled, err, "some files in "+hostDir+" may have changed; it is safe to run the command again")
	}

	began := time.Now()
	if err := systemd.Do(ctx, saveUnit, "restart"); err != nil {
		if said := systemd.LastWords(ctx, saveUnit, began); said != "" {
			err = fmt.Errorf("%s has failed: %s", saveUnit, said)
		}
		return kit.Halfway(notEnabled, err, written)
	}

	for _, unit := range enabledUnits() {
		// Restart rather than start, because a running follower still has the previous settings.
		err := systemd.Do(ctx, unit, "enable")
		if err == nil {
			err = systemd.Do(ctx, unit, "restart")
		}
		if err != nil {
			return kit.Halfway(notEnabled, err, "a backup was saved; "+written)
		}
	}

	if c, err := p.host.Client(client.ReadTimeout); err == nil && former != ownStore() {
		retireFormerStore(ctx, o.f, c, former)
	}
	return nil
}

// awaitKey waits until every reachable member accepts the backup key, since any of them may serve a backup.
func (o *enableOptions) awaitKey(ctx context.Context, p enablePlan) error {
	credentials, err := p.host.Selection().Credentials()
	if err != nil {
		return err
	}

	for _, endpoint := range p.endpoints {
		c, err := client.New(client.Options{Endpoints: []string{endpoint}, Token: p.key, TLS: credentials.TLS})
		if err != nil {
			return err
		}

		for deadline := time.Now().Add(keyWithin); ; {
			_, _, err := c.Status(ctx)
			if !client.HasCode(err, api.CodeUnauthorized) {
				break
			}
			if time.Now().After(deadline) {
				return &cmderr.RefusedError{Code: "key", Detail: endpoint + " does not accept the key " + p.keyName + "; install it on every host", Try: []string{"tidalctl keys list"}}
			}
			if err := client.Sleep(ctx, time.Second); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p enablePlan) writeFiles() error {
	if p.recipients != "" {
		if err := bundle.WriteFile(recipientsFile, []byte(p.recipients), 0o644, p.group); err != nil {
			return err
		}
	}
	if err := bundle.WriteFile(keyFile, []byte(p.key+"\n"), 0o640, p.group); err != nil {
		return err
	}
	if err := writeDropIns(p.store.Dir); err != nil {
		return err
	}
	return bundle.WriteFile(settingsFile, []byte(p.settings), 0o600, bundle.NoGroup)
}
