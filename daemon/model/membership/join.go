package membership

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Candidate asks to become a member.
type Candidate struct {
	Name         string
	Incarnation  ident.Incarnation
	GRPCAddr     string // advertised
	HTTPAddr     string
	Capabilities ident.Capabilities
	// Rejoin says that the name is meant although a member of this name was removed.
	Rejoin bool
	// NonVoter asks for the role of a non-voter, and HoldShards for copies of shards in that role. Both only count for a
	// name that the roster does not have.
	NonVoter, HoldShards bool
	// Cluster is the only cluster that the candidate asks; zero: any.
	Cluster ident.ClusterID
	// DryRun asks only whether the candidate would be admitted.
	DryRun bool

	// Observed is the cluster according to all members' reports, or nil. The leader sets it to check a replacement.
	Observed *forecast.Picture
}

// CandidateError refuses a candidate because of a field of its request.
type CandidateError struct{ Field, Detail string }

func (e *CandidateError) Error() string { return e.Field + " " + e.Detail }

// Problem implements api.ClientError.
func (e *CandidateError) Problem() *api.Problem {
	return api.BadField(e.Field, "%s", e.Detail)
}

// NameTakenError refuses a candidate because a member with the same name and another disk is alive, or may be.
type NameTakenError struct {
	Name        string
	ID          ident.MemberID
	LastContact time.Duration // ago; 0: it is the leader
	Grace       time.Duration
}

func (e *NameTakenError) Error() string {
	return fmt.Sprintf("%s is member %s, with another data directory; the last contact with it was %s ago, and it only counts as lost after %s",
		e.Name, e.ID, e.LastContact.Round(100*time.Millisecond), e.Grace)
}

// Problem implements api.ClientError.
func (e *NameTakenError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeNameTaken, e.Error()).Exceeds(float64(e.LastContact.Milliseconds()), float64(e.Grace.Milliseconds()), "ms")
	p.RetryAfterMS = max((e.Grace - e.LastContact).Milliseconds(), retryAfterMS)
	return p
}

// RemovedError refuses a candidate because a member with the same name or data directory was removed.
type RemovedError struct {
	Name string
	ID   ident.MemberID // 0: not known
	Kept bool           // the directory is the removed member's: it can never take part again
}

func (e *RemovedError) Error() string {
	if e.Kept && e.ID == 0 {
		return fmt.Sprintf("this data directory belongs to %s, which was removed; to join, use an empty directory", e.Name)
	}
	if e.Kept {
		return fmt.Sprintf("this data directory belongs to %s, member %s, which was removed; to join, use an empty directory", e.Name, e.ID)
	}
	return fmt.Sprintf("%s, member %s, was removed; to use its name again, join with --rejoin", e.Name, e.ID)
}

// Problem implements api.ClientError.
func (e *RemovedError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeRemoved, e.Error())
	p.Try = "tidald serve --rejoin …"
	if e.Kept {
		p.Try, p.Field = "", "incarnation" // a joining member reads this
	}
	return p
}

// ReplaceManualError refuses to replace a lost member before an operator asks for it.
type ReplaceManualError struct {
	Name string
	ID   ident.MemberID
	// Loss describes the data that the replacement would lose, if that is why it needs a command.
	Loss string
}

func (e *ReplaceManualError) Error() string {
	if e.Loss != "" {
		return fmt.Sprintf("%s is not replaced automatically, because member %s is still running: %s", e.Name, e.ID, e.Loss)
	}
	return fmt.Sprintf("%s is member %s, with another data directory; it is only replaced by command, because membership.replace_lost is manual", e.Name, e.ID)
}

// Problem implements api.ClientError.
func (e *ReplaceManualError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeReplaceManual, e.Error())
	p.Try = "tidalctl members replace " + e.Name
	return p
}

// ReplaceFlappingError refuses to replace a member that was replaced too often.
type ReplaceFlappingError struct {
	Name         string
	Times, Limit int
	Within       time.Duration
}

