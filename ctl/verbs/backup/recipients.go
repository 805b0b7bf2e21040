package backup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// The cluster records each encrypted store's recipients, because the store's own list is gone once the store is lost.

// addEncryption adds the flags of a command that saves the cluster's data.
func (o *backupOptions) addEncryption(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVar(&o.NoEncryption, "no-encryption", false, "save in plaintext although the cluster has recorded recipients")
	return o.Keys.AddRecipients(cmd)
}

// namedRecipients returns the recipients from the flags or the context, or none.
func (o *backupOptions) namedRecipients() ([]string, error) {
	named, err := o.Keys.NamedRecipients(o.f)
	if err == nil && len(named) > 0 && o.NoEncryption {
		err = kit.BadArgument("--no-encryption cannot be combined with recipients, whether from a flag or from the context")
	}
	return named, err
}

// openForSaving opens the store with the recipients that were named, or else with those that the cluster has recorded.
// It also checks that the store's file system is mounted.
func (o *backupOptions) openForSaving(ctx context.Context, c *client.Client) (backup.Store, stores.Destination, error) {
	named, err := o.namedRecipients()
	if err != nil {
		return nil, stores.Destination{}, err
	}
	if _, err := stores.Parse(o.Store); err != nil {
		return nil, stores.Destination{}, err
	}

	s, _, unreachable := c.Status(ctx)
	record, _ := s.BackupRecord()
	destination, err := stores.CheckDestination(o.f, o.Store, func() api.BackupDirectory { return record.Store })
	if err != nil {
		return nil, destination, err
	}

	// Without a status, a lost store could not be told from one that was never encrypted.
	if unreachable != nil && len(named) == 0 && !o.NoEncryption {
		o.mustAskRecipients = true
	}

	o.recorded = recordedPolicy(s.BackupPolicies(), stores.Name(o.Store))
	recipients, err := chooseRecipients(o.recorded, named, o.NoEncryption)
	if err != nil {
		return nil, destination, err
	}
	o.usesRecorded = len(named) == 0 && len(recipients) > 0
	store, err := o.Keys.OpenFor(o.f, o.Store, recipients)
	if err == nil && len(recipients) == 0 && !o.NoEncryption {
		err = o.checkFirstBackup(ctx, store, s.BackupPolicies())
	}
	return store, destination, err
}

// recordedPolicy returns the policy that decides how a store is encrypted, or the zero value. For a directory without a
// policy of its own, that may be one that names the same directory through a symbolic link.
func recordedPolicy(all api.BackupPolicies, store string) api.BackupPolicy {
	if policy, found := all.Find(store); found || !filepath.IsAbs(store) {
		return policy
	}

	dir := place.RealPath(store)
	for _, policy := range all.Stores {
		if len(policy.Recipients) > 0 && policy.IsDirectory() && place.RealPath(policy.Store) == dir {
			return policy
		}
	}
	return api.BackupPolicy{}
}

// explainRecipients adds to a conflict between recipients where the unexpected ones came from.
func (o *backupOptions) explainRecipients(err error) error {
	if _, conflicts := errors.AsType[*crypt.RecipientsError](err); !conflicts || !o.usesRecorded {
		return err
	}
	return fmt.Errorf("%w; the cluster has recorded recipients for this store, so if you replaced it on purpose, pass --recipient or --no-encryption", err)
}

// chooseRecipients returns the recipients for a manual save to a store with the given policy, which may be zero.
func chooseRecipients(policy api.BackupPolicy, named []string, noEncryption bool) ([]string, error) {
	isChange := noEncryption || len(named) > 0 && !slices.Equal(named, policy.Recipients)
	switch {
	case isChange && policy.Enabled && len(policy.Recipients) > 0:
		return nil, &cmderr.RefusedError{
			Code:   "recipients",
			Detail: fmt.Sprintf("the cluster's policy encrypts %s for %s, and only backup enable can change that", policy.Store, words.Plural(len(policy.Recipients), "recipient")),
			Try:    []string{"tidalctl backup enable --help"},
		}
	case isChange:
		return named, nil
	}
	return policy.Recipients, nil
}

// checkNewPlaintext refuses next, for which no flag has chosen the encryption, if it would start a plaintext store for data
// that is encrypted in another one.
func checkNewPlaintext(all api.BackupPolicies, next api.BackupPolicy) error {
	if _, isKnown := all.Find(next.Store); isKnown || len(next.Recipients) > 0 {
		return nil
	}

	for _, other := range all.Stores {
		if len(other.Recipients) > 0 {
			return &cmderr.RefusedError{
				Code:   "recipients",
				Detail: other.Store + " is encrypted, but a new store would not be; name its recipients with --recipient or --recipients-file, or pass --no-encryption",
			}
		}
	}
	return nil
}

// readRecipients returns the recipients that the store at place lists, or none if this machine cannot read it.
func readRecipients(ctx context.Context, place string) []string {
	ctx, cancel := context.WithTimeout(ctx, client.ReadTimeout)
	defer cancel()

	store, err := stores.Open(place)
	if err != nil {
		return nil
	}
	recipients, err := stores.RecipientsOf(ctx, store)
	if err != nil {
		return nil
	}
	return recipients.Names()
}

// checkFirstBackup is checkNewPlaintext for a manual save. The cluster has no policy for the plaintext stores of users' own
// jobs, so only a store's contents show that it is in use.
func (o *backupOptions) checkFirstBackup(ctx context.Context, store backup.Store, all api.BackupPolicies) error {
	refusal := checkNewPlaintext(all, api.BackupPolicy{Store: stores.Name(o.Store)})
	if refusal == nil {
		return nil
	}

	if recipients, err := stores.RecipientsOf(ctx, store); recipients != nil || err != nil {
		return err
	}
	catalog, err := backup.Scan(ctx, store)
	if err != nil || len(catalog.All()) > 0 {
		return err
	}
	return refusal
}

// confirmPlaintext refuses to start an unencrypted store if openForSaving could not ask the cluster, and the cluster
// turns out to have recipients for it.
func (o *backupOptions) confirmPlaintext(ctx context.Context, c *client.Client, store backup.Store) error {
	if recipients, err := stores.RecipientsOf(ctx, store); !o.mustAskRecipients || recipients != nil || err != nil {
		return err
	}

	s, _, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if policy := recordedPolicy(s.BackupPolicies(), stores.Name(o.Store)); len(policy.Recipients) > 0 {
		return &cmderr.RefusedError{Code: "recipients", Detail: "the store is not encrypted, but the cluster has recorded recipients for it; run the command again"}
	}
	return o.checkFirstBackup(ctx, store, s.BackupPolicies())
}

// recordRecipients tells the cluster whom the store is encrypted for, unless it knows already.
func (o *backupOptions) recordRecipients(ctx context.Context, c *client.Client, store backup.Store) {
	recipients, err := stores.RecipientsOf(ctx, store)
	if err != nil || slices.Equal(recipients.Names(), o.recorded.Recipients) {
		return
	}

	change := api.BackupPolicyChange{NoEncryption: recipients == nil}
	change.BackupPolicy = api.BackupPolicy{Store: stores.Name(o.Store), Recipients: recipients.Names(), SetBy: api.SetBySave}
	policy, err := c.SetBackupPolicy(ctx, change)
	switch {
	case err == nil:
		o.recorded = policy
	case !client.HasCode(err, api.CodeNoRoute):
		o.note("warning: the cluster has not recorded the store's recipients; the next backup tries again: " + err.Error())
	}
}
