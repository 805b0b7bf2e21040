package runbooks

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
	xunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/tidaldb/tidal/daemon/api"
)

// Limits on a drill file. YAML aliases can repeat a list, so list lengths are limited separately from the
// file size.
const (
	MaxFileBytes  = 1 << 20
	maxSteps      = 10000
	maxProbes     = 32
	maxConditions = 32
	maxNameBytes  = 100
	maxDuration   = 7 * 24 * time.Hour
	minEvery      = 10 * time.Millisecond
)

// FileError describes an error in a drill file.
type FileError struct {
	Line   int // 1-based, or 0 if the error applies to the whole file
	Detail string
}

func (e *FileError) Error() string {
	if e.Line == 0 {
		return e.Detail
	}
	return fmt.Sprintf("line %d: %s", e.Line, e.Detail)
}

// ParseFile parses a drill from UTF-8 or UTF-16 YAML, and returns a *FileError for the first error in it.
// Name is left empty if the file does not set one. If check is not nil, it is called to validate each
// command, with sample values substituted for the placeholders.
func ParseFile(data []byte, check func(command string) error) (File, error) {
	text, err := decodeText(data)
	if err != nil {
		return File{}, err
	}
	p := &parser{lines: strings.Split(text, "\n"), check: check}
	var doc, second yaml.Node
	decoder := yaml.NewDecoder(strings.NewReader(text))
	if err := decoder.Decode(&doc); errors.Is(err, io.EOF) {
		return File{}, &FileError{Detail: `the file is empty; "tidalctl drill show leader-loss" prints an example to start from`}
	} else if err != nil {
		return File{}, p.syntax(err)
	}
	for {
		err := decoder.Decode(&second)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return File{}, p.syntax(err)
		}
		if !isNull(second.Content[0]) {
			return File{}, &FileError{second.Line, "a second document begins here; a file can contain only one drill"}
		}
	}
	f := p.file(doc.Content[0])
	if p.err != nil {
		return File{}, p.err
	}
	return f, nil
}

// decodeText converts data to UTF-8 with Unix line endings and no byte order mark.
func decodeText(data []byte) (string, error) {
	if len(data) > MaxFileBytes {
		return "", &FileError{Detail: fmt.Sprintf("the file is larger than %d bytes", MaxFileBytes)}
	}

	// Decoding never fails. Invalid bytes are found below, where their line is known.
	text, _, _ := transform.String(xunicode.BOMOverride(transform.Nop), string(data))
	text = strings.TrimSuffix(strings.TrimLeft(text, "\ufeff"), "\x1a") // DOS ended a file with Ctrl-Z.
	text = strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.ContainsRune(line, utf8.RuneError) || strings.ContainsFunc(line, func(r rune) bool { return r != '\t' && unicode.IsControl(r) }) {
			return "", &FileError{i + 1, "this is not UTF-8 text, or UTF-16 with a byte order mark; save the file as UTF-8"}
		}
		if strings.Trim(line, " \t") == "" { // YAML refuses a tab even here.
			lines[i] = ""
		}
	}
	return strings.Join(lines, "\n"), nil
}

// parser converts YAML nodes to values. It records only the first error, and its methods return zero values
// for invalid input.
type parser struct {
	lines []string
	check func(string) error
	err   *FileError
}

func (p *parser) fail(n *yaml.Node, format string, args ...any) {
	if p.err == nil {
		p.err = &FileError{n.Line, fmt.Sprintf(format, args...)}
	}
}

// syntax adds a likely cause to err, an error from the YAML library. It also examines nearby lines, because
// the library may report the line before the mistake.
func (p *parser) syntax(err error) error {
	e := &FileError{Detail: strings.TrimPrefix(err.Error(), "yaml: ")}
	if where, what, found := strings.Cut(e.Detail, ": "); found {
		if line, err := strconv.Atoi(strings.TrimPrefix(where, "line ")); err == nil {
			e.Line, e.Detail = line, what
		}
	}
	e.Detail = "invalid YAML: " + e.Detail
	for i := max(0, e.Line-2); i < min(len(p.lines), e.Line+2); i++ {
		if hint := syntaxHint(p.lines[i]); hint != "" {
			return &FileError{i + 1, e.Detail + "; " + hint}
		}
	}
	return e
}

const typographicQuotes = "“”„‘’‚«»"

