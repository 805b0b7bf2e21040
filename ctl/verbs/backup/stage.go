package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
)

const notStaged = "the backup was not staged"

// stageOptions is one run of "backup restore --data-dir".
type stageOptions struct {
	*backupOptions
	dataDir  string
	firstPod string // set in an init container; see prepareInPod
}

// stagedRestore is the output of "backup restore --data-dir".
type stagedRestore struct {
	Store   string `json:"store"`
	DataDir string `json:"data_dir"`
	staging.Point
	Warnings []string `json:"warnings"`

	identity []string
}

func (s *stageOptions) addFlags(cmd *cobra.Command) {
	s.f.Prints("backup-staged", "A backup that was staged in a data directory: backup restore --data-dir.", stagedRestore{})
	cmd.Flags().StringVar(&s.dataDir, "data-dir", "", "stage the backup in this empty data `directory`, whose member then restores it")
	cmd.Flags().StringVar(&s.firstPod, "first-pod", "", "in an init container, stage only in the pod with this `name`, and only for a new cluster")
	_ = cmd.MarkFlagDirname("data-dir") // The flag exists.
}

func (s *stageOptions) checkFlags(given func(flag string) bool) error {
	const help = "tidalctl backup restore --help"
	switch {
	case given("first-pod") && !given("data-dir"):
		return kit.BadArgument("--first-pod needs --data-dir", help)
	case !given("data-dir"):
		return nil
	case s.dataDir == "":
		return kit.BadArgument("--data-dir is empty; expected a directory", help)
	case given("collection"), given("no-read"):
		return kit.BadArgument("--data-dir cannot be combined with --collection or --no-read", help)
	}
	return nil
}

// locate runs all checks, and resolves the target in argument, which is STORE[@TARGET].
func (s *stageOptions) locate(ctx context.Context, argument string) (stagedRestore, error) {
	place, target, err := splitExplicitTarget(argument)
	if err != nil {
		return stagedRestore{}, err
	}
	if err := s.checkEmpty(); err != nil {
		return stagedRestore{}, err
	}

	s.Store = place
	store, catalog, err := s.scan(ctx)
	if err != nil {
		return stagedRestore{}, err
	}
	s.noteDamage(catalog)
	if err := s.Keys.MustDecrypt(ctx, store); err != nil {
		return stagedRestore{}, err
	}

	r := stagedRestore{Store: stores.Name(place), DataDir: s.dataDir}
	if s.Keys.Identity != "" {
		r.identity, err = crypt.ReadIdentityLines(s.Keys.Identity)
		if err != nil {
			return r, err
		}
	}

	r.Point, r.Warnings, err = staging.Locate(ctx, argument, r.identity)
	if err != nil {
		return r, restoreError(notStaged, place, refuseUncovered(place, target, err))
	}
	if unsupported := r.Unsupported(); len(unsupported) > 0 {
		return r, &cmderr.RefusedError{
			Code:   string(api.CodeCapabilityMissing),
			Detail: "the backup is from a newer release, and needs " + strings.Join(unsupported, ", ") + "; upgrade tidald and tidalctl first",
		}
	}
	return r, nil
}

func (s *stageOptions) checkEmpty() error {
	occupant, err := staging.DataDir(s.dataDir).Occupant()
	if occupant == "" {
		return err
	}

	return &cmderr.RefusedError{
		Code:   "has_data",
		Detail: fmt.Sprintf("%s is not empty: it contains %q; stop the member, and move the directory aside", s.dataDir, occupant),
	}
}

func (s *stageOptions) preview(ctx context.Context, args []string) ([]api.Check, error) {
	r, err := s.locate(ctx, args[0])
	if err != nil {
		return nil, err
	}

	for _, warning := range r.Warnings {
		s.f.Note(warning)
	}
	return []api.Check{kit.Effect("%s@%s (%s) would be staged in %s", r.Store, r.Target, words.Bytes(r.Bytes), s.dataDir)}, nil
}

func (s *stageOptions) runStage(cmd *cobra.Command, args []string) error {
	if s.firstPod != "" {
		reason, err := s.prepareInPod(cmd.Context())
		if err != nil {
			return ctl.Failed(notStaged, err)
		}
		if reason != "" {
			s.f.Note("nothing to restore, because " + reason)
			return nil
		}
	}
	return s.run(notStaged, s.stage)(cmd, args)
}

func (s *stageOptions) stage(ctx context.Context, o *backupOptions) (output.Document, error) {
	r, err := s.locate(ctx, o.Store)
	if err != nil {
		return output.Document{}, err
	}
	if err := makeDataDir(s.dataDir); err != nil {
		return output.Document{}, err
	}

	var done int64
	copier := staging.Copier{Progress: s.progress(&done), Note: func(warning string) { r.Warnings = append(r.Warnings, warning) }}
	if err := copier.Stage(ctx, r.Store, r.identity, r.Point, staging.DataDir(s.dataDir)); err != nil {
		err = fmt.Errorf("%w; run the command again to resume, or empty %s to give up", err, s.dataDir)
		return output.Document{}, restoreError(notStaged, r.Store, err)
	}

	return output.Document{Kind: "backup-staged", Value: r, View: func(bool) output.View {
		return output.View{
			Headline: fmt.Sprintf("staged %s in %s: index %s of cluster %.8s, %s", r.Target, r.DataDir, words.Count(r.Index), r.ClusterID, words.Bytes(r.Bytes)),
			Notes:    append(r.Warnings, "start this member, and start the other voters with empty data directories"),
		}
	}}, nil
}

// makeDataDir creates dir if it is missing. If root creates the service's directory, it belongs to the service's user.
func makeDataDir(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := bundle.MakeDataDir(dir); err != nil {
		return err
	}

	absolute, err := filepath.Abs(dir)
	if err != nil || absolute != serviceData || os.Geteuid() != 0 {
		return err
	}
	account, err := user.Lookup(serviceAccount)
	if _, unknown := errors.AsType[user.UnknownUserError](err); unknown {
		return nil // The package is not installed.
	}
	if err != nil {
		return err
	}

	uid, uidErr := strconv.Atoi(account.Uid)
	gid, gidErr := strconv.Atoi(account.Gid)
	if err := errors.Join(uidErr, gidErr); err != nil {
		return err
	}
	return os.Chown(dir, uid, gid)
}
