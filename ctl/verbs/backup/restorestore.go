package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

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

// adoptJobVariables gives this process the backup jobs' environment, which has any bucket credentials, proxy
// and CA settings. It returns all of the jobs' variables.
func adoptJobVariables(ctx context.Context) (map[string]string, error) {
	unit, err := systemd.Show(ctx, saveUnit)
	if err != nil {
		return nil, err
	}

	variables, err := unit.Variables()
	for name, value := range variables {
		if name != "HOME" { // The jobs have no home directory, but root may keep credentials in its own.
			err = errors.Join(err, os.Setenv(name, value))
		}
	}
	return variables, err
}

// resolveSource opens the store in source, which is STORE[@TARGET], and finds the target in it.
func resolveSource(ctx context.Context, source string, identity []string) (_ backup.Store, r archive.Resolved, _ error) {
	where, target, err := splitTarget(source)
	if err != nil {
		return nil, r, err
	}
	if place.IsBucket(where) {
		_, err = adoptJobVariables(ctx)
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
	pinned, err := pinTarget(ctx, store, r.Plan, r.Target)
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

	warnings = partialNotes([]backup.Backup{r.Backup})
	if ambiguity := r.Ambiguity(); ambiguity != "" {
		warnings = append(warnings, ambiguity)
	}
	erases, err := planErasures(ctx, store, r)
	if err != nil {
		return p, nil, err
	}
	return p, append(warnings, erases.lines()...), nil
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
	_, err = o.copyAroundDamage(ctx, to, from, r.Plan, r.Target, time.Now())
	return err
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

func (hostBackups) Units(ctx context.Context) []string {
	if !onDisk(settingsFile) { // The units cannot run without it.
		return nil
	}
	return slices.DeleteFunc(enabledUnits(), func(unit string) bool {
		return systemd.Do(ctx, unit, "is-enabled") != nil && systemd.Do(ctx, unit, "is-active") != nil
	})
}

func (h hostBackups) Suspend(ctx context.Context) (err error) {
	units := h.Units(ctx)
	if len(units) == 0 {
		return nil
	}

	for _, unit := range append(units, saveUnit, pruneUnit) {
		err = errors.Join(err, systemd.Do(ctx, unit, "stop"))
	}
	return err
}

func (h hostBackups) Disable(ctx context.Context) (err error) {
	for _, unit := range h.Units(ctx) {
		err = errors.Join(err, systemd.Do(ctx, unit, "disable", "--now"))
	}
	return err
}

// Save uses the jobs' own store, which need not be the one that was restored.
func (hostBackups) Save(ctx context.Context, units []string) error {
	variables, err := adoptJobVariables(ctx)
	if err != nil {
		return err
	}

	store := variables["BACKUP_STORE"]
	if err := giveNewStoreToJobs(ctx, store); err != nil {
		return err
	}

	save := []string{"backup", "save", store, "--override=" + otherCluster}
	save = append(save, strings.Fields(variables["BACKUP_RECIPIENTS"])...)
	if slices.Contains(units, saveTimer) {
		save = append(save, "--every="+variables["BACKUP_EVERY"])
	}
	_, err = runTidalctl(ctx, nil, save...)
	return err
}

// giveNewStoreToJobs makes the backup jobs' user the owner of a directory that is not a store yet, as after the loss of
// its disk. A backup's files get the owner of their store, so the jobs could not use a store that root has begun.
func giveNewStoreToJobs(ctx context.Context, store string) error {
	hasEntry := func(name string) bool { return onDisk(filepath.Join(store, name)) }
	isEmpty := !slices.ContainsFunc(storeDirs(), hasEntry) && foreignEntry(store) == ""
	if !filepath.IsAbs(store) || !isEmpty {
		return nil
	}

	unit, err := systemd.Show(ctx, saveUnit)
	if err != nil {
		return err
	}
	user, group, err := idsOf(saveUnit, unit)
	if err != nil {
		return err
	}

	// A network share may forbid a change of owner, but let everyone write. If it does not, the backup fails next.
	_ = giveStore(store, user, group)
	return nil
}

// Resume does not run "backup enable", which would also turn on a unit that the operator has turned off.
func (hostBackups) Resume(ctx context.Context, units []string) (err error) {
	for _, unit := range units {
		err = errors.Join(err, systemd.Do(ctx, unit, "restart"))
	}
	return err
}
