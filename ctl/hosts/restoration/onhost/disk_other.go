//go:build !linux

package onhost

import "errors"

// DiskOf inspects the data directory at path. It is supported only on Linux.
func DiskOf(string) (Disk, error) { return Disk{}, errors.ErrUnsupported }

// Holder returns the id of the process that is using the data directory, which is known only on Linux.
func (Disk) Holder() int { return 0 }
