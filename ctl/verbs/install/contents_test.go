package install

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
)

func TestCompareFile_GoesByContents(t *testing.T) {
	const (
		dropIn   = "own.conf"
		settings = "members: [{name: a}]\ndrills: {enabled: true}\n"
		longer   = "members: [{name: a}, {name: b}]\ndrills: {enabled: true}\n"
		other    = "members: [{name: a}]\n"
	)

	// These say when the command has last recorded the contents.
	const (
		never = iota
		beforeTheProcess
		duringTheProcess
	)

	for name, c := range map[string]struct {
		file, content string
		recorded      int
		hadData       bool
		member, want  finding
	}{
		"a touch":                             {bundle.Settings, settings, duringTheProcess, true, unknown, same},
		"a comment":                           {bundle.Settings, "# ours\n" + settings, duringTheProcess, true, unknown, same},
		"another setting":                     {bundle.Settings, other, duringTheProcess, true, same, different},
		"another list":                        {bundle.Settings, longer, duringTheProcess, true, unknown, same},
		"another list before the first start": {bundle.Settings, longer, beforeTheProcess, false, same, different},
		"a touch without a record":            {bundle.Settings, settings, never, true, same, same},
		"a change without a record":           {bundle.Settings, other, never, true, different, different},
		"no record and no response":           {bundle.Settings, settings, never, true, unknown, unknown},
		"a change that a reboot has applied":  {bundle.Settings, other, beforeTheProcess, true, same, same},
		"a change back after that reboot":     {bundle.Settings, settings, beforeTheProcess, true, different, different},
		"a touch of a drop-in":                {dropIn, settings, beforeTheProcess, true, different, same},
		"another drop-in":                     {dropIn, other, duringTheProcess, true, same, different},
		"a drop-in without a record":          {dropIn, settings, never, true, same, unknown},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, c.file)
		l := &launch{Installation: &bundle.Installation{Dir: dir}, hadData: c.hadData, unit: &systemd.Unit{DropIns: []string{filepath.Join(dir, dropIn)}}}
		if err := os.WriteFile(path, []byte(settings), 0o600); err != nil {
			t.Fatal(err)
		}
		if c.recorded != never {
			l.recordContents()
		}

		started := time.Now().Add(time.Hour)
		if c.recorded == duringTheProcess {
			started = time.Now().Add(-time.Hour)
		}
		if err := errors.Join(os.WriteFile(path, []byte(c.content), 0o600), os.Chtimes(path, time.Time{}, started.Add(2*time.Hour))); err != nil {
			t.Fatal(err)
		}

		if got := l.compareFile(path, started, func() finding { return c.member }); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
