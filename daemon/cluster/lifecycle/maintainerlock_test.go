package lifecycle

import (
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/model/membership"
)

// locked is a cluster that cannot be asked while its lock is held.
type locked struct {
	noOthers
	sync.Mutex
}

func (l *locked) Roster() membership.Roster {
	l.Lock()
	defer l.Unlock()
	return l.noOthers.Roster()
}

// A caller that holds the lock of the member may ask its maintainer for its status, as Member.Status does. A maintainer that
// called the member back would deadlock.
func TestMaintainer_AsksTheClusterNothingForAStatus(t *testing.T) {
	t.Parallel()
	member := &locked{}
	l := &lone{t: t, fs: vfs.NewMem(), cluster: member}
	l.begin()
	member.Lock()
	defer member.Unlock()
	l.Status() // does not return where it does
	l.Positions()
	l.Pins()
	l.Digests()
	l.Verdict(1)
	l.Opened(2)
	l.ReseedPending()
	if _, err := l.Replica(); err != nil {
		t.Error(err)
	}
}
