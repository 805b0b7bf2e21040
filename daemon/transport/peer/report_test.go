package peer

import (
	"reflect"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// reporter is a member that says how far its replicas are, and hands on what others say.
type reporter struct {
	says    []Report
	reports chan []Report
}

func (t reporter) Standing(Hello) *Refusal                     { return nil }
func (t reporter) Reports() []Report                           { return t.says }
func (t reporter) NotifyRemoval(RemovalNotice) error           { return nil }
func (r reporter) Reported(_ ident.MemberID, reports []Report) { r.reports <- reports }

// A ping has the complete reports about the replicas of a member.
func TestNetwork_SendsReports(t *testing.T) {
	there := reporter{reports: make(chan []Report, 1000)}
	peer := startMember(t, 2, anyPort, func(o *Options) { o.Members = there })
	says := []Report{{Group: 0, Applied: 17, AppliedTerm: 3, Committed: 16}, {Group: 5, Applied: 2, AppliedTerm: 1, Committed: 1}}
	m := startMember(t, 1, anyPort, func(o *Options) { o.PingEvery, o.Members = 10*time.Millisecond, reporter{says: says} })
	m.SetPeers([]Peer{{ID: 2, Addr: peer.addr}})
	if got := receive(t, there.reports, "the reports"); !reflect.DeepEqual(got, says) {
		t.Errorf("reported %v, want %v", got, says)
	}
}
