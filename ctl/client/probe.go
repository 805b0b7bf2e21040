package client

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

// probeTimeout limits a probe of the voters. The leader waits for at most half of it.
const probeTimeout = 12 * time.Second

// maxProbes limits the probes before one safety check. It allows for two leaders in a row with hung disks.
const maxProbes = 3

// Probe has the voters store an entry that has no effect, and reports those that do not.
func (c *Client) Probe(ctx context.Context) (api.Probed, Source, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return change[api.Probed](ctx, c, "/cluster/probe", api.ProbeRequest{}, "")
}

// ProbedStatus is Status for a safety check. If the status counts on a leader and a quorum, it calls Probe, and then
// reads the status again. If the probe is refused, for example without the operate role, it returns the status anyway.
//
// A leader whose own disk hangs is deposed during the probe, and its successor has no result, so the probe is repeated
// in each new term.
func (c *Client) ProbedStatus(ctx context.Context) (api.Status, Source, error) {
	s, source, err := c.Status(ctx)
	for range maxProbes {
		if err != nil || !hasMajority(s) || !canProbe(s) {
			break
		}

		probedTerm := s.Term
		_, _, _ = c.Probe(ctx) // The status shows the result, and a probe that fails may still have caused an election.
		s, source, err = c.Status(ctx)
		if s.Term == probedTerm {
			break
		}
	}
	return s, source, err
}

// canProbe reports whether the observer and the leader in s know the probe. An older member would count each attempt as a
// failed request, and so raise a false alarm during an upgrade.
func canProbe(s api.Status) bool {
	return !slices.ContainsFunc(s.Regions, func(r api.Region) bool {
		isOld := len(r.Capabilities) > 0 && !ident.ParseCapabilities(r.Capabilities).Has(ident.CapOwners)
		return isOld && (r.IsLeader || r.Name == s.Observer)
	})
}

// TestEndpoints tests each of the client's endpoints, and returns a value for api.Status.Addresses. It skips the
// addresses of the members that s reports as down.
func (c *Client) TestEndpoints(ctx context.Context, s api.Status) []api.AddressTest {
	return c.testAddresses(ctx, s, c.endpoints)
}

// TestAddresses is like TestEndpoints, but also tests the client addresses that the members advertise.
func (c *Client) TestAddresses(ctx context.Context, s api.Status) []api.AddressTest {
	addresses := slices.Clone(c.endpoints)
	for _, r := range s.Regions {
		isListed := slices.ContainsFunc(addresses, func(u *url.URL) bool { return u.Host == r.HTTPAddr })
		isWanted := s.ClusterID != "" && r.HTTPAddr != "" && r.Role == api.RoleVoter
		if isWanted && !isListed {
			addresses = append(addresses, c.advertisedURL(c.endpoints[0].Scheme, r.HTTPAddr, s.ClusterID))
		}
	}
	return c.testAddresses(ctx, s, addresses)
}

// testAddresses tests addresses, which must begin with the client's endpoints, in parallel.
func (c *Client) testAddresses(ctx context.Context, s api.Status, addresses []*url.URL) []api.AddressTest {
	tests := make([]api.AddressTest, len(addresses))
	var testing sync.WaitGroup
	for i, address := range addresses {
		test := &tests[i]
		test.Address = address.String()
		test.Endpoint = i < len(c.endpoints)

		// A replaced member shares its address with its successor.
		advertisers := slices.DeleteFunc(slices.Clone(s.Regions), func(r api.Region) bool { return r.HTTPAddr != address.Host })
		if len(advertisers) > 0 {
			test.AdvertisedBy = advertisers[0].Name
		}

		isUp := func(r api.Region) bool { return !r.IsDown() }
		if len(advertisers) > 0 && !slices.ContainsFunc(advertisers, isUp) {
			test.Error = "the member is down"
			continue
		}
		testing.Go(func() { test.Responder, test.Error = c.testAddress(ctx, address) })
	}
	testing.Wait()
	return tests
}

// testAddress returns the member that responds at address, or else the reason why none does.
func (c *Client) testAddress(ctx context.Context, address *url.URL) (responder, failure string) {
	ctx, cancel := c.forEndpoint(ctx)
	defer cancel()

	header, _, err := c.fetch(ctx, address.JoinPath("healthz"))
	if refused, ok := errors.AsType[*ProblemError](err); ok && refused.Member != "" {
		return refused.Member, ""
	}
	if err != nil {
		_, why := reach.Why(err)
		return "", why
	}
	return header.Get(api.HeaderMember), ""
}
