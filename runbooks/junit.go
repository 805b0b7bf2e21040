package runbooks

import (
	"encoding/xml"
	"fmt"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"
)

type suite struct {
	XMLName  xml.Name `xml:"testsuite"`
	Name     string   `xml:"name,attr"`
	Tests    int      `xml:"tests,attr"`
	Failures int      `xml:"failures,attr"`
	Errors   int      `xml:"errors,attr"`
	Skipped  int      `xml:"skipped,attr"`
	Seconds  string   `xml:"time,attr"`
	At       string   `xml:"timestamp,attr"`
	Cases    []kase   `xml:"testcase"`
}

type kase struct {
	Class   string `xml:"classname,attr"`
	Name    string `xml:"name,attr"`
	Seconds string `xml:"time,attr"`
	Failure *note  `xml:"failure,omitempty"`
	Error   *note  `xml:"error,omitempty"`
	Skipped *note  `xml:"skipped,omitempty"`
	Out     string `xml:"system-out,omitempty"`
}

type note struct {
	Message string `xml:"message,attr,omitempty"`
	Text    string `xml:",chardata"`
}

// noteOf repeats the message as the text, because many readers of JUnit show only that.
func noteOf(message, command string) *note {
	n := &note{Message: message, Text: message}
	if command != "" {
		n.Text += "\ncommand: " + strings.TrimSpace(ansi.Strip(command))
	}
	return n
}

// JUnit is the report as JUnit XML, with a test case for each step, limit and probe: an expectation that was not met is a failure, what
// could not be judged an error. A name that repeats gets a number, because readers of JUnit merge cases of the same name.
func (r Report) JUnit() ([]byte, error) {
	seconds := func(ms int64) string { return fmt.Sprintf("%.3f", float64(ms)/1000) }
	s := suite{Name: r.Name, Tests: len(r.Steps), Seconds: seconds(r.TookMS), At: r.StartedAt.Format(time.RFC3339)}
	seen := map[string]int{}
	for _, x := range r.Steps {
		x.Detail = ansi.Strip(x.Detail)
		c := kase{Class: r.Name, Name: x.Name, Seconds: seconds(x.TookMS), Out: x.Detail}
		seen[x.Name]++
		if seen[x.Name] > 1 {
			c.Name = fmt.Sprintf("%s (%d)", x.Name, seen[x.Name])
		}
		switch x.Verdict {
		case Pass:
			if x.Warning {
				c.Out = "warning: " + c.Out
			}
		case Skipped:
			c.Skipped, s.Skipped = &note{}, s.Skipped+1
		case Fail:
			if x.LimitMS > 0 {
				x.Detail += " (limit " + seconds(x.LimitMS) + "s)"
			}
			c.Failure = noteOf(x.Detail, x.Command)
			s.Failures++
		default:
			c.Error = noteOf(string(x.Verdict)+": "+x.Detail, x.Command)
			s.Errors++
		}
		s.Cases = append(s.Cases, c)
	}
	out, err := xml.MarshalIndent(s, "", "  ")
	return append([]byte(xml.Header), append(out, '\n')...), err
}
