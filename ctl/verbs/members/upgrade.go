package members

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewUpgradeCmd returns the "tidalctl upgrade" command.
func NewUpgradeCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:   "upgrade",
		Short: "Check the progress of an upgrade and finalize it",
		Long: `Check the progress of a rolling upgrade and finalize it.

A new version activates its capabilities as soon as every member runs it. After that, members
can no longer be downgraded. If members run with TIDAL_HOLD_UPGRADE=true, activation waits
until you run "upgrade finalize". To restart the members, use "rolling restart".`,
		Example: "  tidalctl upgrade status\n  tidalctl upgrade finalize",
	}, newUpgradeStatusCmd(f), newUpgradeFinalizeCmd(f))
}

func newUpgradeStatusCmd(f *kit.Factory) *cobra.Command {
	f.Prints("upgrade", "Member versions and pending capabilities: upgrade status, upgrade finalize.", upgradeAnswer{})
	return &cobra.Command{
		Use:   "status",
		Short: "Show each member's version and the remaining upgrade steps",
		Long: `Show each member's version, the pending capabilities, and whether you can still downgrade.
The state is one of:

  rolling     some members lack capabilities that others have
  held        all members have them, but they are waiting for "upgrade finalize"
  activating  all members have them, and the leader is about to activate them
  finalized   no capabilities are pending
  unknown     no reachable member reports a state (0.2.0 and earlier do not)

The remaining steps are then listed in order: restarting members, releasing a hold, and
updating tidalctl or old bundles. In JSON they appear under "remaining", which is omitted
when there are none.

The exit code is 0 in every state.`,
		Example:     "  tidalctl upgrade status\n  tidalctl upgrade status -o 'template={{.state}}'",
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			read := func(c *client.Client, ctx context.Context) (upgradeAnswer, client.Source, error) {
				return readRemaining(ctx, f, c)
			}
			return kit.Read(cmd, f, "the upgrade status could not be read", read, upgradeDocument)
		},
	}
}

// The states of an upgrade.
const (
	upgradeRolling    = "rolling"
	upgradeHeld       = "held"
	upgradeActivating = "activating"
	upgradeFinalized  = "finalized"
	upgradeUnknown    = "unknown"
)

// upgradeAnswer is the output of "upgrade status" and "upgrade finalize".
type upgradeAnswer struct {
	State string `json:"state"`
	Held  bool   `json:"held"` // activation waits for "upgrade finalize", even once all members are upgraded
	api.Upgrade
	Members []upgradeMember `json:"members"`
	// Remaining lists the remaining steps in order. Only "upgrade status" sets it.
	Remaining []upgradeStep `json:"remaining,omitempty"`
	kit.Observed

	leader bool // the cluster has a leader
	status api.Status
}

// upgradeMember describes one member.
type upgradeMember struct {
	Name      string  `json:"name"`
	Reachable bool    `json:"reachable"`
	Version   *string `json:"version"` // null if unreachable
	Holds     *bool   `json:"holds"`   // runs with TIDAL_HOLD_UPGRADE; null if unreachable
	// Lacks lists the active and pending capabilities that the member did not support when it last responded.
	// It is null if unknown.
	Lacks []string `json:"lacks"`
	// TooOld is set if the member's version can no longer run in this cluster.
	TooOld bool `json:"too_old"`
}

func readUpgrade(c *client.Client, ctx context.Context) (upgradeAnswer, client.Source, error) {
	s, source, err := c.Status(ctx)
	if err != nil {
		return upgradeAnswer{}, source, err
	}
	best, err := c.UpgradeStatus(ctx)
	return upgradeOf(s, best), source, err
}

