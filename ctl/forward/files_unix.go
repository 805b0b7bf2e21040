//go:build unix

package forward

import (
	"errors"
	"os"
)

// syncDir fsyncs the directory at path, making its entries durable.
func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
