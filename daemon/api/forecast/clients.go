package forecast

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// Access is what a client's address tests show about reaching the members.
type Access struct {
	// Endpoints lists the client's endpoints that failed, except those that a stopped member explains.
	Endpoints []api.AddressTest
	// Advertised lists the failed addresses that running members advertise, and that the client does not use.
	Advertised []api.AddressTest
	// IsIndirect is set if no member responded at its advertised address. The client is then probably behind a gateway
	// or NAT, so the failures in Advertised say nothing about the members.
	IsIndirect bool
}

// Access interprets p.Addresses.
func (p Picture) Access() Access {
	access := Access{IsIndirect: true}
	var unattributed []api.AddressTest
	var explained []string
	for _, t := range p.Addresses {
		switch {
		case t.Error == "":
			access.IsIndirect = access.IsIndirect && t.AdvertisedBy != t.Responder
		case t.AdvertisedBy == "":
			unattributed = append(unattributed, t)
		case !p.member(t.AdvertisedBy).Runs:
			if t.Endpoint {
				explained = append(explained, t.AdvertisedBy)
			}
		case t.Endpoint:
			access.Endpoints = append(access.Endpoints, t)
		default:
			access.Advertised = append(access.Advertised, t)
		}
	}

	// An endpoint that no member advertises may be another name for a member that is down.
	down := count(p.Members, func(m Member) bool { return !m.Runs && !slices.Contains(explained, m.Name) })
	if len(unattributed) > down {
		access.Endpoints = append(access.Endpoints, unattributed...)
	}
	return access
}

// DescribeAddresses lists failed address tests.
func DescribeAddresses(failed []api.AddressTest) string {
	var texts []string
	for _, t := range failed {
		texts = append(texts, t.Text())
	}
	return "no response on this host from " + strings.Join(texts, ", ")
}

// ClientChecks returns the check that clients can reach the cluster without member, or nothing if the address tests
// give no reason for doubt.
func (p Picture) ClientChecks(member string) []api.Check {
	access := p.Access()
	isMembers := func(t api.AddressTest) bool { return t.AdvertisedBy == member }
	endpoints := slices.DeleteFunc(access.Endpoints, isMembers)
	failed := endpoints
	if !access.IsIndirect {
		failed = slices.Concat(endpoints, slices.DeleteFunc(access.Advertised, isMembers))
	}
	if len(failed) == 0 {
		return nil
	}

	// A member that is cut off or quarantined may respond, but cannot take over the clients of one that accepts writes.
	writers := p.settle(p.Leader, false).writing()
	isUnfit := func(name string) bool {
		isKnown := slices.Contains(names(p.Members), name)
		return isKnown && slices.Contains(writers, member) && !slices.Contains(writers, name)
	}

	var responders []string
	for _, t := range p.Addresses {
		if t.Endpoint && t.Error == "" && !isUnfit(t.Responder) {
			responders = append(responders, t.Responder)
		}
	}
	isOnlyResponder := slices.Equal(slices.Compact(responders), []string{member})

	// An endpoint that works may be a load balancer, which could also lead to any voter without a failed endpoint.
	others := count(p.voters(), func(m Member) bool { return m.Runs && m.Name != member && !isUnfit(m.Name) })
	closed := slices.DeleteFunc(slices.Clone(endpoints), func(t api.AddressTest) bool { return isUnfit(t.AdvertisedBy) })
	if isOnlyResponder && len(closed) >= max(others, 1) {
		detail := member + " is the only working member that responds at the endpoints; " + DescribeAddresses(endpoints)
		return []api.Check{{Code: api.CheckClients, Detail: detail, Overridable: true}}
	}

	detail := DescribeAddresses(failed) + "; make sure that clients can reach a member other than " + member
	return []api.Check{{Code: api.CheckClients, OK: true, Warning: true, Detail: detail}}
}