func (e *ReplaceFlappingError) Error() string {
	return fmt.Sprintf("%s was replaced %d times within %s; the limit is %d", e.Name, e.Times, e.Within, e.Limit)
}

// Problem implements api.ClientError.
func (e *ReplaceFlappingError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeReplaceFlapping, e.Error()).Exceeds(float64(e.Times), float64(e.Limit), "replacements")
	p.Try = "tidalctl members replace " + e.Name
	return p
}

// Join decides about a candidate. If it already is a member, Join returns that member and an empty record. Otherwise
// the candidate becomes the returned learner or non-voter when the record is applied, unless the record only prepares
// for that. Errors: *CandidateError, *CapabilityMissingError, *NameTakenError, *RemovedError,
// *ReplaceManualError, *ReplaceFlappingError, *ChangeInProgressError.
func (v View) Join(c Candidate) (Record, Member, error) {
	if err := c.validate(); err != nil {
		return Record{}, Member{}, err
	}
	for _, m := range v.Roster.Members {
		switch {
		case m.Incarnation != c.Incarnation:
		case m.Name == c.Name && c.NonVoter && m.Role == RoleLearner && m.neverConnected() && len(v.Roster.AllNamed(m.Name)) == 1:
			// An earlier request, whose response it may not have received, was without the wish.
			if err := v.Busy(); err != nil {
				return Record{}, Member{}, err
			}
			record, err := v.Demote(m, c.HoldShards)
			return record, m, err
		case m.Name == c.Name:
			return Record{}, m, nil
		default:
			return Record{}, Member{}, &CandidateError{"incarnation", fmt.Sprintf("belongs to %s: was its data directory copied?", m.Name)}
		}
	}
	if err := v.mayJoin(c); err != nil {
		return Record{}, Member{}, err
	}
	if err := v.Busy(); err != nil {
		return Record{}, Member{}, err
	}
	learner := Member{
		Incarnation: c.Incarnation, Name: c.Name, GRPCAddr: c.GRPCAddr, HTTPAddr: c.HTTPAddr, Role: RoleLearner, Capabilities: c.Capabilities,
	}
	old, replaces := v.Roster.Named(c.Name)
	switch {
	case replaces && old.Role == RoleNonVoter: // the roster decides, not the flags of the new process
		learner.Role, learner.HoldShards = RoleNonVoter, old.HoldShards
	case !replaces && c.NonVoter:
		if first, err := v.allowNonVoters(); err != nil || !first.Empty() {
			return first, Member{}, err
		}
		learner.Role, learner.HoldShards = RoleNonVoter, c.HoldShards
	}
	next := v.Roster.next()
	learner = next.add(learner)
	steps := []*pb.ConfChangeSingle{step(pb.ConfChangeAddLearnerNode, learner.ID)}
	// A learner or non-voter that lost its disk is removed at once: no commit ever depended on it.
	var lost []ident.MemberID
	if replaces && (old.Role == RoleLearner || old.Role == RoleNonVoter) {
		lost = append(lost, old.ID)
	}
	conf := v.without(&next, steps, lost...)
	return Record{Roster: next, Conf: conf, Does: "join"}, learner, nil
}

// WouldReplace reports whether a candidate is no member yet, and has the name of one.
func (r Roster) WouldReplace(c Candidate) bool {
	named := r.AllNamed(c.Name)
	return len(named) > 0 && !slices.ContainsFunc(named, func(m Member) bool { return m.Incarnation == c.Incarnation })
}

