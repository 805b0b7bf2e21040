package runbooks

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// File is a user-defined drill. ParseFile reads one, Marshal writes one, and Runbook makes it runnable. Its
// commands and conditions may contain placeholders such as {leader}.
type File struct {
	Name string
	Goal string // one sentence; may be empty

	// Local is the cluster that --local starts for the drill.
	Local Local
	// Load is an optional command that runs throughout the drill.
	Load   string
	Probes []Probe
	// StartWithin is how long to wait for each probe's first success. It defaults to DefaultStartWithin.
	StartWithin time.Duration
	// Limits are the drill's pass criteria. A Pause of 0 means DefaultPause.
	Limits Limits
	// Linearizable enables the linearizability check.
	Linearizable bool
	// Steps may set Name, Command, Undo, Retry, Until, Writes, AnyRate, Within and Hold. An empty Name is
	// derived from the other fields, and Within defaults to DefaultWithin.
	Steps []Step

	// Dir is the commands' working directory, by default the current one. It is not stored in the YAML.
	Dir string
}

// Local describes a cluster that is started on this machine for a drill.
type Local struct {
	Members   int    // voters, 1 to MaxLocalMembers; 0 means 3
	NonVoters int    // 0 to MaxLocalNonVoters
	Backup    string // optional STORE or STORE@TARGET to restore the initial data from
	Security  Security
}

// Names returns the member names, voters first.
func (l Local) Names() []string {
	names := []string{"us-east", "us-west", "ap-south", "eu-west", "eu-north", "sa-east", "af-south"}[:cmp.Or(l.Members, 3)]
	for i := range l.NonVoters {
		names = append(names, fmt.Sprint("reader-", i+1))
	}
	return names
}

// Security controls whether a local cluster uses TLS and keys. If it is empty, they are enabled when a step
// injects a grey failure (faults.Sickness).
type Security string

// The explicit values of Security.
const (
	SecurityOn  Security = "on"
	SecurityOff Security = "off"
)

// SecurityOf returns SecurityOn or SecurityOff.
func SecurityOf(secure bool) Security {
	if secure {
		return SecurityOn
	}
	return SecurityOff
}

// The bounds and defaults of a File.
const (
	MaxLocalMembers   = 7
	MaxLocalNonVoters = 4
	// DefaultWithin is the timeout for a step that does not set one.
	DefaultWithin = time.Minute
)

// anyFault is the assumed maximum duration of a user-defined fault. It equals the largest allowed
// drills.max_duration.
const anyFault = 24 * time.Hour

// Runbook returns the drill that the file describes.
func (f File) Runbook() Runbook {
	b := Runbook{
		Name: f.Name, Goal: cmp.Or(f.Goal, "Run the file's steps while clients write"), Drill: true, Fault: anyFault,
		Limits: f.Limits, Probes: slices.Clone(f.Probes), Linearizable: f.Linearizable, Local: f.Local, Dir: f.Dir, Plan: f.plan,
		StartWithin: f.StartWithin,
	}
	b.Limits.Pause = cmp.Or(b.Limits.Pause, DefaultPause)
	for i := range b.Probes {
		b.Probes[i].Dir = f.Dir
	}
	if f.Load != "" {
		b.Load = Load{Command: f.Load, Dir: f.Dir}
	}
	return b
}

// faultMargin is added to the remaining steps' time to compute {duration}, so that the drill heals a fault
// before it expires.
const faultMargin = 15 * time.Second

// plan expands every step's placeholders up front, so that a missing value is reported before the first fault
// is injected.
func (f File) plan(s api.Status, a Args) ([]Step, error) {
	steps := withHold(f.Steps, a.Hold)
	left := faultMargin
	for i := len(steps) - 1; i >= 0; i-- {
		step := steps[i].withDefaults()
		if step.acts() {
			left += step.Within
		}
		left += step.Hold
		duration := max(left, a.forProbes+faultMargin) // The drill may prolong the fault.
		v := values{began: s, now: s, duration: duration, tls: a.TLS}
		filled, err := v.step(step)
		if err != nil {
			return nil, fmt.Errorf("step %q: %w", step.Name, err)
		}
		filled.namesRoles = namesRoles(step.Command)
		if step.uses(leaderNow) {
			filled.Late = func(now api.Status) (Step, error) {
				return values{began: s, now: now, duration: v.duration, tls: a.TLS}.step(step)
			}
		}
		steps[i] = filled
	}
	return steps, nil
}

// withHold returns a copy of steps that ends with a hold of d, replacing any existing final hold. If d is 0,
// the copy is unchanged.
func withHold(steps []Step, d time.Duration) []Step {
	steps = slices.Clone(steps)
	last := len(steps) - 1
	switch {
	case d == 0:
	case last >= 0 && steps[last].Hold > 0 && steps[last].acts():
		steps[last].Hold = d
	case last >= 0 && steps[last].Hold > 0:
		steps[last] = Step{Hold: d}.withDefaults()
	default:
		steps = append(steps, Step{Hold: d}.withDefaults())
	}
	return steps
}

