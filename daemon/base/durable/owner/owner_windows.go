package owner

import (
	"io/fs"
	"os"
)

// idsOf always returns false. Windows files have no Unix owners, and inherit their permissions anyway.
func idsOf(fs.FileInfo) (ids, bool) { return ids{}, false }

func openNew(path string) (*os.File, error) { return os.Open(path) }