func syntaxHint(line string) string {
	content := strings.TrimLeftFunc(line, unicode.IsSpace)
	_, value, _ := strings.Cut(content, ": ")
	switch {
	case strings.Trim(line[:len(line)-len(content)], " ") != "":
		return "indent with spaces, not with tabs or no-break spaces"
	case strings.HasPrefix(content, "```"):
		return "remove the lines with ```, which belong to Markdown"
	case strings.Contains(line, ":\u00a0"):
		return "a plain space must follow the colon, not a no-break space"
	case strings.ContainsAny(line, typographicQuotes):
		return `replace the typographic quotes with "`
	case strings.Contains(value, "={") && !strings.ContainsAny(value, `"'`):
		return `put a string that contains a placeholder in quotes: ["leader!={leader}"]`
	case strings.Contains(value, ": ") && !strings.HasPrefix(value, "{") && !strings.HasPrefix(content, "- {"):
		return `put a string that contains ": " in quotes`
	}
	return ""
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

// synonyms maps other tools' key names to their drill file equivalents.
var synonyms = map[string]string{
	"command": "run", "cmd": "run", "exec": "run", "script": "run", "timeout": "within", "sleep": "hold", "wait": "hold", "duration": "hold",
	"interval": "every", "description": "goal", "nodes": "members", "voters": "members", "errors": "failed", "latency": "p99", "expect": "until",
	"rollback": "undo", "cleanup": "undo", "revert": "undo", "finally": "undo", "startup": "start_within", "start_period": "start_within",
}

// pairs calls set for each key of a mapping. what names the mapping in errors.
func (p *parser) pairs(n *yaml.Node, what string, keys []string, set func(key string, value *yaml.Node)) {
	if n.Kind != yaml.MappingNode {
		p.fail(n, "expected %s, with the keys %s", what, strings.Join(keys, ", "))
		return
	}
	seen := map[string]int{}
	for i := 0; i < len(n.Content) && p.err == nil; i += 2 {
		key, value := resolved(n.Content[i]), resolved(n.Content[i+1])
		switch {
		case !slices.Contains(keys, key.Value):
			p.fail(key, "unknown key %q in %s; %s", key.Value, what, suggestKey(key.Value, keys))
		case seen[key.Value] > 0:
			p.fail(key, "%s is already set on line %d", key.Value, seen[key.Value])
		case isNull(value):
			p.fail(key, "%s has no value", key.Value)
		default:
			seen[key.Value] = key.Line
			set(key.Value, value)
		}
	}
}

func suggestKey(key string, keys []string) string {
	if before, _, found := strings.Cut(key, ":"); found && slices.Contains(keys, before) {
		return "a plain space must follow the colon"
	}
	if slices.Contains(keys, synonyms[key]) {
		return "did you mean " + synonyms[key] + "?"
	}
	if near := api.Nearest(strings.TrimPrefix(strings.TrimPrefix(key, "max_"), "max-"), keys); len(near) > 0 {
		return "did you mean " + near[0] + "?"
	}
	return "expected " + strings.Join(keys, ", ")
}

// list returns the elements of a sequence. A single element needs no sequence around it.
func (p *parser) list(n *yaml.Node, key string, most int) (all []*yaml.Node) {
	if n.Kind != yaml.SequenceNode {
		return []*yaml.Node{n}
	}
	if len(n.Content) > most {
		p.fail(n, "%s has %d entries; the limit is %d", key, len(n.Content), most)
		return nil
	}
	for _, e := range n.Content {
		all = append(all, resolved(e))
	}
	return all
}

func (p *parser) text(n *yaml.Node, key string) string {
	first, _ := utf8.DecodeRuneInString(n.Value)
	switch {
	case n.Kind != yaml.ScalarNode:
		p.fail(n, "%s: expected a string; put it in quotes if it begins with { or [, or contains \": \"", key)
	case p.firstRune(n) == '!': // "! curl ..." would lose its negation.
		p.fail(n, "%s: YAML treats the ! as a tag; put the string in quotes", key)
	case strings.TrimSpace(n.Value) == "":
		p.fail(n, "%s is empty", key)
	case n.Style == 0 && strings.ContainsRune(typographicQuotes, first):
		p.fail(n, `%s: replace the typographic quotes with "`, key)
	}
	return n.Value
}

// firstRune returns the first character of n in the source text.
func (p *parser) firstRune(n *yaml.Node) rune {
	if n.Line < 1 || n.Line > len(p.lines) {
		return 0
	}
	column := 0
	for _, r := range p.lines[n.Line-1] {
		column++
		if column == n.Column {
			return r
		}
	}
	return 0
}

func (p *parser) command(n *yaml.Node, key string) string {
	text := p.text(n, key)
	sample, err := Sample(text)
	if err == nil && p.err == nil && p.check != nil {
		err = p.check(sample)
	}
	if err != nil {
		p.fail(n, "%s: %v", key, err)
	}
	return text
}

// besideCommand parses a load or probe command, rejecting placeholders that are valid only in a step.
func (p *parser) besideCommand(n *yaml.Node, key string) string {
	_, _ = replace(n.Value, func(name string) (string, error) {
		if name == "duration" || strings.HasPrefix(name, leaderNow) {
			p.fail(n, "%s: {%s} can only be used in a step", key, name)
		}
		return "", nil
	})
	return p.command(n, key)
}

func (p *parser) flag(n *yaml.Node, key string) (set bool) {
	if n.Decode(&set) != nil {
		p.fail(n, "%s is %q; expected true or false", key, n.Value)
	}
	return set
}

func (p *parser) number(n *yaml.Node, key string, least, most int) int {
	v, err := strconv.Atoi(p.text(n, key))
	if err != nil || v < least || v > most {
		p.fail(n, "%s is %q; expected a whole number from %d to %d", key, n.Value, least, most)
	}
	return v
}

func (p *parser) duration(n *yaml.Node, key string, least time.Duration) time.Duration {
	d, err := parseDuration(p.text(n, key), least)
	if err != nil {
		p.fail(n, "%s is %q; %v", key, n.Value, err)
	}
	return d
}

func parseDuration(text string, least time.Duration) (time.Duration, error) {
	var joined string // "2 s" is 2s, but "1 5s" is not 15s
	for _, part := range strings.Fields(text) {
		if joined != "" && !unicode.IsLetter(rune(part[0])) && !isLetter(rune(joined[len(joined)-1])) {
			joined += " "
		}
		joined += part
	}
	d, err := time.ParseDuration(joined)
	switch {
	case err != nil:
		return 0, errors.New("expected a duration with its unit, like 200ms, 1.5s or 5m")
	case d < least || d > maxDuration:
		return 0, fmt.Errorf("expected %s to %s", durationText(least), durationText(maxDuration))
	}
	return d, nil
}

func (p *parser) file(n *yaml.Node) (f File) {
	p.pairs(n, "a drill", []string{"name", "goal", "local", "linearizable", "load", "start_within", "probes", "limits", "steps"}, func(key string, v *yaml.Node) {
		switch key {
		case "name":
			f.Name = p.text(v, key)
			if !isDrillName(f.Name) {
				p.fail(v, "name is %q; it is used in file names, so it must start with a letter or digit and contain at most %d bytes of letters, digits, spaces, - _ and .", f.Name, maxNameBytes)
			}
		case "goal":
			f.Goal = p.text(v, key)
		case "local":
			f.Local = p.local(v)
		case "linearizable":
			f.Linearizable = p.flag(v, key)
		case "load":
			f.Load = p.besideCommand(v, key)
		case "start_within":
			f.StartWithin = p.duration(v, key, MinStartWithin)
		case "probes":
			for _, e := range p.list(v, key, maxProbes) {
				f.Probes = append(f.Probes, p.probe(e))
			}
		case "limits":
			p.pairs(v, "limits", []string{"pause", "p99", "failed"}, func(key string, v *yaml.Node) {
				if err := f.Limits.Set(key, p.text(v, key)); err != nil {
					p.fail(v, "%s is %q; %v", key, v.Value, err)
				}
			})
		case "steps":
			for _, e := range p.list(v, key, maxSteps) {
				f.Steps = append(f.Steps, p.step(e))
			}
		}
	})
	if len(f.Steps) == 0 {
		p.fail(n, "the drill has no steps")
	}
	return f
}

func isDrillName(name string) bool {
	for i, r := range name {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) && (i == 0 || !unicode.IsMark(r) && !strings.ContainsRune(" -_.", r)) {
			return false
		}
	}
	return len(name) <= maxNameBytes
}

