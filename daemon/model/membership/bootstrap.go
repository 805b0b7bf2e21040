package membership

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Declared is one member as the topology file names it.
type Declared struct {
	Name     string
	GRPCAddr string
	HTTPAddr string
	// NonVoter is set for a member that takes no part in creating the cluster, and joins it afterwards.
	NonVoter bool
}

// AnswerKind is the outcome of a request to another member.
type AnswerKind uint8

const (
	AnswerNone        AnswerKind = iota // no response; the zero Answer
	AnswerFresh                         // it never belonged to a cluster
	AnswerInitialised                   // it belongs to one
	AnswerAwaiting                      // it has no data, and waits for a cluster that exists
)

// Answer is the response of one declared member to this process. It always comes from that member itself, and is not
// kept across a restart.
type Answer struct {
	Kind        AnswerKind
	Name        string // what the member calls itself
	Incarnation ident.Incarnation
	Topology    [32]byte // digest of the file it read; if it is fresh
	Genesis     []byte   // its encoded genesis record; if it is initialised
	Detail      string   // AnswerNone: why
	Restore     RestoreRole

	// Version and Capabilities describe its binary.
	Version      string
	Capabilities ident.Capabilities
}

// Bootstrap is the input of DecideBootstrap.
type Bootstrap struct {
	Name        string
	Incarnation ident.Incarnation
	// Declared are the members of the topology file in its order, including this one. Without a topology file, a
	// member declares only itself.
	Declared []Declared
	Topology [32]byte
	Answers  map[string]Answer // by declared name
	// Seeds are the responses of other members, which the file need not declare.
	Seeds []Answer
	// Capabilities are those of this binary.
	Capabilities ident.Capabilities
	// Restore is this member's role.
	Restore RestoreRole
}

// BootstrapAct is what a member does next.
type BootstrapAct uint8

const (
	BootstrapWait   BootstrapAct = iota // ask again later; see Waiting
	BootstrapMake                       // create and store Genesis, start as voter ID
	BootstrapAdopt                      // store the Genesis of another member, start as voter ID
	BootstrapRefuse                     // do not start; see Refusal. Ask again later: an operator may correct it
)

// BootstrapDecision is the result of DecideBootstrap.
type BootstrapDecision struct {
	Act     BootstrapAct
	Genesis Genesis         // BootstrapMake, BootstrapAdopt
	ID      ident.MemberID  // BootstrapMake, BootstrapAdopt: this member's
	Waiting []Waiting       // BootstrapWait: in declared order, at least one
	Refusal *BootstrapError // BootstrapRefuse
	// Restorer is the member that is to create the cluster from a backup, if no genesis exists yet.
	Restorer string
}

// Waiting names one member whose response is missing, and why.
type Waiting struct {
	Name   string
	Reason string
}

// Codes of BootstrapError.
const (
	BootstrapTopologyMismatch = "topology_mismatch" // the members read different topology files
	BootstrapLostDisk         = "lost_disk"         // the cluster knows this name with another incarnation
	BootstrapNotDeclared      = "not_declared"      // the cluster, or the file, has no such name
	BootstrapGenesisConflict  = "genesis_conflict"  // there is more than one genesis
)

// BootstrapError says why a member can neither start nor wait.
type BootstrapError struct {
	Code   string
	Detail string
}

func (e *BootstrapError) Error() string { return e.Code + ": " + e.Detail }

// JoinInstead reports whether there is a cluster that this member does not belong to, at least not with its present
// incarnation. The member may then ask to join it.
func (e *BootstrapError) JoinInstead() bool {
	return e.Code == BootstrapLostDisk || e.Code == BootstrapNotDeclared
}

// DecideBootstrap decides how a member without data starts, from the responses of the others.
//
//	this member                         | the others                                  | decision
//	------------------------------------+---------------------------------------------+------------------------
//	fresh                               | one genesis has its name and incarnation    | adopts it
//	fresh                               | two of them do                              | refuses genesis_conflict
//	fresh                               | a genesis has its name, another incarnation | refuses lost_disk
//	fresh                               | a genesis without its name                  | refuses not_declared
//	fresh, not in its own file          | no genesis                                  | refuses not_declared
//	fresh                               | no genesis, one read another file           | refuses topology_mismatch
//	the first one with a backup         | all fresh, or only joining                  | makes the genesis
//	fresh                               | one restores                                | waits
//	fresh, declared first               | all fresh                                   | makes the genesis
//	fresh                               | otherwise                                   | waits
//
// A fresh member may adopt a genesis because it has never voted or acknowledged an entry. It waits while any declared
// voter is silent, so that the members cannot form two separate clusters. No member waits for a declared non-voter, but the
// genesis that one has counts: the cluster exists.
func DecideBootstrap(b Bootstrap) BootstrapDecision {
	if d, found := b.findGenesis(); found {
		return d
	}
	b.Declared = slices.DeleteFunc(slices.Clone(b.Declared), func(d Declared) bool { return d.NonVoter })

	if restorer := b.restorer(); restorer != "" {
		return b.decideRestore(restorer)
	}
	return b.decideFresh()
}