// upgradeOf derives the upgrade state from s and best, the result of client.UpgradeStatus.
func upgradeOf(s api.Status, best api.LocalStatus) upgradeAnswer {
	a := upgradeAnswer{Upgrade: api.Upgrade{Active: []string{}, Waiting: []string{}}, Members: []upgradeMember{}, leader: s.Leader != nil, status: s}
	known := best.Upgrade != nil
	recorded := map[string][]string{} // capabilities by member id
	if known {
		a.Upgrade = *best.Upgrade
		for _, m := range best.Roster.Members {
			recorded[m.ID] = m.Capabilities
		}
	}
	for _, row := range s.Regions {
		has, member := recorded[row.ID]
		if known && !member {
			continue // The status came from a member that has not seen this removal yet.
		}
		m := upgradeMember{Name: row.Name, Reachable: row.Reachable, Version: row.Version}
		m.TooOld = row.Quarantine != nil && row.Quarantine.Cause == "upgrade_required"
		m.TooOld = m.TooOld || row.Error != nil && row.Error.Code == api.RowTooOld
		holds := slices.Contains(slices.Concat(has, row.Capabilities), api.CapabilityHold)
		a.Held = a.Held || holds && len(a.Waiting) > 0
		if row.Reachable {
			has = row.Capabilities
			m.Holds = new(slices.Contains(has, api.CapabilityHold))
		}
		if known {
			m.Lacks = lackedOf(a.Active, has)
			m.TooOld = m.TooOld || row.Reachable && len(m.Lacks) > 0
			m.Lacks = append(m.Lacks, lackedOf(a.Waiting, has)...)
		}
		a.Members = append(a.Members, m)
	}
	switch {
	case !known:
		a.State = upgradeUnknown
	case len(a.Waiting) == 0:
		a.State = upgradeFinalized
	case a.lacking() != "":
		a.State = upgradeRolling
	case a.Held:
		a.State = upgradeHeld
	default:
		a.State = upgradeActivating
	}
	return a
}

// lackedOf returns the elements of want that are not in has. The result is not nil.
func lackedOf(want, has []string) []string {
	return slices.DeleteFunc(append([]string{}, want...), func(name string) bool { return slices.Contains(has, name) })
}

// named returns a comma-separated list of the members that satisfy the predicate.
func (a upgradeAnswer) named(is func(upgradeMember) bool) string {
	var names []string
	for _, m := range a.Members {
		if is(m) {
			names = append(names, m.Name)
		}
	}
	return strings.Join(names, ", ")
}

func (a upgradeAnswer) lacking() string {
	return a.named(func(m upgradeMember) bool { return len(m.Lacks) > 0 })
}

// notes describes what is pending, whether a downgrade is still possible, and what to do next.
func (a upgradeAnswer) notes() (notes []string) {
	if len(a.Waiting) > 0 {
		notes = append(notes, "waiting: "+strings.Join(a.Waiting, ", "))
	}
	if a.State == upgradeRolling {
		notes = append(notes, "on the previous version: "+a.lacking())
	}
	switch {
	case a.State == upgradeUnknown:
		notes = append(notes, "no member that responded reports which capabilities are in use; versions up to 0.2.0 do not")
	case a.State == upgradeFinalized:
		notes = append(notes, "finalized: the running version has no pending capabilities, and members cannot downgrade to a version that lacks an active one")
	case a.State == upgradeActivating:
		notes = append(notes, "every member is upgraded and none holds the upgrade back, so the leader is about to finalize it")
	case !a.Held:
		notes = append(notes, "you cannot downgrade once the last member is upgraded, unless the new version runs with TIDAL_HOLD_UPGRADE=true")
	case a.State == upgradeHeld && a.leader:
		notes = append(notes, "held: members can still return to the previous version; to finish: tidalctl upgrade finalize")
	default:
		notes = append(notes, "held: members can still return to the previous version")
	}
	if names := a.named(func(m upgradeMember) bool { return m.TooOld }); names != "" {
		notes = append(notes, "the version on "+names+" can no longer run in this cluster; upgrade it")
	}
	return notes
}

func upgradeDocument(a upgradeAnswer, source client.Source, s *api.Status) output.Document {
	a.Observed = kit.SeenBy(source, s)
	return output.Document{Kind: "upgrade", Value: a, Names: a.Waiting, View: func(bool) output.View {
		t := kit.Table("member", "version", "holds", "lacks")
		for _, m := range a.Members {
			version, holds, lacks := "no response", words.Unknown, words.Unknown
			if m.Reachable {
				version, holds = kit.OrUnknown(m.Version), "no"
			}
			if m.Holds != nil && *m.Holds {
				holds = "yes"
			}
			if m.Lacks != nil {
				lacks = cmp.Or(strings.Join(m.Lacks, ","), "-")
			}
			kit.AddRow(&t, m.Name, version, holds, lacks)
		}
		v := kit.Head(s, t)
		v.Notes = a.notes()
		if a.Remaining != nil {
			v.Notes = append(v.Notes, stepNotes(a.Remaining)...)
		}
		return v
	}}
}
