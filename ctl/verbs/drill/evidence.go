package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor/traffic"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/report"
)

const (
	// mostLogBytes is how much of each log's tail is kept.
	mostLogBytes = 4 << 20
	// evidenceWithin bounds the requests for evidence, because members may hang.
	evidenceWithin = 20 * time.Second

	loadFile   = "load.log"
	replayFile = "replay.ndjson"
)

// exhibit is a file that helps to explain why a drill has not passed.
type exhibit struct {
	name, about string
	content     string
	err         error // why it is missing
}

// needsEvidence reports whether a drill has begun, and has neither passed nor been interrupted.
func needsEvidence(r runbooks.Report) bool {
	return r.Writes != nil && r.Verdict != runbooks.Pass && r.Verdict != runbooks.Aborted
}

// gatherEvidence returns the load command's output, a console recording and the members' logs.
func (s *stage) gatherEvidence(ctx context.Context, book runbooks.Runbook, load *runs.Tail) (all []exhibit) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), evidenceWithin)
	defer cancel()

	if book.Load.Command != "" {
		all = append(all, exhibit{name: loadFile, about: "The load command's output", content: load.Text()})
	}
	recording, err := s.Output(ctx, []string{"report", "--out", "-"})
	all = append(all, exhibit{name: replayFile, about: "A recording of the cluster's last minutes, for tidalctl top --replay", content: recording, err: err})

	if s.cluster == nil {
		return append(all, s.fetchLogs(ctx)...)
	}
	for _, m := range s.cluster.Members() { // The files also include output from processes that were killed.
		text, err := endOfFile(m.Dir + ".log")
		all = append(all, logOf(m.Name, text, err))
	}
	return all
}

func logOf(member, text string, err error) exhibit {
	return exhibit{name: "member-" + url.PathEscape(member) + ".log", about: "The log of " + member, content: text, err: err}
}

func endOfFile(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()

	end := &runs.Tail{Limit: mostLogBytes}
	_, err = io.Copy(end, file)
	return end.Text(), err
}

// fetchLogs returns the lines that the members keep in memory.
func (s *stage) fetchLogs(ctx context.Context) (logs []exhibit) {
	places, err := s.client.Places(ctx)
	if err != nil {
		return []exhibit{{name: "the log of each member", err: err}}
	}

	lines, failed := kit.ReadLogs(ctx, s.client, places, new(traffic.Reader))
	errs := map[string]error{}
	for _, m := range failed {
		errs[m.Member] = m.Err
	}
	for _, p := range places {
		var text strings.Builder
		for _, l := range lines {
			if l.Member == p.Member {
				fmt.Fprintf(&text, "%s %-5s %s\n", l.Time.UTC().Format("2006-01-02T15:04:05.000Z"), l.Level, words.Clean(l.Text(), false))
			}
		}
		logs = append(logs, logOf(p.Member, text.String(), errs[p.Member]))
	}
	return logs
}

// writeEvidence replaces the evidence next to the drill's report in dir, and sets r.Evidence. It returns the
// files for the report.
func (o *drillOptions) writeEvidence(dir string, r *runbooks.Report) (files []report.File, err error) {
	name := r.Name + ".evidence"
	path := filepath.Join(dir, name)
	removeEvidence(path)
	if len(o.evidence) == 0 {
		return nil, nil
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	r.Evidence = path

	o.f.Note("To see why: " + filepath.Join(dir, r.Name+".html") + ", with the logs in " + name)
	for _, e := range o.evidence {
		if e.err != nil {
			o.f.Note(e.name + " is missing: " + e.err.Error())
			continue
		}
		err = errors.Join(err, os.WriteFile(filepath.Join(path, e.name), []byte(e.content), 0o600))

		file := report.File{Path: name + "/" + e.name, About: e.about, Unfolded: e.name == loadFile}
		if e.name == replayFile {
			o.f.Note("To replay it: tidalctl top --replay " + words.Quote(filepath.Join(path, e.name)))
		} else {
			file.Text = e.content
		}
		files = append(files, file)
	}
	return files, err
}

// removeEvidence removes an earlier run's files, which could be mistaken for this run's. It leaves the user's
// own files alone.
func removeEvidence(dir string) {
	entries, _ := os.ReadDir(dir) // Usually, there is none.
	for _, e := range entries {
		isLog, _ := filepath.Match("member-*.log", e.Name())
		if isLog || e.Name() == loadFile || e.Name() == replayFile {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
	_ = os.Remove(dir)
}
