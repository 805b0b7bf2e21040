package daemon

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

// markerInterval is how often the marker file is read again.
const markerInterval = 2 * time.Second

// clusterMarker follows a file outside the data directory whose presence shows that the cluster has been created. On
// Kubernetes, it comes from a ConfigMap that outlives the volumes, and appears while the member is running.
type clusterMarker struct {
	path string
	name atomic.Pointer[string]
}

// open returns a function that never blocks, and reports what the file at path holds: the name of its ConfigMap, or "" if
// there is no file. It returns nil if path is empty.
func (m *clusterMarker) open(path string) func() string {
	if path == "" {
		return nil
	}

	m.path = path
	m.read()
	return func() string { return *m.name.Load() }
}

// read reads the file again. One that is empty or unreadable still counts, under its path.
func (m *clusterMarker) read() {
	text, err := os.ReadFile(m.path)
	name := strings.TrimSpace(string(text))
	if name == "" && !errors.Is(err, fs.ErrNotExist) {
		name = m.path
	}
	m.name.Store(&name)
}

// followMarker keeps the marker up to date until the daemon stops.
func (d *Daemon) followMarker() {
	if d.marker.path == "" {
		return
	}

	d.runUntilStopped("cluster marker", func(ctx context.Context) {
		for range d.beat.Ticks(ctx, markerInterval) {
			d.marker.read()
		}
	})
}
