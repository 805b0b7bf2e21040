package datadir

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/durable"
)

const (
	incomingPrefix = "incoming-"
	keptPrefix     = "kept-"
	artifactsName  = "artifacts"
)

// IncomingDir returns the directory into which an artifact is fetched. id names the artifact: lower-case letters and
// digits.
func (g *Group) IncomingDir(id string) string { return g.path(incomingPrefix + id) }

// ArtifactsDir returns the directory of artifacts that are staged for other members. Its content is useless after the
// process that staged it has ended.
func (g *Group) ArtifactsDir() string { return g.path(artifactsName) }

// PrepareCreate empties the directory of a group that was never added, so that an artifact can be fetched into it.
// The group exists once Install and then AddGroup have returned.
func (g *Group) PrepareCreate() error {
	if g.d.Member().ID == 0 {
		return fmt.Errorf("prepare to create group %s: %w", g.id, errNoCluster)
	}
	if err := g.empty(); err != nil {
		return fmt.Errorf("prepare to create group %s: %w", g.id, err)
	}
	return nil
}

// Install makes the artifact in IncomingDir(id), whose files must be durable, the current state of the group. newLog
// builds a new log and returns when it is durable; if newLog is nil, the current log stays. The first generation of a
// group needs a new log. The replica must be closed.
//
//  1. remove what an unfinished install left under the names of the next generation
//  2. build the log, sync its directory
//  3. rename the artifact to the next state, sync both parents
//  4. move the marker: the one commit point
//
// After a crash before step 4 the old generation is current and complete; after step 4 the new one is. An error
// leaves the same as a crash. The old generation stays on the disk until Clean or Keep.
func (g *Group) Install(id string, newLog func(logDir string) error) (Generation, error) {
	gen, err := g.install(id, newLog)
	if err != nil {
		return Generation{}, fmt.Errorf("install in group %s: %w", g.id, err)
	}
	return gen, nil
}

// ReplaceLog makes the log that newLog builds the current one, and keeps the state. newLog returns when the log is
// durable. The replica must be closed. Crashes and errors have the same effect as in Install.
func (g *Group) ReplaceLog(newLog func(logDir string) error) (Generation, error) {
	gen, err := g.install("", newLog)
	if err != nil {
		return Generation{}, fmt.Errorf("replace the log of group %s: %w", g.id, err)
	}
	return gen, nil
}

// install is Install; without an id, the state stays.
func (g *Group) install(id string, newLog func(logDir string) error) (Generation, error) {
	fs := g.d.opts.FS
	gen, ok, err := g.Current()
	if err != nil {
		return Generation{}, err
	}
	if !ok && newLog == nil {
		return Generation{}, errors.New("it has no log yet, and none was given")
	}
	next := gen
	var fresh []string
	if id != "" {
		next.State++
		fresh = append(fresh, g.StateDir(next))
	}
	if newLog != nil {
		next.Log++
		fresh = append(fresh, g.LogDir(next))
	}
	for _, dir := range fresh {
		if err := fs.RemoveAll(dir); err != nil {
			return Generation{}, fmt.Errorf("remove what an earlier install left: %w", err)
		}
	}
	if newLog != nil {
		if err := newLog(g.LogDir(next)); err != nil {
			return Generation{}, fmt.Errorf("build %s: %w", next.logName(), err)
		}
		if err := durable.SyncDir(fs, g.LogDir(next)); err != nil {
			return Generation{}, err
		}
	}
	if id == "" {
		return next, g.moveMarker(next)
	}
	if err := durable.SyncDir(fs, g.IncomingDir(id)); err != nil {
		return Generation{}, err
	}
	if err := durable.Rename(fs, g.IncomingDir(id), g.StateDir(next)); err != nil {
		return Generation{}, err
	}
	return next, g.moveMarker(next)
}

// Keep moves the replaced parts of generation old to kept-<name>, where they stay until the operator removes them. It
// skips parts that are still current or already gone.
func (g *Group) Keep(old Generation, name string) error {
	if err := g.keep(old, name); err != nil {
		return fmt.Errorf("keep %s of group %s: %w", old, g.id, err)
	}
	return nil
}

func (g *Group) keep(old Generation, name string) error {
	fs := g.d.opts.FS
	gen, ok, err := g.Current()
	if err != nil || !ok {
		return err
	}
	var moved []string
	if old.Log != gen.Log {
		moved = append(moved, old.logName())
	}
	if old.State != gen.State {
		moved = append(moved, old.stateName())
	}
	kept := g.path(keptPrefix + name)
	for _, dir := range moved {
		switch _, err := fs.Stat(g.path(dir)); {
		case errors.Is(err, os.ErrNotExist):
			continue
		case err != nil:
			return err
		}
		if err := durable.MkdirAll(fs, kept, dirPerm); err != nil {
			return err
		}
		if err := durable.Rename(fs, g.path(dir), fs.PathJoin(kept, dir)); err != nil {
			return err
		}
	}
	return nil
}

// RemoveIncoming removes artifacts that were being fetched and will not be used.
func (g *Group) RemoveIncoming() error {
	fs := g.d.opts.FS
	names, err := fs.List(g.dir)
	if err != nil {
		return fmt.Errorf("list group %s: %w", g.id, err)
	}
	for _, name := range names {
		if strings.HasPrefix(name, incomingPrefix) {
			if err := fs.RemoveAll(g.path(name)); err != nil {
				return fmt.Errorf("remove %s: %w", name, err)
			}
		}
	}
	return nil
}
