package kit

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/past"
)

// PastDrills returns the verdicts of the last drills that the user has run on the cluster of f, the newest first. It reads only local
// files. Drills with --local are not among them, because they say nothing about that cluster.
func (f *Factory) PastDrills() []past.Drill {
	dir, cluster, ok := f.drillVerdicts()
	if !ok {
		return nil
	}
	return past.List(dir, cluster)
}

// RememberDrill adds a verdict to those of PastDrills, if the state directory can be written.
func (f *Factory) RememberDrill(r runbooks.Report) {
	if dir, cluster, ok := f.drillVerdicts(); ok {
		_ = past.Add(dir, cluster, r) // The verdict was printed, and a container often has no home to write to.
	}
}

// DrillsDir returns the directory for package past. It reports false if the user has no home directory.
func (f *Factory) DrillsDir() (dir string, ok bool) {
	dir = filepath.Join(f.StateDir(), "drills")
	return dir, filepath.IsAbs(dir)
}

// drillVerdicts returns where verdicts are stored, and what identifies the cluster there: its context, or else its endpoints.
func (f *Factory) drillVerdicts() (dir, cluster string, ok bool) {
	dir, ok = f.DrillsDir()
	if !ok {
		return "", "", false
	}
	if name := f.Context(); name != "" {
		return dir, "context " + name, true
	}
	endpoints, _, err := f.Target()
	endpoints = slices.Clone(endpoints)
	slices.Sort(endpoints)
	return dir, strings.Join(endpoints, ","), err == nil
}
