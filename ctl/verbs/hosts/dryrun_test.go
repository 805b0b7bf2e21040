//go:build full || soak

package hosts_test

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// snapshot returns the files of the hosts and the operators. It leaves out the list of the commands that were run.
func (l *lab) snapshot() string {
	var all strings.Builder
	l.check(filepath.WalkDir(l.root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || entry.Name() == "commands" {
			return err
		}

		name := strings.TrimPrefix(path, l.root)
		fmt.Fprintf(&all, "%s %q\n", name, l.read(name))
		return nil
	}))
	return all.String()
}

// A real run of each command would first refresh the outdated directory, and then give the host c what it has missed.
func TestDryRuns_ChangeNeitherTheDirectoryNorAHost(t *testing.T) {
	l := newLab(t, "")
	l.addOperator("bob")
	l.during("c.down", func() { l.want(3, "not done on c", "bob", "keys issue shop --roles read") })

	before := l.snapshot()
	for _, line := range []string{
		"keys issue reports --roles read",
		"keys revoke shop",
		"config set drills.enabled=true",
		"config unset drills.enabled",
		"certificates renew --valid-days 800",
		"hosts sync",
		"hosts sync --overwrite",
		"hosts start",
		"hosts set c --via VIA",
		"hosts fetch prod a b --via VIA --dir ~/prod",
		"rotate certificates --install",
	} {
		l.want(0, "", "ann", line+" --dry-run")
		if l.snapshot() != before {
			t.Fatalf("%s --dry-run has changed a file", line)
		}
	}
}