// acts reports whether the step does more than hold.
func (s Step) acts() bool { return s.Command != "" || s.Do != nil || len(s.Until) > 0 || s.Writes > 0 }

func (s Step) withDefaults() Step {
	if s.acts() {
		s.Within = cmp.Or(s.Within, DefaultWithin)
	}
	switch {
	case s.Name != "":
	case s.Command != "":
		s.Name = firstLine(s.Command)
	case len(s.Until) > 0:
		s.Name = "wait for " + strings.Join(s.Until, ", ")
	case s.Writes > 0:
		s.Name = "clients write"
	default:
		s.Name = "hold for " + durationText(s.Hold)
	}
	return s
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return line
}

// Marshal encodes f as YAML that ParseFile accepts, omitting zero values.
func (f File) Marshal() []byte {
	var b yamlText
	b.text("name", f.Name)
	b.text("goal", f.Goal)
	if f.Local != (Local{}) {
		b.begin("local:\n", "  ")
		b.number("members", uint64(f.Local.Members))
		b.number("non_voters", uint64(f.Local.NonVoters))
		b.text("backup", f.Local.Backup)
		if f.Local.Security != "" {
			b.pair("secure", strconv.FormatBool(f.Local.Security == SecurityOn))
		}
	}
	b.begin("", "")
	b.flag("linearizable", f.Linearizable)
	b.text("load", f.Load)
	b.duration("start_within", f.StartWithin)
	if len(f.Probes) > 0 {
		b.begin("probes:\n", "")
	}
	for _, p := range f.Probes {
		b.begin("", "  - ")
		b.text("name", p.Name)
		b.text("run", p.Command)
		b.duration("every", p.Every)
		b.duration("timeout", p.Timeout)
		b.duration("may_fail_for", p.MayFailFor)
		b.flag("needs_writes", p.NeedsWrites)
	}
	if f.Limits != (Limits{}) {
		b.begin("limits:\n", "  ")
		b.duration("pause", f.Limits.Pause)
		b.duration("p99", f.Limits.P99)
		if f.Limits.Failed != nil {
			b.pair("failed", percentText(*f.Limits.Failed))
		}
	}
	b.begin("steps:\n", "")
	for _, s := range f.Steps {
		b.begin("", "  - ")
		b.text("name", s.Name)
		b.text("run", s.Command)
		b.text("undo", s.Undo)
		b.flag("retry", s.Retry)
		if len(s.Until) > 0 {
			quoted := make([]string, len(s.Until))
			for i, c := range s.Until {
				quoted[i] = strconv.Quote(c)
			}
			b.pair("until", "["+strings.Join(quoted, ", ")+"]")
		}
		b.number("writes", s.Writes)
		b.flag("any_rate", s.AnyRate)
		b.duration("within", s.Within)
		b.duration("hold", s.Hold)
	}
	return b.out
}

// yamlText collects the lines of a file. The YAML library would write durations as 1m0s, and fold long commands.
type yamlText struct {
	out    []byte
	indent string // prefix for the next key
}

func (b *yamlText) begin(heading, indent string) { b.out, b.indent = append(b.out, heading...), indent }

func (b *yamlText) pair(key, value string) {
	b.out = append(b.out, b.indent+key+": "+value+"\n"...)
	b.indent = strings.Repeat(" ", len(b.indent))
}

func (b *yamlText) text(key, value string) {
	if value == "" {
		return
	}
	quoted := strconv.Quote(value) // YAML supports all of Go's escapes.
	first := rune(value[0])
	plain := (isLetter(first) || first == '/' || strings.HasPrefix(value, "./")) && quoted == `"`+value+`"` && !strings.EqualFold(value, "null") &&
		!strings.Contains(value+" ", ": ") && !strings.Contains(value, " #") && !strings.HasSuffix(value, " ")
	if plain {
		quoted = value
	}
	b.pair(key, quoted)
}

func (b *yamlText) flag(key string, set bool) {
	if set {
		b.pair(key, "true")
	}
}

func (b *yamlText) number(key string, n uint64) {
	if n > 0 {
		b.pair(key, strconv.FormatUint(n, 10))
	}
}

func (b *yamlText) duration(key string, d time.Duration) {
	if d != 0 {
		b.pair(key, durationText(d))
	}
}

// durationText formats d exactly, but without trailing zero units: 5m rather than 5m0s.
func durationText(d time.Duration) string {
	if d == NoLimit {
		return "none"
	}
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

func percentText(p float64) string { return strconv.FormatFloat(p, 'f', -1, 64) + "%" }
