package viewmodel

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

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// operationRow is an operation in the list. now is on the clock of the cluster, as the times of the operation are.
func operationRow(op api.Operation, now time.Time) Row {
	row := Row{Kind: "operation", Name: op.Op, Args: []string{op.Op}, Words: op.Member + " " + op.KeyName}
	result := Cell{Text: "on " + words.Or(op.Member), Tone: ToneDim}
	if op.KeyName != "" {
		result.Text += ", by " + op.KeyName
	}
	switch {
	case op.Problem != nil:
		result = Cell{Text: cmp.Or(op.Problem.Detail, op.Problem.Title)}
		if leftUndone(op) {
			row.Next = Advice{op.Problem.Title, op.Problem.Try}
		}
	case op.Progress != nil:
		result = progressCell(op.Progress)
	}
	row.Cells = []Cell{operationState(op), {Text: operationTitle(op)}, {Text: wholeSeconds(now.Sub(op.StartedAt)), Tone: ToneDim}, {Text: operationTook(op), Tone: ToneDim}, result}
	return row
}

func operationTook(op api.Operation) string {
	if op.FinishedAt == nil {
		return ""
	}
	return words.Age(op.FinishedAt.Sub(op.StartedAt))
}

func operationState(op api.Operation) Cell {
	switch {
	case op.State == api.OperationRunning:
		return Cell{Mark: MarkBusy, Text: op.State, Tone: ToneStrong}
	case op.State == api.OperationDone:
		return Cell{Mark: MarkUp, Text: op.State, Tone: ToneOK}
	case wasRefused(op):
		return Cell{Mark: MarkSlow, Text: "refused", Tone: ToneWarn}
	case op.State == api.OperationFailed:
		return Cell{Mark: MarkDown, Text: op.State, Tone: ToneCrit}
	}
	return Cell{Mark: MarkUnknown, Text: op.State, Tone: ToneWarn}
}

func progressCell(p *api.Progress) Cell {
	if p.Phase == "fetch" && p.Total > 0 {
		return Cell{Bar: true, Done: float64(p.Bytes) / float64(p.Total), Text: fmt.Sprintf("%d%%", 100*p.Bytes/p.Total)}
	}
	return Cell{Text: phaseText(p)}
}

func phaseText(p *api.Progress) string {
	return fmt.Sprintf("%d of %d: %s", p.Step, p.Of, strings.ReplaceAll(p.Phase, "_", " "))
}

func operationDetail(op api.Operation) []Section {
	about := Section{Title: operationTitle(op), Remark: op.Op, Lines: []Line{{"state", operationState(op)}}}
	line := func(label, text string) {
		if text != "" {
			about.Lines = append(about.Lines, textLine(label, text))
		}
	}
	var answer struct{ Checks []api.Check }
	_ = json.Unmarshal(op.Result, &answer) // a result without checks has none to show
	if p := op.Progress; p != nil {
		line("step", phaseText(p))
		if cell := progressCell(p); cell.Bar {
			about.Lines = append(about.Lines, Line{"progress", cell})
			line("copied", fmt.Sprintf("%s of %s, %s/s, %s left", words.Bytes(p.Bytes), words.Bytes(p.Total), words.Bytes(p.Rate), words.AgeOf(p.ETAMS)))
		}
		line("waits", p.Detail)
	}
	if p := op.Problem; p != nil {
		answer.Checks = p.Checks
		line("why", cmp.Or(p.Detail, p.Title))
		line("effect", string(p.Effect))
		if p.Try != "" {
			about.Lines = append(about.Lines, commandLine("try", p.Try))
		}
	}
	line("started", op.StartedAt.UTC().Format("2006-01-02 15:04:05Z")+" on "+words.Or(op.Member))
	line("took", operationTook(op))
	line("key", op.KeyName)
	sections := []Section{about}
	if len(answer.Checks) > 0 {
		checks := Section{Title: "checks"}
		for _, c := range answer.Checks {
			cell := Cell{Mark: MarkUp, Text: c.Detail, Tone: ToneOK}
			if !c.OK {
				cell.Mark, cell.Tone = MarkDown, ToneCrit
			}
			checks.Lines = append(checks.Lines, Line{c.Code, cell})
		}
		sections = append(sections, checks)
	}
	if lines := resultLines(op.Result); len(lines) > 0 {
		sections = append(sections, Section{Title: "result", Lines: lines})
	}
	return sections
}

// resultLines lists the fields of an operation's result, whatever its kind, with those of nested objects. Fields that
// the detail shows elsewhere, and empty ones, are left out.
func resultLines(result json.RawMessage) (lines []Line) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(result, &fields) != nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		value := bytes.TrimSpace(fields[name])
		switch {
		case slices.Contains([]string{"ok", "op", "verb", "checks"}, name):
		case bytes.HasPrefix(value, []byte("{")):
			lines = append(lines, resultLines(value)...)
		default:
			if text := resultText(name, value); text != "" {
				lines = append(lines, textLine(strings.ReplaceAll(strings.TrimSuffix(name, "_ms"), "_", " "), text))
			}
		}
	}
	return lines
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
