package journal

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// MemberAdded is a member that joined.
type MemberAdded struct {
	ID       ident.MemberID `json:"id,string"`
	Name     string         `json:"name"`
	Version  uint64         `json:"version"`         // of the roster
	Replaces ident.MemberID `json:"replaces,string"` // 0: none
	Role     string         `json:"role"`            // learner or non_voter
}

func (MemberAdded) Kind() Kind { return KindMemberAdded }
func (f MemberAdded) Text() string {
	text := fmt.Sprintf("%s joined as member %s", f.Name, f.ID)
	if f.Role == api.RoleNonVoter {
		text += ", a non-voter"
	}
	if f.Replaces != 0 {
		text += fmt.Sprintf(", to replace member %s", f.Replaces)
	}
	return text
}
func (f MemberAdded) Same() string { return fmt.Sprintf("%s/%s", KindMemberAdded, f.ID) }

// MemberPromoted is a learner or a non-voter that became a voter.
type MemberPromoted struct {
	ID      ident.MemberID `json:"id,string"`
	Name    string         `json:"name"`
	Version uint64         `json:"version"`
}

func (MemberPromoted) Kind() Kind { return KindPromoted }
func (f MemberPromoted) Text() string {
	return fmt.Sprintf("%s, member %s, is a voter", f.Name, f.ID)
}
func (f MemberPromoted) Same() string { return fmt.Sprintf("%s/%s/%d", KindPromoted, f.ID, f.Version) }

// MemberDemoted is a voter or a learner that became a non-voter.
type MemberDemoted struct {
	ID      ident.MemberID `json:"id,string"`
	Name    string         `json:"name"`
	Version uint64         `json:"version"`
}

func (MemberDemoted) Kind() Kind { return KindDemoted }
func (f MemberDemoted) Text() string {
	return fmt.Sprintf("%s, member %s, is a non-voter", f.Name, f.ID)
}
func (f MemberDemoted) Same() string { return fmt.Sprintf("%s/%s/%d", KindDemoted, f.ID, f.Version) }

// MemberRemoved: a member was removed.
type MemberRemoved struct {
	ID      ident.MemberID `json:"id,string"`
	Name    string         `json:"name"`
	Version uint64         `json:"version"`
	// Replaced is set if a new member has the same name.
	Replaced bool `json:"replaced"`
}

func (MemberRemoved) Kind() Kind { return KindMemberRemoved }
func (f MemberRemoved) Text() string {
	return fmt.Sprintf("%s, member %s, was removed", f.Name, f.ID)
}
func (f MemberRemoved) Same() string { return fmt.Sprintf("%s/%s", KindMemberRemoved, f.ID) }

// LearnerExpired: a learner was removed because it never connected.
type LearnerExpired struct {
	ID      ident.MemberID `json:"id,string"`
	Name    string         `json:"name"`
	Version uint64         `json:"version"`
}

func (LearnerExpired) Kind() Kind { return KindExpired }
func (f LearnerExpired) Text() string {
	return fmt.Sprintf("%s, member %s, was removed because it never connected; it can join again", f.Name, f.ID)
}
func (f LearnerExpired) Same() string { return fmt.Sprintf("%s/%s", KindExpired, f.ID) }

// AddressChanged is a member that is somewhere else.
type AddressChanged struct {
	ID       ident.MemberID `json:"id,string"`
	Name     string         `json:"name"`
	Version  uint64         `json:"version"`
	GRPCAddr string         `json:"grpc_addr"`
	HTTPAddr string         `json:"http_addr"`
}

func (AddressChanged) Kind() Kind { return KindMoved }
func (f AddressChanged) Text() string {
	return fmt.Sprintf("%s now has the addresses %s (gRPC) and %s (HTTP)", f.Name, f.GRPCAddr, f.HTTPAddr)
}
func (f AddressChanged) Same() string {
	return fmt.Sprintf("%s/%s/%d", KindMoved, f.ID, f.Version)
}

// RemovalGivenUp is a removed member that never acknowledged.
type RemovalGivenUp struct {
	ID   ident.MemberID `json:"id,string"`
	Name string         `json:"name"`
}

func (RemovalGivenUp) Kind() Kind { return KindGivenUp }
func (f RemovalGivenUp) Text() string {
	return fmt.Sprintf("%s, member %s, has not confirmed its removal; it is only notified again if it connects", f.Name, f.ID)
}
func (f RemovalGivenUp) Same() string { return fmt.Sprintf("%s/%s", KindGivenUp, f.ID) }

// FeatureActivated is what this member, the leader, has let the log make use of.
type FeatureActivated struct {
	Capabilities []string `json:"capabilities"`
	Index        uint64   `json:"index"`
}

func (FeatureActivated) Kind() Kind { return KindActivated }
func (f FeatureActivated) Text() string {
	return fmt.Sprintf("the log requires %s from index %d on", strings.Join(f.Capabilities, ", "), f.Index)
}
func (f FeatureActivated) Same() string { return fmt.Sprintf("%s/%d", KindActivated, f.Index) }

// Removed is this member's own end.
type Removed struct {
	ID      ident.MemberID `json:"id,string"`
	Expired bool           `json:"expired"` // it never connected, and may join again
}

func (Removed) Kind() Kind { return KindRemoved }
func (f Removed) Text() string {
	if f.Expired {
		return fmt.Sprintf("received a notice: it was removed as member %s, because it never connected; it can join again", f.ID)
	}
	return fmt.Sprintf("received its removal notice, as member %s", f.ID)
}
