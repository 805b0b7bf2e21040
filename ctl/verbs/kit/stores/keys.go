package stores

import (
	"context"
	"path"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/data/bucket"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
)

// Keys holds the flags for encrypted stores.
type Keys struct {
	Recipients      []string
	RecipientsFiles []string
	Identity        string // path to an age identity file

	identityGiven func() bool  // nil if the command has no --identity flag
	Checked       backup.Store // the most recently opened store, whose files the command verifies
}

// AddRecipients adds the --recipient and --recipients-file flags to a command that writes to a store.
func (k *Keys) AddRecipients(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().StringArrayVar(&k.Recipients, "recipient", nil, "encrypt a new store for this age public `key`; an existing store must already have exactly these recipients")
	cmd.Flags().StringArrayVar(&k.RecipientsFiles, "recipients-file", nil, "like --recipient, but read the keys from a `file`, one per line")
	kit.FlagFiles(cmd, "recipients-file")
	return cmd
}

// AddIdentity adds the --identity flag to a command that reads from a store.
func (k *Keys) AddIdentity(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().StringVar(&k.Identity, "identity", "", "decrypt the store with this age identity `file`")
	kit.FlagFiles(cmd, "identity")
	k.identityGiven = func() bool { return cmd.Flags().Changed("identity") }
	return cmd
}

// recipients returns the age recipients given by the flags, falling back to the context's if inherit is set.
// It returns nil if there are none.
func (k *Keys) recipients(f *kit.Factory, inherit bool) (*crypt.Recipients, error) {
	keys, files, where := k.Recipients, k.RecipientsFiles, "--recipient or --recipients-file"
	if len(keys)+len(files) == 0 && inherit {
		var err error
		keys, files, err = f.Selection().BackupRecipients()
		if err != nil {
			return nil, err
		}
		where = "the context's backup_recipients"
	}
	// An unset variable in a script must not silently disable encryption or drop a recipient.
	for _, key := range keys {
		if r, err := crypt.ParseRecipients([]string{key}); r == nil && err == nil {
			return nil, badKeys(where + ": a recipient is empty; expected an age public key")
		}
	}
	keys = slices.Clone(keys)
	for _, file := range files {
		lines, err := crypt.ReadRecipients(file)
		if err != nil {
			return nil, badKeys(where + ": " + err.Error())
		}
		keys = append(keys, lines...)
	}
	r, err := crypt.ParseRecipients(keys)
	if err != nil {
		return nil, badKeys(where + ": " + err.Error())
	}
	return r, nil
}

// NamedRecipients returns the public keys that backups should be encrypted for, from the flags or else the
// context.
func (k *Keys) NamedRecipients(f *kit.Factory) ([]string, error) {
	r, err := k.recipients(f, true)
	return r.Names(), err
}

func badKeys(detail string) error { return kit.BadArgument(detail, "tidalctl backup --help") }

// Open opens a directory or a bucket, for a command that needs no keys.
func Open(place string) (backup.Store, error) { return new(Keys).open(place, crypt.Keys{}) }

func (k *Keys) open(place string, keys crypt.Keys) (backup.Store, error) {
	root, err := OpenRoot(place)
	if err != nil {
		return nil, err
	}
	if b, isBucket := root.(bucket.Store); isBucket && b.Warning() != "" && keys.Warn != nil {
		keys.Warn("warning: " + b.Warning())
	}

	k.Checked = crypt.New(root, keys)
	return k.Checked, nil
}

// OpenSource opens the store at place for reading, using the identity if one was given.
func (k *Keys) OpenSource(f *kit.Factory, place string) (backup.Store, error) {
	keys := crypt.Keys{Warn: f.Note}
	if k.Identity == "" && k.identityGiven != nil && k.identityGiven() { // An unset variable in a script must not skip the decryption.
		return nil, badKeys("--identity is empty; expected a file name")
	}
	if k.Identity != "" {
		var err error
		keys.Identities, err = crypt.ReadIdentities(k.Identity)
		if err != nil {
			return nil, badKeys("--identity: " + err.Error())
		}
	}
	return k.open(place, keys)
}

// OpenFor opens the store at place for saving the cluster's data. It must be encrypted for the given recipients, if
// there are any.
func (k *Keys) OpenFor(f *kit.Factory, place string, recipients []string) (backup.Store, error) {
	r, err := crypt.ParseRecipients(recipients)
	if err != nil {
		return nil, err
	}
	return k.open(place, crypt.Keys{Recipients: r, Warn: f.Note})
}

// OpenCopy opens the destination of a copy. The context's recipients apply only to the context's own store,
// because copying is also how you decrypt a backup. Without an identity, an empty destination inherits the
// source's recipients.
func (k *Keys) OpenCopy(ctx context.Context, f *kit.Factory, from backup.Store, place string) (backup.Store, error) {
	if _, err := CheckDestination(f, place, nil); err != nil {
		return nil, err
	}
	r, err := k.recipients(f, sameStore(place, f.Selection().Backups()))
	if err != nil {
		return nil, err
	}
	keys := crypt.Keys{Recipients: r, Warn: f.Note}
	source, err := RecipientsOf(ctx, from)
	if err != nil {
		return nil, err
	}
	if source == nil || k.Identity != "" {
		return k.open(place, keys)
	}
	keys.Default = source
	to, err := k.open(place, keys)
	if err != nil {
		return nil, err
	}
	r, err = RecipientsOf(ctx, to)
	if err == nil && !slices.Equal(r.Names(), source.Names()) {
		err = &crypt.NoIdentityError{Recipients: source}
	}
	return to, err
}

// sameStore reports whether a and b refer to the same store once their paths are normalized.
func sameStore(a, b string) bool {
	clean := func(place string) string {
		if p, err := Parse(place); err == nil && p.Dir != "" {
			return p.Dir
		}
		return path.Clean(place)
	}
	return clean(a) == clean(b)
}

// RecipientsOf returns the recipients that store is encrypted for, or nil if it is not encrypted.
func RecipientsOf(ctx context.Context, store backup.Store) (*crypt.Recipients, error) {
	if s, ok := store.(*crypt.Store); ok {
		return s.Recipients(ctx)
	}
	return nil, nil
}

// CanRead reports whether the contents of store can be read. An encrypted store needs an identity for that.
func CanRead(ctx context.Context, store backup.Store) bool {
	s, mayBeEncrypted := store.(*crypt.Store)
	return !mayBeEncrypted || s.CanRead(ctx)
}

// MustDecrypt returns an error listing the recipients if store is encrypted and no identity was given.
func (k *Keys) MustDecrypt(ctx context.Context, store backup.Store) error {
	r, err := RecipientsOf(ctx, store)
	if r != nil && k.Identity == "" {
		return &crypt.NoIdentityError{Recipients: r}
	}
	return err
}
