package members

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// restartCommand returns the rolling restart command for a package installation. It needs no --exec if there
// is a cluster directory, which records how to reach the hosts.
func restartCommand(hasDirectory bool) string {
	if hasDirectory {
		return "tidalctl rolling restart"
	}
	return "tidalctl rolling restart --exec 'ssh -t {host} sudo systemctl restart tidald'"
}

// upgradeStep is a remaining task during or after an upgrade.
type upgradeStep struct {
	Code    string `json:"code"`
	Detail  string `json:"detail"`
	Command string `json:"command,omitempty"`
	// Optional is set if the upgrade is complete without this step.
	Optional bool `json:"optional"`
}

// upgradeFacts holds the inputs to remainingSteps, other than the cluster's capabilities.
type upgradeFacts struct {
	status api.Status
	// version and capabilities describe this tidalctl binary.
	version      string
	capabilities []string
	// hasDirectory is set if the context has a cluster directory.
	hasDirectory bool
	// obstacle is the result of drift.UpgradeObstacle.
	obstacle string

	oldBundles  []string // members whose bundle was written by 0.4.0
	oldAnalysis []string // collections with an older analyzer version
}

// remainingSteps returns the remaining upgrade steps in order. The result is never nil.
func remainingSteps(a upgradeAnswer, facts upgradeFacts) []upgradeStep {
	steps := []upgradeStep{}
	add := func(code, command, format string, args ...any) {
		steps = append(steps, upgradeStep{Code: code, Detail: fmt.Sprintf(format, args...), Command: command})
	}

	// The other steps do not apply until this one is done, and a rolling restart would be refused.
	if facts.obstacle != "" {
		add("upgrade_path", "", "%s", facts.obstacle)
		return steps
	}

	if silent := a.named(func(m upgradeMember) bool { return !m.Reachable }); silent != "" {
		add("respond", "tidalctl status", "start or remove %s, whose version cannot be checked without a response", silent)
	}

	newest := newestVersion(a.Members)
	behind := a.named(func(m upgradeMember) bool { return isBehind(m, newest, facts) })
	_, inPods := doctor.KubernetesName(facts.status)
	isMixed := len(versionsOf(a.Members)) > 1
	switch {
	case behind != "" && inPods:
		add("restart", "", "roll out the new image to %s, for example with helm upgrade", behind)
	case isMixed && inPods:
		add("restart", "", "roll out the same image to all pods, which currently run %s", strings.Join(versionsOf(a.Members), " and "))
	case behind != "":
		add("restart", restartCommand(facts.hasDirectory), "install the new version on the hosts of %s, and restart the members", behind)
	case isMixed:
		add("restart", restartCommand(facts.hasDirectory), "install the same version on all hosts and restart the members, which currently run %s", strings.Join(versionsOf(a.Members), " and "))
	}

	if loading := loadingMembers(facts.status); len(loading) > 0 {
		add("ready", "tidalctl wait --for=healthy", "wait for %s to become ready", strings.Join(loading, ", "))
	}

	switch {
	case a.Held:
		add("finalize", "tidalctl upgrade finalize", "release the hold once all members run the new version; you cannot downgrade after that")
	case a.State == upgradeActivating:
		add("activate", "tidalctl upgrade status", "wait for the leader to activate %s", strings.Join(a.Waiting, ", "))
	}

	lacksActive := len(lackedOf(a.Active, facts.capabilities)) > 0
	if lacksActive || isOlder(facts.version, newest) {
		add("tidalctl", "", "install the members' version of tidalctl on this machine, which has %s", facts.version)
	}
	if len(facts.oldBundles) > 0 {
		add("bundles", "tidalctl hosts sync", "from the cluster directory, send new bundles to the hosts of %s, which cannot recognize an outdated bundle yet", strings.Join(facts.oldBundles, ", "))
	}
	if behind == "" && hasSilentFollower(facts.status) {
		add("backup_follower", "", "restart backup follow with the new tidalctl, so that doctor fails if it stops")
		steps[len(steps)-1].Optional = true
	}
	if len(facts.oldAnalysis) > 0 {
		command := fmt.Sprintf("tidalctl collections set %s --analysis %d", words.Quote(facts.oldAnalysis[0]), kit.LatestAnalysis)
		add("analysis", command, "upgrade %s to the latest analyzer version", fewOf(facts.oldAnalysis))
		steps[len(steps)-1].Optional = true
	}
	return steps
}

// isBehind reports whether a member is known to run an earlier version than another member, or than this tidalctl.
func isBehind(m upgradeMember, newest string, facts upgradeFacts) bool {
	if m.TooOld || len(m.Lacks) > 0 {
		return true
	}
	if !m.Reachable || m.Version == nil {
		return false
	}
	if isOlder(*m.Version, newest) || isOlder(*m.Version, facts.version) {
		return true
	}

	// A build without a version number is recognized by its capabilities.
	return slices.ContainsFunc(facts.status.Regions, func(r api.Region) bool {
		return r.Name == m.Name && r.Capabilities != nil && len(lackedOf(facts.capabilities, r.Capabilities)) > 0
	})
}

// versionsOf returns the distinct versions of the reachable members.
func versionsOf(members []upgradeMember) (versions []string) {
	for _, m := range members {
		if m.Reachable && m.Version != nil {
			versions = append(versions, *m.Version)
		}
	}
	slices.Sort(versions)
	return slices.Compact(versions)
}

// newestVersion returns the highest release version among members, or "" if none runs a numbered release.
func newestVersion(members []upgradeMember) (newest string) {
	for _, version := range versionsOf(members) {
		if slices.Compare(releaseOf(version), releaseOf(newest)) > 0 {
			newest = version
		}
	}
	return newest
}

// isOlder reports whether version and other are both numbered releases, and version is the earlier one.
func isOlder(version, other string) bool {
	return releaseOf(version) != nil && slices.Compare(releaseOf(version), releaseOf(other)) < 0
}

// releaseOf returns version's major, minor and patch numbers. It returns nil for an unreleased build, such as
// dev or 0.0.0-20261225-abcdef.
func releaseOf(version string) []int {
	numbers := make([]int, 3)
	_, err := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d.%d", &numbers[0], &numbers[1], &numbers[2])
	if err != nil || slices.Max(numbers) == 0 {
		return nil
	}
	return numbers
}

// loadingMembers returns the members that are reachable but not ready, for example because they are migrating
// their data.
func loadingMembers(s api.Status) (names []string) {
	for _, r := range s.Regions {
		if r.Reachable && r.Role != api.RoleRemoved && r.Quarantine == nil && r.IsUnready() {
			names = append(names, r.Name)
		}
	}
	return names
}

// hasSilentFollower reports whether the members serve the log to a backup follower that sends no reports.
func hasSilentFollower(s api.Status) bool {
	record, _ := s.BackupRecord()
	isRecent := func(t time.Time) bool { return s.At.Sub(t) <= api.BackupLogLimit }
	return !record.LogUntil.IsZero() && isRecent(record.LogUntil) && !isRecent(record.Follower.At)
}

// fewOf lists the first few names and counts the rest.
func fewOf(names []string) string {
	const shown = 5
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}

// stepNotes formats steps for display.
func stepNotes(steps []upgradeStep) (notes []string) {
	required := 0
	for _, step := range steps {
		label := "optional: "
		if !step.Optional {
			required++
			label = fmt.Sprintf("step %d: ", required)
		}
		notes = append(notes, strings.TrimSuffix(label+step.Detail+": "+step.Command, ": "))
	}

	if required == 0 {
		return append([]string{"nothing remains to do"}, notes...)
	}
	return notes
}
