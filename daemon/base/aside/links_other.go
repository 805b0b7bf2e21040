//go:build !unix

package aside

import "io/fs"

// links returns a file's number of hard links, or 0 if it is unknown.
func links(fs.FileInfo) int { return 0 }
