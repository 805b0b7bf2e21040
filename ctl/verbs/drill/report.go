package drill

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/past"
	"github.com/tidaldb/tidal/runbooks/report"
)

// makeReportDirs creates the directories for the reports, so that a wrong path is refused before the first fault.
func (o *drillOptions) makeReportDirs() error {
	for _, flag := range []struct{ name, dir string }{{"--junit", o.JUnit}, {"--report", o.Report}} {
		if flag.dir == "" {
			continue
		}
		if err := os.MkdirAll(flag.dir, 0o755); err != nil {
			return kit.BadArgument(flag.name + ": " + err.Error())
		}
	}
	return nil
}

// keep records a drill's verdict and writes the reports that the flags request. A failure to write one report
// does not prevent the others.
func (o *drillOptions) keep(r *runbooks.Report) error {
	if !o.Local {
		o.f.RememberDrill(*r)
	}
	d := o.Drills[max(0, slices.IndexFunc(o.Drills, func(d runbooks.Runbook) bool { return d.Name == r.Name }))]
	if err := errors.Join(o.writeSummaries(d, *r), o.keepPage(d, r), o.keepDrawn(d, *r)); err != nil {
		return kit.Halfway("a report for "+r.Name+" was not written", err, "the drill has run, with the verdict "+string(r.Verdict))
	}
	return nil
}

// writeSummaries writes the JUnit and Markdown reports that the flags request.
func (o *drillOptions) writeSummaries(d runbooks.Runbook, r runbooks.Report) error {
	junit, err := r.JUnit()
	write := func(dir, extension string, content []byte) {
		if dir != "" {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, r.Name+extension), content, 0o644))
		}
	}
	write(o.JUnit, ".xml", junit)
	write(o.Report, ".xml", junit)
	write(o.Report, ".md", report.Markdown(r, d.Goal))
	return err
}

// removeEarlierReports removes the reports of the chosen drills' last run, which could be mistaken for this run's if it ends
// early. A report that cannot be removed cannot be replaced either, and that error is reported.
func (o *drillOptions) removeEarlierReports() {
	for _, d := range o.Drills {
		o.removeReports(d.Name)
	}
}

// removeReportsOf is like removeEarlierReports, for arguments that do not all name valid drills. dash is as in chooseDrills.
func (o *drillOptions) removeReportsOf(args []string, dash int) {
	if dash >= 0 {
		args = args[:dash]
	}

	for _, arg := range args {
		switch {
		case arg == "all":
			for _, d := range runbooks.Drills() {
				o.removeReports(d.Name)
			}
		case isFile(arg):
			o.removeReports(nameInFile(arg))
		default:
			o.removeReports(arg)
		}
	}
}

// topLevelName matches the line with the name in a drill file, which need not be valid YAML.
var topLevelName = regexp.MustCompile(`(?m)^name:\s*["']?([\w.-]+)`)

// nameInFile returns the name of the drill in a file that may be invalid or missing.
func nameInFile(path string) string {
	data, _ := os.ReadFile(path) // Without a file, the default name is all that is known.
	if match := topLevelName.FindSubmatch(data); match != nil {
		return string(match[1])
	}
	return strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
}

// removeReports removes the reports of the named drill.
func (o *drillOptions) removeReports(name string) {
	if o.JUnit != "" {
		_ = os.Remove(filepath.Join(o.JUnit, name+".xml"))
	}
	if o.Report == "" {
		return
	}

	for _, extension := range []string{".xml", ".md", ".html"} {
		_ = os.Remove(filepath.Join(o.Report, name+extension))
	}
	removeEvidence(filepath.Join(o.Report, name+".evidence"))
}

// writeUnfinished writes reports that say that d did not finish. Its real reports replace them, and their errors are reported.
func (o *drillOptions) writeUnfinished(d runbooks.Runbook) {
	r := runbooks.Planned(d, nil)
	r.Verdict = runbooks.Aborted
	r.Steps = []runbooks.Result{{
		Name: "the drill finishes", Verdict: runbooks.Aborted,
		Detail: "tidalctl is still running or was killed; to clean up after a kill, run: " + o.undoCommand(),
	}}
	_ = o.writeSummaries(d, r)
}

// keepPage writes a drill's HTML report and evidence. Users rarely expect a failure, so without --report
// these go to the state directory.
func (o *drillOptions) keepPage(d runbooks.Runbook, r *runbooks.Report) error {
	if o.Report != "" {
		return o.writePage(o.Report, d, r)
	}
	state, ok := o.f.DrillsDir()
	if !ok || len(o.evidence) == 0 {
		return nil
	}

	dir, err := past.NewFailureDir(state, r.StartedAt)
	if err == nil {
		err = o.writePage(dir, d, r)
	}
	if err != nil {
		o.f.Note("warning: the logs were not kept; pass --report: " + err.Error())
	}
	return nil
}

func (o *drillOptions) writePage(dir string, d runbooks.Runbook, r *runbooks.Report) error {
	files, err := o.writeEvidence(dir, r)
	page := report.HTMLWith(*r, d.Goal, files)
	return errors.Join(err, os.WriteFile(filepath.Join(dir, r.Name+".html"), page, 0o644))
}
