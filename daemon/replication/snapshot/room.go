package snapshot

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// noRoom is the Request.Room of a consumer with no disk space. It is not 0, because 0 means unknown.
const noRoom = 1

// room is the disk space that a consumer has available for an artifact.
type room struct {
	known   bool   // the file system reports its free space; otherwise any artifact is assumed to fit
	free    uint64 // includes the space used by a partial download
	reserve uint64 // see FetcherOptions
}

// measure returns the disk space currently available.
func (f *Fetcher) measure() (room, error) {
	parent := f.opts.FS.PathDir(f.opts.Dir(ID{}.String()))
	usage, err := f.opts.FS.GetDiskUsage(parent)
	if errors.Is(err, vfs.ErrUnsupported) {
		return room{}, nil
	}
	if err != nil {
		return room{}, fmt.Errorf("measure the room in %s: %w", parent, err)
	}

	r := room{known: true, free: usage.AvailBytes}
	if f.in != nil {
		r.free += uint64(f.in.whole + f.in.next.Offset)
	}
	if f.opts.Reserve != nil {
		r.reserve = f.opts.Reserve()
	}
	return r, nil
}

// forArtifact returns the value for Request.Room.
func (r room) forArtifact() uint64 {
	switch {
	case !r.known:
		return 0
	case r.free <= r.reserve:
		return noRoom
	}
	return r.free - r.reserve
}

// check returns a *NoRoomError unless the artifact described by m fits.
func (r room) check(m *Manifest) error {
	if need := uint64(m.Bytes()) + r.reserve; r.known && r.free < need {
		return &NoRoomError{Need: need, Free: r.free}
	}
	return nil
}
