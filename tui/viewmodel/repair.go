package viewmodel

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// refusesKey is the error of a member's row if it refuses the credentials of the observer.
const refusesKey = "unauthenticated"

// keyAdvice is the advice if member refuses the observer. Either of them may have the wrong key.
func keyAdvice(observer, member string) Advice {
	return Advice{member + " refuses the peer key or certificate of " + observer + ". Correct the file; no restart is needed. Details:", "tidalctl why " + words.Quote(member)}
}

// withoutElection returns the advice for a cluster without a leader or a quorum, if neither waiting nor starting processes helps.
func (b *builder) withoutElection() (Advice, bool) {
	st := b.good.Status
	// The voters that cannot vote now, by what they need.
	var lost, disk, restart, key []string
	for i := range st.Regions {
		r := &st.Regions[i]
		switch q := r.Quarantine; {
		case r.Role != api.RoleVoter:
		case r.Error != nil && r.Error.Code == refusesKey:
			key = append(key, r.Name)
		case q == nil || q.Votes:
		case q.EndsWith == api.EndsWithReopen:
			disk = append(disk, r.Name)
		case q.EndsWith == "" && q.Cause == "log_write": // an earlier version verifies its log only when it starts
			restart = append(restart, r.Name)
		case q.EndsWith == api.EndsWithUpgrade:
			return b.quarantineAdvice(r.Name), true
		default: // a reseed and a replacement both need a leader
			lost = append(lost, r.Name)
		}
	}
	switch {
	case st.Quorum.Up >= st.Quorum.Needed:
	case len(lost) > st.Quorum.Voters-st.Quorum.Needed:
		return Advice{"Without the data of " + list(lost, 3) + " there is no majority, so only an operator can help:", "tidalctl recover plan --out plan.json"}, true
	case len(disk) > 0:
		return Advice{"Repair the disk of " + list(disk, 3) + "; no restart is needed. To see the errors:", "tidalctl quarantine show"}, true
	case len(restart) > 0:
		return Advice{"Repair the disk of " + list(restart, 3) + ", and restart tidald there. To see the errors:", "tidalctl quarantine show"}, true
	case len(key) > 0:
		return keyAdvice(st.Observer, key[0]), true
	}
	return Advice{}, false
}

// quarantineAdvice says what ends the quarantine of a member.
func (b *builder) quarantineAdvice(member string) Advice {
	regions, name := b.good.Status.Regions, words.Quote(member)
	show := "tidalctl quarantine show " + name
	var ends string
	if i := slices.IndexFunc(regions, func(r api.Region) bool { return r.Name == member }); i >= 0 && regions[i].Quarantine != nil {
		ends = regions[i].Quarantine.EndsWith
	}
	source := slices.ContainsFunc(regions, func(r api.Region) bool { // now, or later
		return r.Quarantine == nil || r.Quarantine.EndsWith == api.EndsWithReopen || r.Quarantine.EndsWith == api.EndsWithUpgrade
	})
	switch {
	case ends == api.EndsWithReopen:
		return Advice{"Repair the disk of " + member + "; no restart is needed. To see the error:", show}
	case ends == api.EndsWithUpgrade:
		return Advice{member + " continues only with a newer tidald. To see the versions:", "tidalctl version"}
	case ends != "" && !source:
		return Advice{"No member has sound data, so only an operator can help. To find a backup to restore:", "tidalctl backup list STORE"}
	case ends == api.EndsWithManualReseed:
		return Advice{member + " gets new data only when an operator asks for it:", "tidalctl reseed " + name}
	case ends == api.EndsWithReplacement:
		return Advice{member + " needs an empty data directory, so only an operator can help. The steps:", show}
	}
	return Advice{member + " must not serve its data, and its disk is kept as it is. Why:", show}
}
