package membership

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Settling is a change of raft's configuration that too few voters are known to have applied.
type Settling struct {
	Index   uint64           // of the change; of the one that entered it, while the configuration is joint
	Joint   bool             // raft has not left it yet
	Quorum  Quorum           // of the new voters: up are those that reported it applied and its commit durable
	Missing []ident.MemberID // the new voters that have not reported that
}

// Settling returns the newest change of the configuration and the voters that still have to apply it; ok is false if
// the change is settled.
//
// A change is settled once a majority of the new voters has it in state and its commit on disk. Until then a power
// failure can bring back the old configuration, which may need the vote of a removed member. So before that no
// removed member is notified, no operation completes, and no other change begins.
func (v View) Settling() (s Settling, ok bool) {
	reported := func(id ident.MemberID) bool {
		p := v.Seen[id]
		return p.Applied >= v.ConfIndex && p.Committed >= v.ConfIndex
	}
	s = Settling{Index: v.ConfIndex, Joint: Joint(v.Conf), Quorum: countQuorum(v.Conf.GetVoters(), reported)}
	if !s.Joint && s.Quorum.Reached() {
		return Settling{}, false
	}
	for _, id := range v.Conf.GetVoters() {
		if !reported(ident.MemberID(id)) {
			s.Missing = append(s.Missing, ident.MemberID(id))
		}
	}
	return s, true
}

// ChangeInProgressError refuses a change of the membership while another one is in progress.
type ChangeInProgressError struct {
	Settling Settling
	Waits    string // what the other one waits for, for people
}

func (e *ChangeInProgressError) Error() string {
	return "another membership change is in progress: it " + e.Waits
}

// Problem implements api.ClientError.
func (e *ChangeInProgressError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeChangeInProgress, e.Error())
	p.RetryAfterMS = retryAfterMS
	p.Try = "tidalctl status"
	return p
}

// Busy returns nil when the next change may begin, else a *ChangeInProgressError.
func (v View) Busy() error {
	s, settling := v.Settling()
	if !settling {
		return nil
	}
	return &ChangeInProgressError{Settling: s, Waits: s.waits(v.name)}
}

func (s Settling) waits(name func(ident.MemberID) string) string {
	if s.Joint {
		return fmt.Sprintf("waits for the end of the joint configuration of index %d", s.Index)
	}
	names := make([]string, len(s.Missing))
	for i, id := range s.Missing {
		names[i] = name(id)
	}
	return fmt.Sprintf("waits until %d of %d voters have applied index %d; %d have, and %s have not yet",
		s.Quorum.Needed, s.Quorum.Voters, s.Index, s.Quorum.Up, strings.Join(names, ", "))
}
