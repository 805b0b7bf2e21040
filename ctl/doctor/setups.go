package doctor

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/daemon/api"
)

// Setups are the members' reports of their settings, credentials and next restart.
type Setups struct {
	// Reports holds the members' responses, keyed by name. Each includes an api.RestartCheck.
	Reports map[string]api.SetupReport
	// Errors explains why other members did not report. It omits unreachable members.
	Errors map[string]string
	// Own is the caller's client certificate chain, if any.
	Own []api.Certificate
	// Rotations lists the rotations recorded in the caller's cluster directory, if there is one.
	Rotations []Rotation
}

// AfterRestart returns the reports as they would be once every member that can start has restarted.
func (s Setups) AfterRestart() *Setups {
	s.Reports = maps.Clone(s.Reports)
	for name, report := range s.Reports {
		if next := report.Restart.Setup; next != nil {
			report.Setup = *next
			s.Reports[name] = report
		}
	}
	return &s
}

// has reports whether a member has reported. s may be nil.
func (s *Setups) has(member string) bool {
	if s == nil {
		return false
	}
	_, ok := s.Reports[member]
	return ok
}

// missing says which members have not reported, and why. s may be nil.
func (s *Setups) missing(members []string) string {
	text := "not reported by " + strings.Join(members, ", ")
	for _, name := range members {
		if s != nil && s.Errors[name] != "" {
			return text + "; " + name + ": " + s.Errors[name]
		}
	}
	return text
}

// members returns the running setups, sorted by member name.
func (s *Setups) members() (all []drift.Member) {
	for _, name := range slices.Sorted(maps.Keys(s.Reports)) {
		all = append(all, drift.Member{Name: name, Setup: s.Reports[name].Setup})
	}
	return all
}

// isNonVoter reports whether member is a non-voter, which never leads and so affects only its own clients.
func (s Input) isNonVoter(member string) bool {
	return slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == member && r.Role == api.RoleNonVoter })
}

func (s Input) onlyNonVoters(members []string) bool {
	return !slices.ContainsFunc(members, func(name string) bool { return !s.isNonVoter(name) })
}

// failingRestarts counts the members that would not start, or that the others would then refuse.
func failingRestarts(s Input) measured {
	var found tally
	members := s.Setups.members()
	for _, m := range members {
		if why := whyRestartFails(m, s.Setups.Reports[m.Name].Restart, members); why != "" {
			found.add(m.Name, why)
		}
	}
	return found.measured()
}

func whyRestartFails(m drift.Member, check *api.RestartCheck, members []drift.Member) string {
	if check.Setup == nil {
		return strings.Join(check.Problems, "; ")
	}
	for _, other := range members {
		// If the credentials in use conflict too, a real connection is the better evidence.
		why := drift.Refusal(*check.Setup, other.Setup)
		if other.Name != m.Name && why != "" && drift.Refusal(m.Setup, other.Setup) == "" {
			return fmt.Sprintf("with its current files, %s could not connect to %s: %s", m.Name, other.Name, why)
		}
	}
	return ""
}

// failingConnections counts the ordered pairs of members between which a new connection fails. Other checks report a member
// that does not respond at all.
func failingConnections(s Input) measured {
	var found tally
	minor := true
	members := s.Setups.members()
	for _, from := range members {
		for _, to := range members {
			if why := s.Setups.Reports[from.Name].Restart.Connections[to.Name]; why != "" {
				found.add(to.Name, fmt.Sprintf("from %s to %s: %s%s", from.Name, to.Name, why, s.staleAddressNote(to.Name)))
				minor = minor && s.onlyNonVoters([]string{from.Name, to.Name})
			}
		}
	}
	m := found.measured()
	m.minor = minor
	return m
}

// staleAddressNote returns a remark for a failed connection to a member that DNS may not have caught up with, and otherwise
// "". A pod gets a new IP address at every restart, and name servers cache the old one.
func (s Input) staleAddressNote(member string) string {
	const usualDNSCacheTime = time.Minute

	for _, r := range s.Regions {
		if r.Name != member || r.UptimeMS == nil {
			continue
		}

		host, _, err := net.SplitHostPort(r.GRPCAddr)
		usesDNS := err == nil && net.ParseIP(host) == nil
		if usesDNS && *r.UptimeMS < usualDNSCacheTime.Milliseconds() {
			return " (" + member + " started less than a minute ago; if its IP address has changed, DNS may still return the old one)"
		}
	}
	return ""
}

