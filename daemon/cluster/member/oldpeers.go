package member

import (
	"sync"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// oldPeers tracks the peers whose version is too old, so that a member without a leader can report the cause.
type oldPeers struct {
	mu      sync.Mutex
	details map[ident.MemberID]string
}

// note records the result of the latest attempt to connect to p.
func (o *oldPeers) note(p peer.PeerStatus) {
	o.mu.Lock()
	defer o.mu.Unlock()

	if p.Failure != peer.FailureTooOld {
		delete(o.details, p.ID)
		return
	}
	if o.details == nil {
		o.details = map[ident.MemberID]string{}
	}
	o.details[p.ID] = p.Detail
}

// describe returns one message for each member of r that is too old.
func (o *oldPeers) describe(r membership.Roster) (messages []string) {
	o.mu.Lock()
	defer o.mu.Unlock()

	for _, m := range r.Members {
		if detail, ok := o.details[m.ID]; ok {
			messages = append(messages, detail)
		}
	}
	return messages
}
