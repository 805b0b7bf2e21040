package about

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewConfigCmd returns the "tidalctl config" command. changes are the subcommands that modify the hosts.
func NewConfigCmd(f *kit.Factory, changes ...*cobra.Command) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:     "config",
		Short:   "Show and change the cluster's configuration",
		Long:    `Show and change the members' configuration. To configure tidalctl itself, see "tidalctl context".`,
		Example: "  tidalctl config show\n  tidalctl config show --differences\n  tidalctl config set drills.enabled=true",
	}, append(changes, newConfigShowCmd(f))...)
}

// configAnswer is the output of "config show".
type configAnswer struct {
	Settings []drift.Setting `json:"settings"`
	// Pending lists changes in the members' files that will take effect on restart.
	Pending []drift.Change `json:"pending"`
	// Problems lists the errors that would prevent each member from starting, keyed by member name.
	Problems map[string][]string `json:"problems"`
	reporters
}

func newConfigShowCmd(f *kit.Factory) *cobra.Command {
	f.Prints("config", "The members' configuration: config show.", configAnswer{})
	var differences bool
	cmd := &cobra.Command{
		Use:   "show [SETTING]",
		Short: "Show all settings and any differences between members",
		Long: `Show the members' running configuration, including defaults, and any differences between
them (configuration drift). Values that were changed on disk and are waiting for a restart
are marked. SETTING is a key such as shards.copies, or a block such as shards. Secrets are
never shown.

"tidalctl doctor" fails if the voters disagree on a setting that must be the same everywhere.`,
		Example:           "  tidalctl config show\n  tidalctl config show shards\n  tidalctl config show --differences -o json",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.Show(cmd, "the settings could not be read", func(c *client.Client, ctx context.Context) (output.Document, error) {
				a, err := readConfig(ctx, c)
				if err == nil && len(args) > 0 {
					err = a.keepBlock(args[0])
				}
				if differences {
					a.keep(a.isNotable)
				}
				return configDocument(a), err
			})
		},
	}
	cmd.Flags().BoolVar(&differences, "differences", false, "show only settings that a restart would change or that differ between members (other than addresses and paths)")
	return cmd
}

func readConfig(ctx context.Context, c *client.Client) (configAnswer, error) {
	places, err := c.Places(ctx)
	if err != nil {
		return configAnswer{}, err
	}
	setups := c.CheckRestartAt(ctx, places)
	members, r, err := reported(setups)

	a := configAnswer{Settings: drift.Settings(members), Pending: []drift.Change{}, Problems: map[string][]string{}, reporters: r}
	for _, s := range setups {
		a.Pending = append(a.Pending, drift.Pending(s.Member, s.SetupReport)...)
		if s.Restart != nil && len(s.Restart.Problems) > 0 {
			a.Problems[s.Member] = s.Restart.Problems
		}
	}
	return a, err
}

func (a *configAnswer) keys() []string {
	return kit.NamesOf(a.Settings, func(s drift.Setting) string { return s.Key })
}

// keep removes the settings that are not wanted.
func (a *configAnswer) keep(wanted func(drift.Setting) bool) {
	a.Settings = slices.DeleteFunc(a.Settings, func(s drift.Setting) bool { return !wanted(s) })
	a.Pending = slices.DeleteFunc(a.Pending, func(c drift.Change) bool { return !slices.Contains(a.keys(), c.Key) })
}

// keepBlock keeps only the setting or block of settings called name.
func (a *configAnswer) keepBlock(name string) error {
	known := a.keys()
	a.keep(func(s drift.Setting) bool {
		return s.Key == name || strings.HasPrefix(s.Key, strings.TrimSuffix(name, ".")+".")
	})
	if len(a.Settings) > 0 {
		return nil
	}

	for _, key := range known {
		if block, _, _ := strings.Cut(key, "."); !slices.Contains(known, block) {
			known = append(known, block)
		}
	}
	return &cmderr.NotFoundError{Kind: "setting", Name: name, Nearest: api.Nearest(name, known), Try: []string{"tidalctl config show"}}
}

// isNotable reports whether --differences shows s. Addresses and paths are expected to differ between
// members, so they count only if a change is pending.
func (a *configAnswer) isNotable(s drift.Setting) bool {
	isPlace := slices.Contains([]string{"grpc_addr", "http_addr", "metrics.bind"}, s.Key) || strings.HasSuffix(s.Key, "_file")
	return s.Differs() && !isPlace || slices.ContainsFunc(a.Pending, func(c drift.Change) bool { return c.Key == s.Key })
}

func configDocument(a configAnswer) output.Document {
	return output.Document{Kind: "config", Value: a, Names: a.keys(), View: func(bool) output.View {
		t := kit.Table("setting", "value", "members", "note")
		var conflicts []string
		for _, s := range a.Settings {
			if s.Differs() && s.Rule != drift.MayDiffer {
				conflicts = append(conflicts, s.Key)
			}
			for _, v := range s.Values {
				kit.AddRow(&t, s.Key, drift.Shown(v.Value), a.cell(v.Members), a.note(s, v))
			}
		}

		v := output.View{Headline: "no differences that matter among " + words.Plural(len(a.Members), "member")}
		if len(conflicts) > 0 {
			v.Headline = "the members differ in " + strings.Join(conflicts, ", ")
		}
		switch {
		case len(a.Pending) == 0:
		case len(conflicts) == 0:
			v.Headline = "the members agree now, but a restart would change settings"
		default:
			v.Headline += "; a restart would change settings"
		}
		for _, member := range a.Members {
			for _, problem := range a.Problems[member] {
				v.Notes = append(v.Notes, member+" would not start: "+problem)
			}
		}
		if len(t.Rows) > 0 {
			v.Sections = []output.Section{t}
		}
		return v
	}}
}

// note returns the NOTE cell for value v of setting s.
func (a *configAnswer) note(s drift.Setting, v drift.Value) string {
	var notes []string
	switch {
	case !s.Differs():
	case s.Rule == drift.MustAgree:
		notes = append(notes, "MUST BE EQUAL")
	case s.Rule == drift.ShouldAgree:
		notes = append(notes, "should be equal")
	}

	var restarted []drift.Member
	for _, c := range a.Pending {
		if c.Key == s.Key && c.From == v.Value {
			restarted = append(restarted, drift.Member{Name: c.Member, Setup: api.Setup{Settings: map[string]string{c.Key: c.To}}})
		}
	}
	for _, next := range drift.Settings(restarted) {
		for _, to := range next.Values {
			notes = append(notes, fmt.Sprintf("%s after a restart of %s", drift.Shown(to.Value), a.cell(to.Members)))
			if !s.Differs() && s.Rule == drift.MustAgree && len(to.Members) < len(a.Members) {
				notes = append(notes, "MUST BE EQUAL")
			}
		}
	}
	return strings.Join(notes, "; ")
}
