// Command page generates the Prometheus alerting rules, the troubleshooting guide and package api's
// explanations from the symptom and remedy tables.
package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"go/format"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
)

// root is the repository root, relative to this directory.
const root = "../../../../"

//go:embed troubleshooting.txt
var pageTemplate string

const rulesHeader = `# Generated from ctl/doctor/symptoms.go by go generate ./ctl/doctor.
# Alerting rules for Tidal. Each Prometheus job is one cluster. Severity "page" means that writes have stopped or are one failure
# away from stopping; "ticket" can wait until the morning. The "command" annotation shows where to look first.
# Summaries look up member names, and fall back to the address or id for versions that do not export a name. A join in the
# expression would drop those members instead, and would reset the alert on every upgrade.
# A problem that affects only a non-voter never pages. A member that does not export a role counts as a voter.
groups:
  - name: tidal
    interval: 5s   # with the default of 1m, TidalWritesStopped could not page within 30s
    rules:`

// Prometheus templates that look up member names for alert annotations.
const (
	memberName = `{{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }}`
	memberArgument = `{{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }}{{ else }}NAME{{ end }}`
	peerName = `{{ with printf "tidal_peer_info{job=%q,peer=%q}" $labels.job $labels.peer | query -}}
            {{ label "peer_name" (first .) }}{{ else }}member {{ $labels.peer }}{{ end }}`
	peerArgument = `{{ with printf "tidal_peer_info{job=%q,peer=%q}" $labels.job $labels.peer | query -}}
            {{ label "peer_name" (first .) }}{{ else }}NAME{{ end }}`
)

func main() {
	if err := write(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func write() error {
	files, err := render()
	if err != nil {
		return err
	}
	for path, text := range files {
		if err := os.WriteFile(root+path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// render returns the content of each generated file, by its path in the repository.
func render() (map[string]string, error) {
	code, err := explanations()
	return map[string]string{
		"deploy/prometheus/rules.yaml":    rules(),
		"docs/operate/troubleshooting.md": strings.NewReplacer("{remedies}", remedyRows(), "{checks}", checkRows()).Replace(pageTemplate),
		"daemon/api/symptoms.go":          string(code),
	}, err
}

func rules() string {
	lines := []string{rulesHeader}
	for _, s := range doctor.Symptoms() {
		limit := float64(s.Limit)
		if s.Unit == doctor.MS {
			limit /= 1000
		}
		fill := strings.NewReplacer("{limit}", strconv.FormatFloat(limit, 'f', -1, 64), "{member}", memberName, "{peer}", peerName,
			"\t", "", "\n", "\n          ")

		for _, a := range s.Alerts {
			first := "      - alert: " + s.AlertName()
			if a.Note != "" {
				first += "   # " + a.Note
			}
			lines = append(lines, first, "        expr: |", "          "+fill.Replace(a.Expr))
			if a.For != "" {
				lines = append(lines, "        for: "+a.For)
			}

			labels := "severity: " + s.Severity
			if a.Label != "" {
				labels += ", " + a.Label
			}
			lines = append(lines,
				"        labels: {"+labels+"}",
				"        annotations:",
				"          summary: >-",
				"            "+fill.Replace(a.Summary),
				"          command: "+alertCommand(s.Command, a),
				"")
		}
	}
	return strings.Join(lines, "\n")
}

// alertCommand returns the YAML value of an alert's command annotation. Prometheus can look up a member's name, but no
// metric names the backup store.
func alertCommand(command string, a doctor.Alert) string {
	argument := memberArgument
	if strings.Contains(a.Summary, "{peer}") && !strings.Contains(a.Summary, "{member}") {
		argument = peerArgument
	}

	if strings.Contains(command, "{member}") {
		command = ">-\n            " + strings.ReplaceAll(command, "{member}", argument)
	}
	return generic(command, "")
}

// generic replaces the placeholders in text with generic values for use in documentation.
func generic(text, value string) string {
	return strings.NewReplacer("{members}", "NAME", "{member}", "NAME", "{value}", value, "{store}", "STORE").Replace(text)
}

// bound says which values pass; it is empty for a check that only counts.
func bound(s doctor.Symptom) string {
	text := doctor.Finding{Limit: s.Limit, Least: s.Least, Unit: s.Unit}.Bound()
	if s.Setting != "" {
		text += ", or the value of `" + s.Setting + "`"
	}
	return text
}

// remedyRows renders the remedies that checkRows does not cover.
func remedyRows() (rows string) {
	for _, r := range verdict.Remedies() {
		if slices.ContainsFunc(doctor.Symptoms(), func(s doctor.Symptom) bool { return s.Name == r.Code && s.Action != "" }) {
			continue
		}

		kind := string(r.Kind)
		if r.Within > 0 {
			kind += ", " + words.Age(r.Within)
		} else if r.Kind == verdict.Wait {
			kind += ", " + r.Example
		}

		steps := r.Text() + " `" + r.Command + "`"
		if r.IfGone != "" && r.IfGone != r.Command {
			steps += ". If they are gone for good: `" + r.IfGone + "`"
		}
		if r.Runbook != "" {
			steps += " ([runbook](../../runbooks/" + r.Runbook + ".md))"
		}
		rows += fmt.Sprintf("| %s | `%s` | %s | %s |\n", r.Symptom, r.Code, kind, generic(steps, r.Example))
	}
	return rows
}

func checkRows() (rows string) {
	for _, s := range doctor.Symptoms() {
		check := "`" + s.Name + "`"
		if b := bound(s); b != "" {
			check += ": " + b
		}

		severity := s.Severity
		if len(s.Alerts) > 0 {
			severity += ", `" + s.AlertName() + "`"
		}

		steps := "`" + s.Command + "`"
		if s.Cures {
			steps += " (run)"
		} else if s.Action != "" && s.Reason == "" {
			steps = s.Action + ". " + steps
		}
		rows += fmt.Sprintf("| %s. | %s | %s | %s |\n", s.Title, check, severity, generic(steps, ""))
	}
	return rows
}

// explanations returns Go code, because programs read the explanations from package api, which cannot import this package.
func explanations() ([]byte, error) {
	code := "// Code generated from ctl/doctor/symptoms.go by go generate ./ctl/doctor. DO NOT EDIT.\n\n" +
		"package api\n\nfunc symptomExplanations() []Explanation {\nreturn []Explanation{\n"
	for _, s := range doctor.Symptoms() {
		means := s.Means
		if b := bound(s); b != "" {
			means += " The check passes with " + strings.ReplaceAll(b, "`", "") + "." // A terminal shows no markup.
		}

		steps := s.Steps
		if len(steps) == 0 {
			if s.Action != "" && !s.Cures {
				steps = append(steps, generic(strings.ToLower(s.Action[:1])+s.Action[1:], ""))
			}
			steps = append(steps, generic(s.Command, ""))
		}

		for _, name := range slices.Compact([]string{s.Name, cmp.Or(s.Reason, s.Name)}) {
			about := "AboutWarning"
			if name == s.Reason {
				about = "AboutHealth"
			}
			code += fmt.Sprintf("{%q, []string{%s}, %q,\n%q,\n%#v},\n", name, about, s.Title, means, steps)
		}
	}

	return format.Source([]byte(code + "}\n}\n"))
}
