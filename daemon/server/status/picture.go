package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

// heardWithin is how recent the contact with a member must be for it to count as running. It is well below
// linkLost, so a stopped member cannot appear alive to one peer while another already reports a bad link.
const heardWithin = linkLost / 2

// assess determines the bad links, the members that are only reachable indirectly, and every member's health.
func (v *view) assess(observer string) {
	if !v.initialized {
		return
	}

	// The first pass finds the bad links, which determine whose timings count in the second.
	v.heard = map[*Report]bool{}
	for i := range v.rows {
		v.heard[&v.rows[i]] = v.witnessed(&v.rows[i])
	}
	v.judge()

	hinders := func(l api.BadLink) bool { return l.Broken() || l.Slow || l.Thin || l.Failures > 0 }
	for r := range v.heard {
		badLink := slices.ContainsFunc(v.links.Of(observer).Of(r.Member.Name), hinders)
		busyLink := v.catchUpOf(r).Transfers() && r.Err != nil && r.Err.Code == string(reach.Timeout)
		v.heard[r] = v.heard[r] && (badLink || busyLink)
	}
	v.electing = v.majorityWithoutLeader()
	v.judge()
}

// witnessed reports whether r has not responded, although another member is in contact with it.
func (v *view) witnessed(r *Report) bool {
	if r.Local != nil || r.Empty || r.Member.Role == api.RoleLearner || r.Gossip != nil && r.Gossip.Closed {
		return false
	}

	// A member's last gossip outlives it by seconds, so it only counts while that member is itself in
	// contact.
	vouches := func(witness Report) bool { return witness.gossipsOf(r) && v.inContact(&witness) }
	return v.inContact(r) || slices.ContainsFunc(v.rows, vouches)
}

// inContact reports whether a member that has responded is in contact with r.
func (v *view) inContact(r *Report) bool {
	return slices.ContainsFunc(v.rows, func(witness Report) bool {
		// Members only list their links to voters. Those links reveal a process exit immediately.
		linked := func(l api.Link) bool { return l.Peer == r.Member.Name && l.Up }
		return witness.hears(r, heardWithin) && (r.Member.Role != api.RoleVoter || slices.ContainsFunc(witness.Local.Links, linked))
	})
}

// gossipsOf reports whether r's gossiped measurements show a working link with voter. They are small, so they
// can cross a link that drops r's status response.
func (r *Report) gossipsOf(voter *Report) bool {
	if r.Gossip == nil || r.Gossip.Closed {
		return false
	}

	link, measured := r.Gossip.Links[voter.Member.ID]
	return measured && !link.Closed && !slices.Contains(r.Gossip.Unheard, voter.Member.ID)
}

// hears reports whether r has responded, and has had contact with other within the given duration.
func (r *Report) hears(other *Report, within time.Duration) bool {
	if r.Local == nil {
		return false
	}

	agoMS, known := r.Local.HeardMS[other.Member.ID]
	return known && time.Duration(agoMS)*time.Millisecond < within
}

// present reports whether r has an open replica, according to itself or its peers.
func (v *view) present(r *Report) bool { return r.group() != nil && !r.closed() || v.heard[r] }

// measurements returns r's measurements, or nil if they are unknown.
func (v *view) measurements(r *Report) *api.Measurements {
	switch {
	case r.Local != nil:
		return r.Local.Measurements
	case v.heard[r]:
		return r.Gossip
	}
	return nil
}

// judge sets the links and the progress of the members.
func (v *view) judge() {
	leader := v.leading()
	if v.electing != nil {
		leader = nil
	}

	members := make([]progress.Member, len(v.rows))
	ids, names := map[string]string{}, map[string]string{}
	for i := range v.rows {
		r := &v.rows[i]
		m := progress.Member{ID: r.Member.ID, Voter: r.Member.Role == api.RoleVoter, Leader: r == leader, Absent: !v.present(r)}
		if !m.Absent {
			m.Measured = v.measurements(r)
			if m.Measured != nil && m.Measured.CatchUp != nil { // The observer has fresher numbers than a lagging member.
				m.Measured = new(*m.Measured)
				m.Measured.CatchUp = v.catchUpOf(r)
			}
			m.CutOff = !v.takesPart(r) || leader != nil && v.links.Apart(r.Member.Name, leader.Member.Name)
			m.CatchesUp = r.Local != nil && !r.Local.Ready || r.awaitsSnapshot() || v.catchUpOf(r).Gains()
			ids[r.Member.Name] = m.ID
		}
		if r == leader && r.Local == nil && m.Measured == nil { // The followers must not be blamed for what they cannot forward to it.
			m.Measured, m.Silent = &api.Measurements{}, true
		}
		members[i], names[m.ID] = m, r.Member.Name
	}

	assessed := progress.Judge(members, renamed(v.reportedLinks(), ids)...)
	v.links = v.withoutFilledLinks(merged(renamed(assessed.Links, names)))
	v.progress = map[*Report]api.MemberProgress{}
	for i, m := range members {
		if m.Measured != nil && !m.Silent && !m.CutOff {
			v.progress[&v.rows[i]] = assessed.Progress[i]
		}
	}
}

