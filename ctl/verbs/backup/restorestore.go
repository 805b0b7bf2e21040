package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// hostBackups implements onhost.Backups.
type hostBackups struct{ f *kit.Factory }

// adoptAgentVariables gives this process the backup agent's environment, which has any bucket credentials, proxy
// and CA settings.
func adoptAgentVariables(ctx context.Context) error {
	unit, err := systemd.Show(ctx, agentUnit)
	if err != nil {
		return err
	}

	variables, err := unit.Variables()
	for name, value := range variables {
		if name != "HOME" { // The agent has no home directory, but root may keep credentials in its own.
			err = errors.Join(err, os.Setenv(name, value))
		}
	}
	return err
}

// resolveSource opens the store in source, which is STORE[@TARGET], and finds the target in it.
func resolveSource(ctx context.Context, source string, identity []string) (_ backup.Store, r archive.Resolved, _ error) {
	where, target, err := splitTarget(source)
	if err != nil {
		return nil, r, err
	}
	if place.IsBucket(where) {
		err = adoptAgentVariables(ctx)
	} else {
		_, err = os.Stat(where)
	}
	if err != nil {
		return nil, r, err
	}

	store, err := openWithIdentity(ctx, where, identity)
	if err != nil {
		return nil, r, err
	}
	r, err = archive.Resolve(ctx, store, target)
	if err == nil && r.Target.NeedsLog() {
		r.Plan = r.To(r.Target)
	}
	return store, r, err
}

func openWithIdentity(ctx context.Context, where string, identity []string) (backup.Store, error) {
	root, err := stores.OpenRoot(where)
	if err != nil {
		return nil, err
	}
	if len(identity) == 0 {
		store := crypt.New(root, crypt.Keys{})
		return store, new(stores.Keys).MustDecrypt(ctx, store)
	}

	identities, err := crypt.ParseIdentities("--identity", identity)
	return crypt.New(root, crypt.Keys{Identities: identities}), err
}

func (hostBackups) Locate(ctx context.Context, source string, identity []string) (p restoration.Point, warnings []string, _ error) {
	store, r, err := resolveSource(ctx, source, identity)
	if err != nil {
		return p, nil, err
	}
	pinned, err := staging.Pin(ctx, store, r.Plan, r.Target)
	if err != nil {
		return p, nil, err
	}

	// With the log, the copy can still fall back to an earlier full backup.
	complete, err := backup.Complete(ctx, store, r.Backup)
	if err != nil {
		return p, nil, err
	}
	if !complete && !pinned.NeedsLog() {
		return p, nil, errors.New("files of the backup " + r.Backup.Short() + " are missing or have the wrong size")
	}

	p = restoration.Point{
		Target: pinned.String(), ClusterID: r.Backup.ClusterID, History: r.Backup.History, Backup: r.Backup.ID,
		UsesLog: pinned.NeedsLog(), Index: r.Upto, Time: r.Target.Moment, Bytes: r.Backup.Bytes + r.LogBytes(),
	}
	switch {
	case !pinned.NeedsLog():
		p.Time = cmp.Or(r.Backup.Until, r.Backup.TakenAt)
	case r.Target.Latest:
		p.Time = r.Range.To
	}

	warnings = staging.PartialNotes([]backup.Backup{r.Backup})
	if ambiguity := r.Ambiguity(); ambiguity != "" {
		warnings = append(warnings, ambiguity)
	}
	erases, err := staging.PlanErasures(ctx, store, r)
	if err != nil {
		return p, nil, err
	}
	return p, append(warnings, erases.Lines()...), nil
}

func (h hostBackups) Copy(ctx context.Context, source string, identity []string, dir string) error {
	from, r, err := resolveSource(ctx, source, identity)
	if err != nil {
		return err
	}
	to, err := stores.Open(dir)
	if err != nil {
		return err
	}

	o := &backupOptions{f: h.f}
	return staging.CopyAroundDamage(ctx, from, r.Plan, r.Target, h.f.Note, func(p archive.Plan) error {
		_, err := o.copyPlan(ctx, to, from, p, r.Target, time.Now())
		return err
	})
}

func (hostBackups) Verify(ctx context.Context, dir string, p restoration.Point) error {
	store, r, err := resolveSource(ctx, dir+"@"+p.InCopy(), nil) // This verifies the log.
	if err != nil {
		return err
	}
	if r.Backup.ClusterID != p.ClusterID || r.Backup.History != p.History || r.Upto != p.Index {
		return errors.New("the store on this host has different data at " + p.Target)
	}

	damaged, err := backup.Verify(ctx, store, []backup.Backup{r.Backup}, func(backup.Progress) {})
	if err == nil && len(damaged) > 0 {
		return fmt.Errorf("%s: %s", damaged[0].Name, damaged[0].Detail)
	}
	return err
}