// mayJoin returns why a candidate may not become a member; nil: it may.
func (v View) mayJoin(c Candidate) error {
	if err := ident.CheckPeer(c.Name, "", c.Capabilities); err != nil {
		return &CandidateError{"capabilities", "are too few: " + err.Error()}
	}
	if missing := v.Activated &^ c.Capabilities; missing != 0 {
		return &CapabilityMissingError{Capabilities: missing, Members: []string{c.Name}}
	}
	for _, t := range v.Roster.Tombstones {
		if t.Incarnation == c.Incarnation && !t.Expired {
			return &RemovedError{Name: t.Name, ID: t.ID, Kept: true}
		}
	}
	if old, ok := v.Roster.Named(c.Name); ok {
		return v.mayReplace(old)
	}
	if t, ok := v.Roster.TombstoneOf(c.Name); ok && !t.Expired && !c.Rejoin {
		return &RemovedError{Name: c.Name, ID: t.ID}
	}
	return nil
}

// mayReplace returns why old may not be replaced by another incarnation of its name; nil: it may.
func (v View) mayReplace(old Member) error {
	if v.Approved[old.Name] {
		return nil
	}
	if ago := v.Now.Sub(v.lastContact(old.ID)); ago < v.Policy.ReplaceGrace {
		return &NameTakenError{Name: old.Name, ID: old.ID, LastContact: max(ago, 0), Grace: v.Policy.ReplaceGrace}
	}
	if v.Policy.ReplaceManual {
		return &ReplaceManualError{Name: old.Name, ID: old.ID}
	}
	if loss := v.strandedBy(old); loss != "" {
		return &ReplaceManualError{Name: old.Name, ID: old.ID, Loss: loss}
	}
	times := 0
	for _, t := range v.Roster.Tombstones {
		if t.Name == old.Name && v.Now.UnixMilli()-t.RemovedAt < replaceWithin.Milliseconds() {
			times++
		}
	}
	if times >= replaceLimit {
		return &ReplaceFlappingError{Name: old.Name, Times: times, Limit: replaceLimit, Within: replaceWithin}
	}
	return nil
}

// lastContact returns the time of the last contact with a member. Contacts with earlier leaders are not known, so it
// is never before this leader was elected.
func (v View) lastContact(id ident.MemberID) time.Time {
	if id == v.Self {
		return v.Now
	}
	if seen := v.Seen[id].LastContact; seen.After(v.Led) {
		return seen
	}
	return v.Led
}

// Bounds of what a candidate says of itself.
const (
	maxNameBytes = 255
	maxAddrBytes = 512
)

func (c Candidate) validate() error {
	switch {
	case c.Name == "" || len(c.Name) > maxNameBytes:
		return &CandidateError{"name", fmt.Sprintf("has %d bytes; expected 1 to %d", len(c.Name), maxNameBytes)}
	case c.Incarnation.IsZero():
		return &CandidateError{"incarnation", "is missing"}
	case c.HoldShards && !c.NonVoter:
		return &CandidateError{"hold_shards", "needs non_voter: every voter holds shards"}
	}
	for _, a := range []struct{ field, addr string }{{"grpc_addr", c.GRPCAddr}, {"http_addr", c.HTTPAddr}} {
		host, port, err := net.SplitHostPort(a.addr)
		n, perr := strconv.ParseUint(port, 10, 16)
		ip := net.ParseIP(host)
		if err != nil || perr != nil || n == 0 || host == "" || len(a.addr) > maxAddrBytes || ip != nil && ip.IsUnspecified() {
			return &CandidateError{a.field, fmt.Sprintf("is %q; expected a host name or address that other members can reach, and a port", a.addr)}
		}
	}
	return nil
}

// strandedBy describes what replacing old would lose if it reports queued writes, and otherwise returns "". A member that
// reports nothing is presumed to have lost its disk, and its replacement must not have to wait for an operator.
func (v View) strandedBy(old Member) string {
	if v.observed(old).Queue.Writes == 0 {
		return ""
	}

	for _, check := range forecast.Of(v.Picture(), forecast.Replacement(old.Name)).Objections() {
		if check.Code == api.CheckLastCopy {
			return check.Detail
		}
	}
	return ""
}