// findGenesis decides by the genesis records that other members hold. found is false when no record
// can be read.
func (b Bootstrap) findGenesis() (_ BootstrapDecision, found bool) {
	var adopt, lost, stranger *BootstrapDecision
	answers := make([]Answer, 0, len(b.Declared)+len(b.Seeds))
	for _, m := range b.others() {
		answers = append(answers, b.Answers[m.Name])
	}
	for _, a := range append(answers, b.Seeds...) {
		if a.Kind != AnswerInitialised {
			continue
		}
		g, err := DecodeGenesis(a.Genesis)
		if err != nil {
			continue // decideFresh waits for it, with the reason
		}
		switch self, in := g.Named(b.Name); {
		case !in:
			d := refuse(BootstrapNotDeclared, "cluster %s, to which %s belongs, was created without a member named %s", g.ClusterID(), a.Name, b.Name)
			stranger = cmp.Or(stranger, &d)
		case self.Incarnation != b.Incarnation:
			d := refuse(BootstrapLostDisk, "%s is member %d of cluster %s with incarnation %s, but this data directory has incarnation %s",
				b.Name, self.ID, g.ClusterID(), self.Incarnation, b.Incarnation)
			lost = cmp.Or(lost, &d)
		case adopt != nil && adopt.Genesis.ClusterID() != g.ClusterID():
			return refuse(BootstrapGenesisConflict, "clusters %s and %s were both created with this member",
				adopt.Genesis.ClusterID(), g.ClusterID()), true
		default:
			adopt = cmp.Or(adopt, &BootstrapDecision{Act: BootstrapAdopt, Genesis: g, ID: self.ID})
		}
	}
	if first := cmp.Or(adopt, lost, stranger); first != nil {
		return *first, true
	}
	return BootstrapDecision{}, false
}

// decideFresh decides among members none of which has a genesis that can be read.
func (b Bootstrap) decideFresh() BootstrapDecision {
	self := -1
	for i, m := range b.Declared {
		if m.Name == b.Name {
			self = i
		}
	}
	if self < 0 {
		return refuse(BootstrapNotDeclared, "the topology file has no member named %s", b.Name)
	}
	var waiting []Waiting
	for _, m := range b.others() {
		a := b.Answers[m.Name]
		if a.Kind == AnswerFresh && a.Name == m.Name && a.Topology != b.Topology {
			return b.refuseTopology(a)
		}
		if why := b.notFresh(m.Name, a); why != "" {
			waiting = append(waiting, Waiting{Name: m.Name, Reason: why})
		}
	}
	switch {
	case len(waiting) > 0:
		return BootstrapDecision{Act: BootstrapWait, Waiting: waiting}
	case self > 0:
		first := b.Declared[0].Name
		return BootstrapDecision{Act: BootstrapWait, Waiting: []Waiting{{Name: first, Reason: "it creates the cluster, because it is declared first"}}}
	}
	return b.make()
}

func (b Bootstrap) refuseTopology(a Answer) BootstrapDecision {
	return refuse(BootstrapTopologyMismatch, "%s has another topology file (digest %x) than this member (digest %x)", a.Name, a.Topology, b.Topology)
}

// notFresh says why an answer does not count towards a genesis; empty if it does.
func (b Bootstrap) notFresh(name string, a Answer) string {
	switch {
	case a.Kind == AnswerNone && a.Detail == "":
		return "no response"
	case a.Kind == AnswerNone:
		return "no response: " + a.Detail
	case a.Name != name:
		return fmt.Sprintf("the response from its address is from %q", a.Name)
	case a.Kind == AnswerAwaiting:
		return "it has no data, and waits for a cluster that already exists; see its /readyz"
	case a.Kind == AnswerInitialised:
		return "its record of the cluster's creation is unreadable"
	case a.Incarnation.IsZero() || b.incarnationTaken(name, a.Incarnation):
		return fmt.Sprintf("another member has the same incarnation %s: was a data directory copied?", a.Incarnation)
	}

	if err := ident.CheckPeer(name, a.Version, a.Capabilities); err != nil {
		return err.Error()
	}
	return ""
}

// incarnationTaken reports whether a member other than name has this incarnation.
func (b Bootstrap) incarnationTaken(name string, i ident.Incarnation) bool {
	if b.Incarnation == i {
		return true
	}
	for _, m := range b.others() {
		if m.Name != name && b.Answers[m.Name].Incarnation == i {
			return true
		}
	}
	return false
}

// make builds the record. Every declared member has answered fresh. The record has their capabilities, so that the first
// leader can activate them even if a member stops before its first handshake.
func (b Bootstrap) make() BootstrapDecision {
	g := Genesis{Topology: b.Topology}
	for i, m := range b.Declared {
		inc, capabilities := b.Incarnation, b.Capabilities
		if m.Name != b.Name {
			inc, capabilities = b.Answers[m.Name].Incarnation, b.Answers[m.Name].Capabilities
		}
		g.Members = append(g.Members, Member{
			ID: ident.MemberID(i + 1), Incarnation: inc, Name: m.Name,
			GRPCAddr: m.GRPCAddr, HTTPAddr: m.HTTPAddr, Role: RoleVoter, Capabilities: ident.CapBase | capabilities,
		})
	}
	return BootstrapDecision{Act: BootstrapMake, Genesis: g, ID: 1}
}

// others are the declared members without this one.
func (b Bootstrap) others() []Declared {
	var others []Declared
	for _, m := range b.Declared {
		if m.Name != b.Name {
			others = append(others, m)
		}
	}
	return others
}

func refuse(code, format string, args ...any) BootstrapDecision {
	return BootstrapDecision{Act: BootstrapRefuse, Refusal: &BootstrapError{Code: code, Detail: fmt.Sprintf(format, args...)}}
}
