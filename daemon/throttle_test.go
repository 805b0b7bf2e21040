package daemon

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/config"
)

func TestThrottle_NeedsDrillsEnabled(t *testing.T) {
	for _, enabled := range []bool{false, true} {
		drills := config.Drills{Enabled: enabled, ThrottleFile: filepath.Join(t.TempDir(), "throttle")}
		d := &Daemon{opts: Options{Config: &config.Config{Drills: drills}, FS: vfs.Default}}
		if err := d.makeThrottle(); err != nil {
			t.Fatal(err)
		}

		_, err := os.Stat(drills.ThrottleFile)
		for what, got := range map[string]bool{"file": err == nil, "disk": d.opts.FS != vfs.Default, "links": d.opts.Dial != nil} {
			if got != enabled {
				t.Errorf("drills are enabled: %t; the throttle has its %s: %t", enabled, what, got)
			}
		}
	}
}
