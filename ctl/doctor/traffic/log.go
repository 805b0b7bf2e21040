package traffic

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// Line is one line of a member's log.
type Line struct {
	Member  string    `json:"member"`
	Time    time.Time `json:"time"`
	Level   string    `json:"level"` // DEBUG, INFO, WARN or ERROR
	Message string    `json:"message"`
	Fields  []Field   `json:"fields"` // in the order of the line
	// Notice marks a synthetic line, which reports a restart or a gap in the log.
	Notice bool `json:"notice,omitempty"`
}

// Field is a key-value pair in a log line. Non-string values are kept as JSON.
type Field struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// ParseLine parses an element of api.Logs.Lines. If raw is not a JSON object, all of it becomes the message.
func ParseLine(member string, raw []byte) Line {
	l := Line{Member: member, Fields: []Field{}}
	d := json.NewDecoder(bytes.NewReader(raw))
	if open, _ := d.Token(); open != json.Delim('{') || !json.Valid(raw) {
		l.Message = string(raw)
		return l
	}
	for d.More() {
		key, _ := d.Token() // The line is valid.
		var value json.RawMessage
		_ = d.Decode(&value)
		text := string(value)
		_ = json.Unmarshal(value, &text) // Other values stay JSON.
		// An ordinary field may also be named time, level or msg, so only the first of each is special.
		switch name, _ := key.(string); {
		case name == "time" && l.Time.IsZero():
			l.Time, _ = time.Parse(time.RFC3339Nano, text)
		case name == "level" && l.Level == "":
			l.Level = text
		case name == "msg" && l.Message == "":
			l.Message = text
		default:
			l.Fields = append(l.Fields, Field{name, text})
		}
	}
	return l
}

// Field returns the value of the named field, or "" if it is absent.
func (l Line) Field(name string) string {
	for _, f := range l.Fields {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}

// RequestID returns the line's request id, or "" if it has none.
func (l Line) RequestID() string { return l.Field("request_id") }

// Source returns the route, collection and key of the logged request.
func (l Line) Source() Source { return Source{l.Field("route"), l.Field("collection"), l.Field("key")} }

// Text returns the message and the fields that have a value, in one line without control characters.
func (l Line) Text() string {
	text := l.Message
	for _, f := range l.Fields {
		switch {
		case f.Value == "":
		case strings.ContainsAny(f.Value, ` "=`):
			text += " " + f.Name + "=" + strconv.Quote(f.Value)
		default:
			text += " " + f.Name + "=" + f.Value
		}
	}
	return words.Clean(text, false)
}

// OldestFirst sorts lines by timestamp, without correcting for clock skew between members.
func OldestFirst(lines []Line) {
	slices.SortStableFunc(lines, func(a, b Line) int { return a.Time.Compare(b.Time) })
}

// Reader tracks a read position in each member's log. The zero value starts at the beginning.
type Reader struct {
	After   map[string]uint64 // number of the last line read, keyed by member
	started map[string]time.Time
}

// Advance parses logs, member's response to a read from r.After, and moves the read position past it. It
// inserts a notice if the member has dropped lines since the last read. After a restart, it returns only a
// notice, and the next read starts at the first line of the new log.
func (r *Reader) Advance(member string, logs api.Logs) []Line {
	notice := func(at time.Time, text string) Line {
		return Line{Member: member, Time: at, Level: "WARN", Message: text, Fields: []Field{}, Notice: true}
	}
	if r.After == nil {
		r.After, r.started = map[string]uint64{}, map[string]time.Time{}
	}
	after := r.After[member]
	started, again := r.started[member]
	r.After[member], r.started[member] = logs.Last, logs.Started
	if again && !started.Equal(logs.Started) {
		r.After[member] = 0
		return []Line{notice(logs.Started, "-- the member has restarted; its last lines before that may be missing --")}
	}
	var lines []Line
	for _, raw := range logs.Lines {
		lines = append(lines, ParseLine(member, raw))
	}
	if have := after + uint64(len(lines)); again && len(lines) > 0 && logs.Last > have {
		text := fmt.Sprintf("-- %s missing: the member logged faster than it was read --", words.Plural(logs.Last-have, "line"))
		return append([]Line{notice(lines[0].Time, text)}, lines...)
	}
	return lines
}
