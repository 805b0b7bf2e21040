package kit

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/past"
)

// PastDrills returns the results of the user's recent drills on f's cluster, newest first. It reads only
// local files. Drills run with --local are excluded, since they did not test that cluster.
func (f *Factory) PastDrills() []past.Drill {
	dir, cluster, ok := f.drillVerdicts()
	if !ok {
		return nil
	}
	return past.List(dir, cluster)
}

// RememberDrill records r for PastDrills, if the state directory is writable.
func (f *Factory) RememberDrill(r runbooks.Report) {
	if dir, cluster, ok := f.drillVerdicts(); ok {
		_ = past.Add(dir, cluster, r) // The result was already printed, and containers often have no writable home.
	}
}

// DrillsDir returns the directory where drill results are stored. ok is false if the user has no home
// directory.
func (f *Factory) DrillsDir() (dir string, ok bool) {
	dir = filepath.Join(f.StateDir(), "drills")
	return dir, filepath.IsAbs(dir)
}

// drillVerdicts returns the directory for drill results and the key that identifies the cluster in it: the
// context name if there is one, and otherwise the endpoints.
func (f *Factory) drillVerdicts() (dir, cluster string, ok bool) {
	dir, ok = f.DrillsDir()
	if !ok {
		return "", "", false
	}
	if name := f.Selection().Name(); name != "" {
		return dir, "context " + name, true
	}
	endpoints, _, err := f.Target()
	endpoints = slices.Clone(endpoints)
	slices.Sort(endpoints)
	return dir, strings.Join(endpoints, ","), err == nil
}
