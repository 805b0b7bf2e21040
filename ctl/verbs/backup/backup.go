package backup

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// showEvery is how often the progress of a backup is shown.
const showEvery = 2 * time.Second

type backupOptions struct {
	f *kit.Factory

	Store  string
	ID     string
	Keep   int
	Yes    bool
	DryRun bool

	Keys         stores.Keys
	NoEncryption bool
	Partial      bool
	Every        string // the interval between scheduled backups

	Override []string // checks to override
	owners   backupagent.OwnerWatch

	noting sync.Mutex     // serializes notes from concurrent transfers
	notes  *backupOptions // if set, prints the notes instead

	recorded          api.BackupPolicy // what the cluster has recorded about the store, if anything
	usesRecorded      bool             // the recipients come from there
	mustAskRecipients bool             // the cluster did not respond when the store was opened

	supersedes time.Time // for a copy; see backup.Saver
	ambiguity  string    // planRestore's warning about an index that several histories have
}

// NewBackupCmd returns the "tidalctl backup" command. step is its hidden subcommand, which other machines run over SSH.
func NewBackupCmd(f *kit.Factory, step *cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "Save, restore, verify and prune backups",
		Long: `Back up a cluster to a directory or an S3 bucket (a backup store), and list, verify, copy,
restore and prune its backups.

Files are deduplicated by checksum, and stored once however many backups contain them. Every
backup is therefore a full backup, but saving one is incremental: only new files are copied.

Specify a bucket as s3://BUCKET/PREFIX. Credentials come from the environment or the standard
AWS configuration files. For other S3-compatible storage, set AWS_ENDPOINT_URL_S3,
AWS_ENDPOINT_URL or the profile's endpoint_url, in that order of precedence.

If the store also contains the log, you can restore to any time between backups
(point-in-time recovery). "tidalctl hosts restore STORE@MOMENT" restores the whole cluster, and
"tidalctl backup restore STORE@MOMENT" prints the steps for doing so by hand.`,
		Example:     "  tidalctl backup save /backups/orders\n  tidalctl backup list /backups/orders",
		Annotations: ctl.ImpactRead.Annotation(),
	}
	cmd.AddCommand(newBackupEnableCmd(f), newBackupDisableCmd(f), newBackupAgentCmd(f))
	cmd.AddCommand(newBackupSaveCmd(f), newBackupFollowCmd(f), newBackupListCmd(f), newBackupLogCmd(f), newBackupVerifyCmd(f), newBackupCopyCmd(f), newBackupPruneCmd(f), newBackupRestoreCmd(f))
	cmd.AddCommand(step)
	for _, sub := range cmd.Commands() {
		defaultToContextStore(f, sub)
	}
	return cmd
}

// run returns a RunE function that calls do and prints the resulting document. The first argument is stored
// in o.Store, and the second, a backup id or another store, in o.ID.
func (o *backupOptions) run(notDone string, do func(context.Context, *backupOptions) (output.Document, error)) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		o.Store, o.ID = args[0], strings.Join(args[1:], "")
		ctx, cancel := o.f.Within(cmd.Context(), 0)
		defer cancel()

		// A directory store makes no HTTP requests that could be reported as slow, but its file system can
		// still hang.
		end := waits.Begin(ctx, "the backup store "+o.Store)
		d, err := do(ctx, o)
		end()
		if err != nil {
			return ctl.Failed(notDone, err)
		}
		return o.f.Finish(o.explain(ctx, d))
	}
}

// saver returns a Saver for the store to that prints its progress and records the byte count in *done.
func (o *backupOptions) saver(to backup.Store, done *int64) *backup.Saver {
	return &backup.Saver{To: metered(to, o.note), Progress: o.progress(done), Waiting: func(lock string) {
		o.f.Note("waiting for a prune of the store to finish; if it was killed, " + lock + " expires within 5 minutes")
	}}
}

// progress returns a callback that periodically prints a transfer's progress and records the byte count in
// *done.
func (o *backupOptions) progress(done *int64) func(backup.Progress) {
	last := time.Now()
	return func(p backup.Progress) {
		*done = p.Bytes
		if time.Since(last) >= showEvery && p.Total > 0 {
			last = time.Now()
			o.note(fmt.Sprintf("%s of %s, %d %%", words.Bytes(p.Bytes), words.Bytes(p.Total), p.Bytes*100/p.Total))
		}
	}
}

// note is like Factory.Note, but is safe for concurrent use.
func (o *backupOptions) note(line string) {
	if o.notes != nil {
		o.notes.note(line)
		return
	}

	o.noting.Lock()
	defer o.noting.Unlock()
	o.f.Note(line)
}

// scan opens the store and reads its backup manifests. It fails if there are none at all, not even corrupt
// ones.
func (o *backupOptions) scan(ctx context.Context) (backup.Store, backup.Catalog, error) {
	store, err := o.Keys.OpenSource(o.f, o.Store)
	if err != nil {
		return nil, backup.Catalog{}, err
	}
	c, err := backup.Scan(ctx, store)
	if err == nil && len(c.All())+len(c.Damaged) == 0 {
		err = &cmderr.NotFoundError{Kind: "backup store", Name: o.Store, Try: []string{"tidalctl backup save " + words.Quote(o.Store)}}
	}
	return store, c, err
}

// noteDamage prints a note for each backup that is skipped because its manifest is corrupt.
func (o *backupOptions) noteDamage(c backup.Catalog) {
	for _, d := range c.Damaged {
		o.f.Note(d.Name + " is corrupt and was skipped; replace it with a good copy, or remove it")
	}
}

// explain extends the headline of a save, copy or verify on an encrypted store to show how the files were
// verified.
func (o *backupOptions) explain(ctx context.Context, d output.Document) output.Document {
	r, _ := stores.RecipientsOf(ctx, o.Keys.Checked) // Already cached, since the command has used the store.
	if r == nil || d.View == nil || d.Kind != "backup" && d.Kind != "backup-verify" {
		return d
	}
	text, view := "; encrypted for "+words.Plural(len(r.Names()), "recipient"), d.View
	if d.Kind == "backup-verify" && o.Keys.Identity != "" {
		text += ", checked by decrypting"
	} else {
		text += ", stored files verified by their ciphertext checksums"
	}
	d.View = func(wide bool) output.View {
		v := view(wide)
		v.Headline += text
		return v
	}
	return d
}
