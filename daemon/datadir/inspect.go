package datadir

import (
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Contents is what a data directory holds, as read from outside.
type Contents struct {
	Path   string
	Member Member
	Groups []GroupContents // those of Member.Groups, in its order
}

// GroupContents holds the current generation of a group, and the member's term and vote.
type GroupContents struct {
	Group            ident.GroupID
	Vote             Vote
	LogDir, StateDir string
}

// InspectGroup returns the directories of the current generation of the group whose directory is
// dir, without changing anything. A *LostGroupError says that there is none.
func InspectGroup(fs vfs.FS, dir string) (logDir, stateDir string, err error) {
	g := &Group{d: &Dir{opts: Options{FS: fs}}, dir: dir}
	gen, err := g.read()
	if err != nil {
		return "", "", err
	}
	return g.LogDir(gen), g.StateDir(gen), nil
}

// GroupDir returns the directory of a group in the data directory at path.
func GroupDir(fs vfs.FS, path string, g ident.GroupID) string {
	return paths{fs: fs, root: path}.group(g)
}