// reportedLinks returns the bad links that members report outside their measurements: injected faults, and
// streams that are down.
func (v *view) reportedLinks() (links forecast.Links) {
	voters := slices.DeleteFunc(slices.Clone(v.rows), func(r Report) bool { return r.Member.Role != api.RoleVoter || r.closed() })
	for i := range v.rows {
		r := &v.rows[i]
		if v.heard[r] && r.Member.Role != api.RoleVoter { // Usually a non-voter reports both directions of its links itself.
			for _, to := range voters {
				if to.Local != nil && to.Local.UptimeMS > contactLost.Milliseconds() && !to.hears(r, linkLost) {
					links = append(links, api.BadLink{From: r.Member.Name, To: to.Member.Name, Down: true})
				}
			}
		}
		if r.Local == nil {
			continue
		}

		links = append(links, forecast.DrillLinks(r.Member.Name, r.Local.Faults)...)

		for _, to := range voters {
			// A link has only a name, which a member shares with its replacement.
			down := slices.ContainsFunc(r.Local.Links, func(l api.Link) bool { return l.Peer == to.Member.Name && !l.Up })
			if down && !r.rosterLacks(&to) && (to.group() != nil || to.Local == nil && !to.Empty) {
				links = append(links, api.BadLink{From: r.Member.Name, To: to.Member.Name, Down: true})
			}
		}
	}
	return links
}

// renamed returns links with their ends mapped through names. It drops links with an end that is not in
// names.
func renamed(links forecast.Links, names map[string]string) (all forecast.Links) {
	for _, l := range links {
		l.From, l.To = names[l.From], names[l.To]
		if l.From != "" && l.To != "" {
			all = append(all, l)
		}
	}
	return all
}

// merged combines links into one entry per direction, sorted by name. An injected fault is taken to explain
// every problem between the two members.
func merged(links forecast.Links) (all forecast.Links) {
	index := map[[2]string]int{}
	drilled := map[[2]string]bool{}
	for _, l := range links {
		if l.Drill {
			drilled[[2]string{l.From, l.To}], drilled[[2]string{l.To, l.From}] = true, true
		}

		i, known := index[[2]string{l.From, l.To}]
		if !known {
			index[[2]string{l.From, l.To}] = len(all)
			all = append(all, l)
			continue
		}

		// Only the measurements have the other faults, and they come first.
		all[i].Down = all[i].Down || l.Down
		all[i].Slow = all[i].Slow || l.Slow
		all[i].DelayMS = max(all[i].DelayMS, l.DelayMS)
	}

	for i, l := range all {
		all[i].Drill = drilled[[2]string{l.From, l.To}]
	}
	slices.SortFunc(all, func(a, b api.BadLink) int {
		return slices.Compare([]string{a.From, a.To}, []string{b.From, b.To})
	})
	return all
}

// rosterLacks reports whether r has yet to apply the admission of other.
func (r *Report) rosterLacks(other *Report) bool {
	id, err := ident.ParseMemberID(other.Member.ID)
	return err == nil && r.Local != nil && r.Local.Measurements != nil && progress.RosterLacks(*r.Local.Measurements, id)
}

func (v *view) isVoter(name string) bool {
	return slices.ContainsFunc(v.rows, func(r Report) bool { return r.Member.Name == name && r.Member.Role == api.RoleVoter })
}

// linkReasons returns the health findings for members that are responsible for broken, flapping or slow
// links. A failure of new connections does no harm yet, so it does not degrade the cluster.
func (v *view) linkReasons() (broken, others []api.Reason) {
	links := v.links.Where(func(l api.BadLink) bool { return !l.Drill })
	impeded := func(name string) bool {
		for r, p := range v.progress {
			if r.Member.Name == name && p.Condition != api.ConditionWell {
				return true
			}
		}
		return false
	}

	for _, name := range forecast.Answerable(links, v.isVoter) {
		if peers := links.Where(api.BadLink.Broken).Peers(name); len(peers) > 0 {
			detail := "no connection to " + strings.Join(peers, ", ")
			if narrow := links.Of(name).Where(func(l api.BadLink) bool { return l.DropsLarge }); len(narrow.Peers(name)) == len(peers) {
				detail = narrow.Describe()
			}
			broken = append(broken, api.Reason{Code: api.ReasonLinkDown, Member: name, Detail: detail})
		}

		// If either end is itself slow, that member's own finding covers it.
		slow := links.Of(name).Where(func(l api.BadLink) bool { return l.Slow && !impeded(l.From) && !impeded(l.To) })
		if len(slow) > 0 {
			others = append(others, api.Reason{Code: api.ReasonLinkSlow, Member: name, Detail: slow.Describe()})
		}
	}

	failing := links.Where(func(l api.BadLink) bool { return l.Failures > 0 })
	for _, name := range forecast.Answerable(failing, v.isVoter) {
		others = append(others, api.Reason{Code: api.ReasonUnsteady, Member: name, Detail: failing.Of(name).Describe()})
	}

	for i := range v.rows {
		r := &v.rows[i]
		measured := v.measurements(r)
		if measured == nil {
			continue
		}

		if measured.Stalls > 0 {
			detail := fmt.Sprintf("its disk or its state has stalled %d times within minutes", measured.Stalls)
			others = append(others, api.Reason{Code: api.ReasonUnsteady, Member: r.Member.Name, Detail: detail})
		}
		if measured.Full {
			others = append(others, api.Reason{Code: api.ReasonNoClients, Member: r.Member.Name, Detail: fullOfClients})
		}
	}
	return broken, others
}
