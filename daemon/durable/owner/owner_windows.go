package owner

import (
	"io/fs"
	"os"
)

// idsOf reports that files have no such owners. On Windows, they inherit their permissions anyway.
func idsOf(fs.FileInfo) (ids, bool) { return ids{}, false }

func openNew(path string) (*os.File, error) { return os.Open(path) }
