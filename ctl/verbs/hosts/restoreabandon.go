package hosts

import (
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// abandonChecks describes what abandoning the restore would do, for the dry run and the confirmation.
func abandonChecks(r *restoration.Restore) (checks []api.Check) {
	for _, m := range r.Members {
		report := r.Report(m)
		hasRestoredData := report.IsEmptied && report.Record.IsPartOf(r.Plan)

		switch {
		case r.OldData(m) != "" && (report.IsEmptied || report.IsMoving):
			checks = append(checks, kit.Passed("host", "%s gets its data back from %s", m.Name, r.OldData(m)))
		case report.HasData && !hasRestoredData:
			checks = append(checks, kit.Passed("host", "%s keeps the data in %s", m.Name, report.DataDir))
		default:
			checks = append(checks, restoreWarning("host", m.Name+" has no old data, and stays stopped"))
		}
	}
	for _, name := range r.Without {
		checks = append(checks, restoreWarning("host", name+" is left as it is"))
	}
	return append(checks, kit.Effect("the unfinished restore %s of %s will be abandoned", r.Former.ID, r.Former.Pinned()))
}

// abandonedRestore is the output of "hosts restore --abandon".
type abandonedRestore struct {
	ID string `json:"id"`
	// Started lists the members that have their old data, and Empty those that had none.
	Started []string `json:"started"`
	Empty   []string `json:"empty"`
}

func abandonedDocument(r *restoration.Restore) output.Document {
	result := abandonedRestore{ID: r.Former.ID, Started: []string{}, Empty: []string{}}
	notes := []string{"check the old cluster: tidalctl status"}
	for _, m := range r.Members {
		if r.Report(m).HasData {
			result.Started = append(result.Started, m.Name)
		} else {
			result.Empty = append(result.Empty, m.Name)
			notes = append(notes, m.Name+" has no old data; once the cluster has a leader, run: tidalctl members add "+m.Name)
		}

		for _, dir := range r.Report(m).Asides {
			notes = append(notes, m.Name+" still has data in "+dir)
		}
	}

	for _, name := range r.Without {
		notes = append(notes, name+" was left out, and is still a member of the old cluster")
	}

	return output.Document{Kind: "hosts-restore-abandoned", Value: result, Names: result.Started, View: func(bool) output.View {
		return output.View{Headline: "the restore " + result.ID + " was abandoned", Notes: notes}
	}}
}
