package verbs

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
)

func newUpgradeCmd(f *ctl.Factory) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "upgrade",
		Short: "Show how far an upgrade is, and finalize it",
		Long: `Show how far an upgrade is, and finalize it.

A new version begins to use its new capabilities as soon as every member runs it, and no
member can return to the old version afterwards. If members run with
TIDAL_HOLD_UPGRADE=true, the capabilities wait for "upgrade finalize" instead.
"rolling restart" restarts the members.`,
		Example:     "  tidalctl upgrade status\n  tidalctl upgrade finalize",
		Annotations: ctl.ImpactRead.Annotation(),
	}
	cmd.AddCommand(newUpgradeStatusCmd(f), newUpgradeFinalizeCmd(f))
	return cmd
}

func newUpgradeStatusCmd(f *ctl.Factory) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the version of each member, and the capabilities that wait",
		Long: `Show the version of each member, the capabilities that wait, and whether members can
still return to the version before. The state is one of:

  rolling     some members lack capabilities that others have
  held        all members have them, and they wait for "upgrade finalize"
  activating  all members have them, and the leader is about to activate them
  finalized   no capability waits
  unknown     no member that responded reports it, as 0.2.0 and earlier do not`,
		Example:     "  tidalctl upgrade status\n  tidalctl upgrade status -o 'template={{.state}}'",
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return read(cmd, f, "the state of the upgrade was not read", readUpgrade, upgradeDocument)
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

// upgradeAnswer is what upgrade status and upgrade finalize print.
type upgradeAnswer struct {
	State string `json:"state"`
	api.Upgrade
	Members []upgradeMember `json:"members"`
	asSeen
}

// upgradeMember describes one member. For a member that does not respond, Holds and Lacks are what it reported last.
type upgradeMember struct {
	Name      string   `json:"name"`
	Reachable bool     `json:"reachable"`
	Version   *string  `json:"version"` // null: it did not respond
	Holds     bool     `json:"holds"`   // it runs with TIDAL_HOLD_UPGRADE
	Lacks     []string `json:"lacks"`   // of the capabilities that are active or waiting
}

func readUpgrade(c *client.Client, ctx context.Context) (upgradeAnswer, client.Source, error) {
	s, source, err := c.Status(ctx)
	if err != nil {
		return upgradeAnswer{}, source, err
	}
	roster, _, err := c.Members(ctx)
	if err != nil {
		return upgradeAnswer{}, source, err
	}
	u, err := c.Upgrade(ctx)
	return upgradeOf(u, s, roster.Members), source, err
}

// upgradeOf judges an upgrade. u is nil if no member reports one.
func upgradeOf(u *api.Upgrade, s api.Status, roster []api.Member) upgradeAnswer {
	a := upgradeAnswer{Upgrade: api.Upgrade{Active: []string{}, Waiting: []string{}}, Members: []upgradeMember{}}
	if u != nil {
		a.Upgrade = *u
	}
	for _, row := range s.Regions {
		has := row.Capabilities
		if i := slices.IndexFunc(roster, func(m api.Member) bool { return m.ID == row.ID }); i >= 0 && !row.Reachable {
			has = roster[i].Capabilities
		}
		m := upgradeMember{Name: row.Name, Reachable: row.Reachable, Version: row.Version, Holds: slices.Contains(has, api.CapabilityHold), Lacks: []string{}}
		for _, name := range slices.Concat(a.Active, a.Waiting) {
			if !slices.Contains(has, name) {
				m.Lacks = append(m.Lacks, name)
			}
		}
		a.Members = append(a.Members, m)
	}
	switch {
	case u == nil:
		a.State = upgradeUnknown
	case len(u.Waiting) == 0:
		a.State = upgradeFinalized
	case a.lacking() != "":
		a.State = upgradeRolling
	case a.held():
		a.State = upgradeHeld
	default:
		a.State = upgradeActivating
	}
	return a
}

// named lists the members for which is holds; empty: there are none.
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

func (a upgradeAnswer) held() bool {
	return slices.ContainsFunc(a.Members, func(m upgradeMember) bool { return m.Holds })
}

// notes say what is waiting, whether there is a way back, and what to do next.
func (a upgradeAnswer) notes() []string {
	waiting := "waiting: " + strings.Join(a.Waiting, ", ")
	switch {
	case a.State == upgradeUnknown:
		return []string{"no member that responded reports which capabilities are in use; versions up to 0.2.0 do not"}
	case a.State == upgradeFinalized && a.lacking() != "":
		return []string{"finalized: no capability waits", "the version on " + a.lacking() + " can no longer run in this cluster; upgrade it"}
	case a.State == upgradeFinalized:
		return []string{"finalized: no capability waits, and members cannot return to a version that lacks an active one"}
	case a.State == upgradeActivating:
		return []string{waiting, "every member is upgraded and none holds the upgrade back, so the leader is about to finalize it"}
	case a.State == upgradeHeld:
		return []string{waiting, "held: members can still return to the version before; to finish: tidalctl upgrade finalize"}
	case a.held():
		return []string{waiting, "not upgraded yet: " + a.lacking(), "members can return to the version before until: tidalctl upgrade finalize"}
	}
	return []string{waiting, "not upgraded yet: " + a.lacking(), "the way back closes when the last member is upgraded; to keep it open, start that member with TIDAL_HOLD_UPGRADE=true"}
}

func upgradeDocument(a upgradeAnswer, source client.Source, s *api.Status) output.Document {
	a.asSeen = seenBy(source, s)
	return output.Document{Kind: "upgrade", Value: a, Names: a.Waiting, View: func(bool) output.View {
		t := table("member", "version", "holds", "lacks")
		for _, m := range a.Members {
			holds, lacks := "no", "-"
			if m.Holds {
				holds = "yes"
			}
			if len(m.Lacks) > 0 {
				lacks = strings.Join(m.Lacks, ",")
			}
			version := nameOr(m.Version)
			if !m.Reachable {
				version = "no response"
			}
			t.Rows = append(t.Rows, []string{m.Name, version, holds, lacks})
		}
		v := headOf(s)
		v.Notes, v.Sections = append(v.Notes, a.notes()...), []output.Section{t}
		return v
	}}
}
