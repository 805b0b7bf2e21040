package operations

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// operationRow returns the list row for op. Like op's timestamps, now must come from the cluster's clock.
func operationRow(op api.Operation, now time.Time) viewmodel.Row {
	row := viewmodel.Row{Kind: "operation", Name: op.Op, Args: []string{op.Op}, Words: op.Member + " " + op.KeyName}
	result := viewmodel.Dim("on " + words.Or(op.Member))
	if op.KeyName != "" {
		result.Text += ", by " + op.KeyName
	}
	switch {
	case op.Problem != nil:
		result = viewmodel.Cell{Text: cmp.Or(op.Problem.Detail, op.Problem.Title)}
		if leftUndone(op) {
			row.Next = viewmodel.Advice{Text: op.Problem.Title, Command: op.Problem.Try}
		}
	case op.Progress != nil:
		result = progressCell(op.Progress)
	}
	row.Cells = []viewmodel.Cell{operationState(op), {Text: operationTitle(op)}, viewmodel.Dim(words.WholeSeconds(now.Sub(op.StartedAt))), viewmodel.Dim(operationTook(op)), result}
	return row
}

func operationTook(op api.Operation) string {
	if op.FinishedAt == nil {
		return ""
	}
	return words.Age(op.FinishedAt.Sub(op.StartedAt))
}

func operationState(op api.Operation) viewmodel.Cell {
	switch {
	case op.State == api.OperationRunning:
		return viewmodel.Cell{Mark: viewmodel.MarkBusy, Text: op.State, Tone: viewmodel.ToneStrong}
	case op.State == api.OperationDone:
		return viewmodel.Cell{Mark: viewmodel.MarkUp, Text: op.State, Tone: viewmodel.ToneOK}
	case wasRefused(op):
		return viewmodel.Cell{Mark: viewmodel.MarkSlow, Text: "refused", Tone: viewmodel.ToneWarn}
	case op.State == api.OperationFailed:
		return viewmodel.Cell{Mark: viewmodel.MarkDown, Text: op.State, Tone: viewmodel.ToneCrit}
	}
	return viewmodel.Cell{Mark: viewmodel.MarkUnknown, Text: op.State, Tone: viewmodel.ToneWarn}
}

func progressCell(p *api.Progress) viewmodel.Cell {
	if p.Phase == "fetch" && p.Total > 0 {
		return viewmodel.Cell{Bar: true, Done: float64(p.Bytes) / float64(p.Total), Text: fmt.Sprintf("%d%%", 100*p.Bytes/p.Total)}
	}
	return viewmodel.Cell{Text: phaseText(p)}
}

func phaseText(p *api.Progress) string {
	return fmt.Sprintf("%d of %d: %s", p.Step, p.Of, strings.ReplaceAll(p.Phase, "_", " "))
}

func operationDetail(op api.Operation) []viewmodel.Section {
	about := viewmodel.Section{Title: operationTitle(op), Remark: op.Op}
	about.AddCell("state", operationState(op))
	var answer struct{ Checks []api.Check }
	_ = json.Unmarshal(op.Result, &answer) // a result without checks has none to show
	if p := op.Progress; p != nil {
		about.Add("step", phaseText(p))
		if cell := progressCell(p); cell.Bar {
			about.AddCell("progress", cell)
			about.Add("copied", fmt.Sprintf("%s of %s, %s/s, %s left", words.Bytes(p.Bytes), words.Bytes(p.Total), words.Bytes(p.Rate), words.AgeOf(p.ETAMS)))
		}
		about.Add("waits", p.Detail)
	}
	if p := op.Problem; p != nil {
		answer.Checks = p.Checks
		about.Add("why", cmp.Or(p.Detail, p.Title))
		about.Add("effect", string(p.Effect))
		about.AddCommand("try", p.Try)
	}
	about.Add("started", op.StartedAt.UTC().Format("2006-01-02 15:04:05Z")+" on "+words.Or(op.Member))
	about.Add("took", operationTook(op))
	about.Add("key", op.KeyName)
	sections := []viewmodel.Section{about}
	if len(answer.Checks) > 0 {
		checks := viewmodel.Section{Title: "checks"}
		for _, c := range answer.Checks {
			cell := viewmodel.Cell{Mark: viewmodel.MarkUp, Text: c.Detail, Tone: viewmodel.ToneOK}
			switch {
			case !c.OK:
				cell.Mark, cell.Tone = viewmodel.MarkDown, viewmodel.ToneCrit
			case c.Warning:
				cell.Mark, cell.Tone = viewmodel.MarkSlow, viewmodel.ToneWarn
			}
			checks.AddCell(c.Code, cell)
		}
		sections = append(sections, checks)
	}
	result := viewmodel.Section{Title: "result"}
	addResult(&result, op.Result)
	if len(result.Lines) > 0 {
		sections = append(sections, result)
	}
	return sections
}

// addResult flattens the fields of any operation's result into s. It omits empty fields and those that the
// detail already shows.
func addResult(s *viewmodel.Section, result json.RawMessage) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(result, &fields) != nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		value := bytes.TrimSpace(fields[name])
		switch {
		case slices.Contains([]string{"ok", "op", "verb", "checks"}, name):
		case bytes.HasPrefix(value, []byte("{")):
			addResult(s, value)
		default:
			s.Add(strings.ReplaceAll(strings.TrimSuffix(name, "_ms"), "_", " "), resultText(name, value))
		}
	}
}

func resultText(name string, value json.RawMessage) string {
	var (
		text    string
		names   []string
		objects []json.RawMessage
	)
	n, err := strconv.ParseInt(string(value), 10, 64)
	switch {
	case err == nil && strings.HasSuffix(name, "_ms"):
		return words.AgeOf(&n)
	case err == nil && strings.HasSuffix(name, "bytes"):
		return words.Bytes(n)
	case err == nil && n >= 0:
		return words.Count(uint64(n))
	case json.Unmarshal(value, &text) == nil: // null too
		if t, err := time.Parse(time.RFC3339, text); err == nil {
			return t.UTC().Format("2006-01-02 15:04:05Z")
		}
		return text
	case json.Unmarshal(value, &names) == nil:
		return strings.Join(names, ", ")
	case json.Unmarshal(value, &objects) == nil:
		return strconv.Itoa(len(objects))
	}
	return string(value)
}
