// Package past stores each cluster's recent drill verdicts in a directory, along with undo journals and the
// reports of recent failures.
//
// Each run writes its own file, so drills that finish at the same time need no lock.
package past

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/runbooks"
)

// Retention limits. Beyond them, the oldest entries are removed.
const (
	mostOfCluster = 50
	mostInAll     = 1000
	mostFailures  = 10
)

// stampLayout is the timestamp prefix that makes file names sort chronologically.
const stampLayout = "20060102T150405.000000000Z"

// Drill is the verdict of one run.
type Drill struct {
	Name      string           `json:"name"`
	Verdict   runbooks.Verdict `json:"verdict"`
	StartedAt time.Time        `json:"started_at"`
	TookMS    int64            `json:"took_ms"`
	// DecidedBy is the step or limit that did not pass. It is empty if the drill passed.
	DecidedBy string `json:"decided_by"`
	// Writes counts the clients' writes. It is nil if there were no clients.
	Writes *runbooks.Count `json:"writes"`
}

// Add stores r's verdict in dir, creating dir if necessary. cluster is any string that identifies the
// cluster. Commands and their output are not stored, because they may contain secrets.
func Add(dir, cluster string, r runbooks.Report) error {
	d := Drill{Name: r.Name, Verdict: r.Verdict, StartedAt: r.StartedAt, TookMS: r.TookMS, Writes: r.Writes}
	if r.Verdict != runbooks.Pass && len(r.Steps) > 0 {
		d.DecidedBy = r.Steps[r.Decisive()].Name
	}
	raw, err := json.Marshal(d)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	name := r.StartedAt.UTC().Format(stampLayout) + suffix(cluster)
	if err := os.WriteFile(filepath.Join(dir, name), raw, 0o600); err != nil {
		return err
	}
	removeOldest(dir, suffix(cluster), mostOfCluster)
	removeOldest(dir, extension, mostInAll)
	return nil
}

// List returns the cluster's last 50 verdicts, newest first, skipping unreadable files.
func List(dir, cluster string) []Drill {
	var all []Drill
	for _, path := range newestFirst(dir, suffix(cluster)) {
		var d Drill
		if raw, err := os.ReadFile(path); err == nil && json.Unmarshal(raw, &d) == nil {
			all = append(all, d)
		}
	}
	return all
}

// NewFailureDir creates a subdirectory of dir for a failed run's report and logs. Only the ten newest such
// directories are kept.
func NewFailureDir(dir string, startedAt time.Time) (string, error) {
	const suffix = ".failed"
	removeOldest(dir, suffix, mostFailures-1)

	path := filepath.Join(dir, startedAt.UTC().Format(stampLayout)+suffix)
	return path, os.MkdirAll(path, 0o700)
}

const extension = ".verdict.json"

// suffix returns the file name suffix for cluster's verdicts.
func suffix(cluster string) string {
	sum := sha256.Sum256([]byte(cluster))
	return fmt.Sprintf("-%x%s", sum[:8], extension)
}

// newestFirst returns the paths of the files in dir whose names end with suffix.
func newestFirst(dir, suffix string) (paths []string) {
	entries, _ := os.ReadDir(dir) // A directory that cannot be read has no verdicts.
	for _, e := range slices.Backward(entries) {
		if strings.HasSuffix(e.Name(), suffix) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

func removeOldest(dir, suffix string, keep int) {
	paths := newestFirst(dir, suffix)
	for _, path := range paths[min(keep, len(paths)):] {
		_ = os.RemoveAll(path) // Another drill may have removed it.
	}
}