// differingKeys counts the keys and CAs that only some members accept. A non-voter may intentionally accept
// fewer.
func differingKeys(s Input) measured {
	var found tally
	minor := true
	members := s.Setups.members()
	all := drift.Credentials(members)
	for _, c := range all {
		if len(c.Lacking) == 0 {
			continue
		}
		found.add("", fmt.Sprintf("%s is only on %s", describeCredential(c, all), strings.Join(c.Members, ", ")))
		found.blame(slices.MinFunc([][]string{c.Members, c.Lacking}, func(a, b []string) int { return len(a) - len(b) }))
		minor = minor && s.onlyNonVoters(c.Lacking)
	}

	if why := drift.Uncompared(members); found.count == 0 && why != "" {
		return measured{detail: why}
	}
	m := found.measured()
	m.minor = minor
	return m
}

// describeCredential describes c in enough detail to distinguish it from the other credentials in all.
func describeCredential(c drift.Credential, all []drift.Credential) string {
	parts := []string{"the", strings.NewReplacer("api", "API", "_", " ").Replace(c.Kind), c.Name}
	namesake := func(other drift.Credential) bool {
		return other.Kind == c.Kind && other.Name == c.Name && !slices.Equal(other.Members, c.Members)
	}
	if c.Name == "" || slices.ContainsFunc(all, namesake) {
		parts = append(parts, strings.Join(c.Roles, ","), drift.Short(c.Fingerprint))
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " ")
}

// differingSettings counts the settings that should be equal and are not, now or after the next restarts.
func differingSettings(s Input) measured {
	var found tally
	minor := true
	reported := map[string]bool{}
	examine := func(prefix string, members []drift.Member) {
		for _, setting := range drift.Settings(members) {
			if !setting.Differs() || setting.Rule == drift.MayDiffer || reported[setting.String()] {
				continue
			}
			reported[setting.String()] = true
			found.add("", prefix+setting.String())
			found.blame(setting.Outliers())

			ofVoters := slices.DeleteFunc(slices.Clone(setting.Values), func(v drift.Value) bool { return s.onlyNonVoters(v.Members) })
			minor = minor && (setting.Rule != drift.MustAgree || len(ofVoters) < 2)
		}
	}
	examine("", s.Setups.members())
	examine("after a restart, ", s.Setups.AfterRestart().members())

	m := found.measured()
	m.minor = minor
	return m
}

// IgnoredShardCount describes a shards.count that differs from the number of shards, or returns "". It is not a
// check, because such a setting is harmless, and must not change the exit code.
func (s Input) IgnoredShardCount() string {
	if s.Setups == nil || len(s.Shards) == 0 {
		return ""
	}

	for _, m := range s.Setups.members() {
		if count := m.Settings["shards.count"]; count != "" && count != strconv.Itoa(len(s.Shards)) {
			return fmt.Sprintf("shards.count is %s on %s, but the cluster keeps the %d shards that it created with its first sharded collection",
				count, m.Name, len(s.Shards))
		}
	}
	return ""
}

// pendingSettings counts the settings that the next restart of a member changes.
func pendingSettings(s Input) measured {
	var found tally
	for _, m := range s.Setups.members() {
		for _, c := range drift.Pending(m.Name, s.Setups.Reports[m.Name]) {
			found.add(m.Name, fmt.Sprintf("%s from %s to %s", c.Key, drift.Shown(c.From), drift.Shown(c.To)))
		}
	}
	return found.measured()
}

// RestartGates returns the checks that must not fail before a rolling restart.
func RestartGates() []string { return []string{"restart_fails", "connections_fail", "settings_differ"} }

// BeforeRollingRestart returns the findings of RestartGates, and others that the operator should see before a restart.
// in.Setups must not be nil.
func BeforeRollingRestart(in Input) []Finding {
	// The restart replaces the running settings, so only differences between the files matter.
	restarted := Input{Status: in.Status, Setups: in.Setups.AfterRestart()}
	return []Finding{
		Named("restart_fails").Check(in),
		Named("connections_fail").Check(in),
		Named("settings_differ").Check(restarted),
		Named("keys_differ").Check(in),
		Named("certificate_expires").Check(in),
		Named("restart_pending").Check(in),
	}
}