func (p *parser) local(n *yaml.Node) (l Local) {
	p.pairs(n, "local", []string{"members", "non_voters", "backup", "secure"}, func(key string, v *yaml.Node) {
		switch key {
		case "members":
			l.Members = p.number(v, key, 1, MaxLocalMembers)
		case "non_voters":
			l.NonVoters = p.number(v, key, 0, MaxLocalNonVoters)
		case "secure":
			l.Security = SecurityOf(p.flag(v, key))
		case "backup":
			l.Backup = p.text(v, key)
		}
	})
	return l
}

func (p *parser) probe(n *yaml.Node) (probe Probe) {
	if n.Kind == yaml.ScalarNode && !isNull(n) {
		return Probe{Command: p.besideCommand(n, "probe")}
	}
	p.pairs(n, "a probe", []string{"name", "run", "every", "timeout", "may_fail_for", "needs_writes"}, func(key string, v *yaml.Node) {
		switch key {
		case "name":
			probe.Name = p.text(v, key)
		case "run":
			probe.Command = p.besideCommand(v, key)
		case "every":
			probe.Every = p.duration(v, key, minEvery)
		case "timeout":
			probe.Timeout = p.duration(v, key, time.Millisecond)
		case "may_fail_for":
			probe.MayFailFor = p.duration(v, key, 0)
		case "needs_writes":
			probe.NeedsWrites = p.flag(v, key)
		}
	})
	if probe.Command == "" {
		p.fail(n, "the probe needs a run command")
	}
	return probe
}

