package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/timeline"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewDoctorCmd returns the "tidalctl doctor" command.
func NewDoctorCmd(f *kit.Factory) *cobra.Command {
	f.Prints("doctor", "Health checks and their thresholds: doctor.", doctorAnswer{})
	return &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose problems and suggest fixes",
		Long: `Run health checks on the cluster and suggest a fix for each problem. Only problems are
listed by default; -o wide and --no-headers also list checks that pass or have no result.

PAGE means that writes have stopped, or that one more failure would stop them. TICKET can wait
until the morning. WARNING marks a setting that works but is unsafe, and does not affect the
exit code. "?" means that the result is unknown, for example because a member did not report.
Every Prometheus alert has a matching check: no_leader corresponds to TidalNoLeader. Run
"tidalctl explain CHECK" for details.

Unlike "status", doctor also has each member read its files as it would on restart and open
new connections to its peers. It compares keys and settings across members, too.

backups_stopped relies on the members' own record of backups. If the context has a backup
store, doctor reads it as well, and recovery_point shows the latest restorable time.

"advice" lists collections whose search results would improve with the latest analyzer
version, based on a sample of 50 items from each. It does not affect the exit code.

Exit 0: no problems were found. 10: a check failed, or the cluster is degraded. 11: its
health is critical or unknown.`,
		Example:     "  tidalctl doctor\n  tidalctl doctor -o wide\n  tidalctl doctor -o json",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithCancel(cmd.Context())
			defer cancel()
			store := stores.Read(ctx, f.Selection().Backups())
			s, source, err := readStatus(cmd.Context(), f, true, (*client.Client).TestAddresses)
			if err != nil {
				return err
			}
			c, err := f.Connect()
			if err != nil {
				return err
			}
			setups := f.ReadSetups(ctx, c, s)
			limit := f.Timeout(client.ReadTimeout)
			backups := store.Within(limit, s.ClusterID)
			if backups.Pending {
				backups = doctor.Backups{Store: f.Selection().Backups(), Err: fmt.Errorf("%s has not responded for %s", f.Selection().Backups(), limit)}
			}
			in := doctor.Input{Status: s, Backups: backups, Setups: setups}
			a := doctorAnswer{
				Checks: doctor.Examine(in), RecoveryPoint: backups.RecoveryPoint().UTC(),
				Observed: kit.SeenBy(source, &s), Judgement: f.JudgeInput(in).Judgement,
			}
			a.Advice = adviseOnAnalyses(ctx, f, c, &s)
			if ignored := in.IgnoredShardCount(); ignored != "" {
				f.Note("warning: " + ignored)
			}
			for i := range a.Checks {
				a.Checks[i].Command = f.Commands(a.Checks[i].Command) // Done here so that it also applies to JSON output.
			}
			d := doctorDocument(a, &s, f.Printer().RowsOnly)
			d.Exit = healthExit(a.Verdict.Level)
			if a.Verdict.Level == verdict.Attention {
				d.Exit = exitcode.Degraded
			}
			return f.Finish(d)
		},
	}
}

// doctorAnswer is the output of "doctor".
type doctorAnswer struct {
	Checks []doctor.Finding `json:"checks"`
	// RecoveryPoint is the latest restorable time in the context's backup store.
	RecoveryPoint time.Time `json:"recovery_point,omitzero"`
	// Advice lists the collections that would benefit from the latest analyzer version. It never affects the
	// exit code.
	Advice []analysisAdvice `json:"advice,omitempty"`
	kit.Observed
	kit.Judgement
}

// doctorDocument returns doctor's output. Passing and unknown checks are collapsed into a summary, except in
// wide output or when rowsOnly indicates that a script is reading the rows.
func doctorDocument(a doctorAnswer, s *api.Status, rowsOnly bool) output.Document {
	var bad []string
	for _, f := range a.Checks {
		if f.Bad() {
			bad = append(bad, f.Check)
		}
	}
	return output.Document{Kind: "doctor", Value: a, Names: bad, View: func(wide bool) output.View {
		folded := !wide && !rowsOnly
		t := kit.AdviceTable("check", "result", "measured>", "limit>", "detail", "try")
		findings := slices.Clone(a.Checks)
		slices.SortStableFunc(findings, doctor.ByUrgency)
		for _, f := range findings {
			if folded && !f.Bad() {
				continue
			}

			result, try := "ok", ""
			switch {
			case f.OK == nil:
				result = words.Unknown
			case f.Bad():
				result, try = strings.ToUpper(f.Severity), f.Command
			}
			bound := "<="
			if f.Least {
				bound = ">="
			}
			detail := f.Detail
			if f.Bad() && len(f.Members) > 0 || len(f.Members) == 1 {
				detail = strings.TrimSuffix(strings.Join(f.Members, ", ")+": "+detail, ": ")
			}
			measured := doctor.Quantity(f.Measured, f.Unit)
			if f.Measured == nil && f.OK != nil && *f.OK {
				measured = "-" // There is nothing to measure, such as a certificate without TLS.
			}
			kit.AddRow(&t, f.Check, result, measured, bound+doctor.Quantity(&f.Limit, f.Unit), detail, try)
		}

		v := kit.Head(s)
		if len(t.Rows) > 0 {
			v.Sections = append(v.Sections, t)
		}
		if folded {
			v.Sections = append(v.Sections, foldedChecks(a.Checks))
		}
		v.Level = words.Or(a.Verdict.Word()) // Unlike Head's verdict, this one covers the backups.
		if next := a.Verdict.Next; next.Command != "" {
			v.Notes = append(rankedNotes(a.Verdict.Steps), "next: "+next.Text+" "+next.Command)
		}
		for _, advice := range a.Advice {
			v.Notes = append(v.Notes, advice.note())
		}
		return v
	}}
}

// mostUnknown limits how many checks with unknown results are listed by name.
const mostUnknown = 4

// foldedChecks summarizes the checks that passed or have no result.
func foldedChecks(checks []doctor.Finding) output.Section {
	passed := 0
	var unknown []string
	for _, f := range checks {
		switch {
		case f.OK == nil:
			unknown = append(unknown, f.Check)
		case !f.Bad():
			passed++
		}
	}

	s := output.Section{Title: fmt.Sprintf("%d of %d checks pass; -o wide lists all", passed, len(checks))}
	if len(unknown) > 0 {
		s.Lines = []string{"not known: " + timeline.List(unknown, mostUnknown)}
	}
	return s
}