func (p *parser) step(n *yaml.Node) (s Step) {
	p.pairs(n, "a step", []string{"name", "run", "undo", "until", "writes", "any_rate", "within", "hold", "retry"}, func(key string, v *yaml.Node) {
		switch key {
		case "name":
			s.Name = p.text(v, key)
		case "run":
			s.Command = p.command(v, key)
		case "undo":
			s.Undo = p.command(v, key)
		case "retry":
			s.Retry = p.flag(v, key)
		case "until":
			for _, e := range p.list(v, key, maxConditions) {
				s.Until = append(s.Until, p.condition(e))
			}
		case "writes":
			s.Writes = uint64(p.number(v, key, 0, 1e9))
		case "any_rate":
			s.AnyRate = p.flag(v, key)
		case "within":
			s.Within = p.duration(v, key, time.Millisecond)
		case "hold":
			s.Hold = p.duration(v, key, time.Millisecond)
		}
	})
	switch {
	case s.Undo != "" && s.Command == "":
		p.fail(n, "undo reverses run, but the step has no run")
	case s.AnyRate && s.Writes == 0:
		p.fail(n, "any_rate applies to writes, but the step has no writes")
	case s.acts():
	case s.Hold == 0:
		p.fail(n, "the step does nothing; it needs run, until, writes or hold")
	case s.Within > 0:
		p.fail(n, "within applies to run, until and writes, but the step has only hold")
	}
	return s
}

func (p *parser) condition(n *yaml.Node) string {
	text := p.text(n, "until")
	sample, err := Sample(text)
	if err != nil {
		p.fail(n, "until: %v", err)
		return text
	}
	if _, err := ParseCondition(sample); err != nil || strings.ContainsFunc(text, unicode.IsSpace) || strings.Contains(text, "==") {
		p.fail(n, "unknown condition %q; %s", text, suggestCondition(text, err))
	}
	return text
}

// suggestCondition suggests the valid condition closest to text, or else lists the valid forms. err is the
// error from ParseCondition.
func suggestCondition(text string, err error) string {
	if len(text) > 2*maxNameBytes {
		return "expected " + Forms
	}
	text = strings.Replace(strings.Join(strings.Fields(text), ""), "==", "=", 1)
	candidates := []string{"healthy", "leader"}
	if _, rest, named := strings.Cut(text, "="); named && rest != "" {
		name, _, _ := strings.Cut(rest, ":")
		candidates = []string{"leader=" + rest, "leader!=" + rest}
		for _, what := range append(roles(), "ready") {
			candidates = append(candidates, "member="+name+":"+what)
		}
	}
	if near := api.Nearest(text, candidates); len(near) > 0 {
		return fmt.Sprintf("did you mean %q?", near[0])
	}
	if err != nil {
		return err.Error()
	}
	return "expected " + Forms
}
