package mysql

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"encoding/json/jsontext"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

// maxKindBytes is the capacity of a 64-character column. The limit stops a wider column from making a record
// too large for the log.
const maxKindBytes = 64 * utf8.UTFMax

// event is a cluster_events row, joined with its cluster's labels.
type event struct {
	id              uint64
	cluster, kind   string
	at              int64  // Unix milliseconds, or 0 if unknown
	payload, labels []byte // expected to be JSON objects, but not validated
}

// labelsOf converts a cluster's labels for the hub. It returns none if they are too large for a log record.
func labelsOf(object []byte) map[string]string {
	var values map[string]json.RawMessage
	all := map[string]string{}
	if len(object) > api.MaxClusterEventBytes || json.Unmarshal(object, &values) != nil {
		return all
	}

	for name, value := range values {
		var text string
		var compact bytes.Buffer
		if value[0] == '"' && json.Unmarshal(value, &text) == nil {
			all[name] = text
		} else if json.Compact(&compact, value) == nil { // Decoding would round large numbers.
			all[name] = strings.ToValidUTF8(compact.String(), "\uFFFD")
		}
	}
	return all
}

// hubEvent converts e to a hub event. The payload becomes the cluster's state, and may also supply its health
// and text.
func (e event) hubEvent() entity.HubEvent {
	var payload map[string]any
	_ = json.Unmarshal(e.payload, &payload) // If it is not a JSON object, the health stays unknown.
	p := api.PublishedEvent{Cluster: hubName(e.cluster), Kind: e.kind, Health: api.HealthUnknown, Labels: labelsOf(e.labels)}
	if health, ok := payload["health"].(string); ok && slices.Contains([]string{api.HealthOK, api.HealthDegraded, api.HealthCritical}, health) {
		p.Health = health
	}
	if len(p.Kind) > maxKindBytes {
		p.Kind = api.Shortened(p.Kind)
	}
	p.Text, _ = payload["text"].(string)
	switch {
	case len(e.payload) > api.MaxClusterEventBytes:
		p.Text, p.State = api.Shortened(p.Text), fmt.Appendf(nil, `{"omitted_bytes":%d}`, len(e.payload))
	case isObject(e.payload):
		p.State = slices.Clone(e.payload) // it is compacted in place, and e may be a witness
	case len(e.payload) > 0:
		p.State, _ = json.Marshal(map[string]string{"payload": string(e.payload)}) // Encoding a string cannot fail.
	}
	if e.at != 0 {
		at := time.UnixMilli(e.at)
		p.At = &at
	}
	out := eventhub.Published(p)
	out.ID = e.id
	return out
}

// hubName returns the hub's name for a cluster. MySQL limits names in characters and the hub in bytes, so a
// name may be too long. It is then truncated and suffixed with a hash of the full name, to keep it unique.
func hubName(name string) string {
	if len(name) <= api.MaxIDBytes && utf8.ValidString(name) {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	suffix := fmt.Sprintf("~%x", sum[:8])
	return strings.ToValidUTF8(name[:min(len(name), api.MaxIDBytes-len(suffix))], "") + suffix
}

// flaw describes the part of e that the hub cannot store unchanged, or returns "".
func (e event) flaw() string {
	switch {
	case len(e.cluster) > api.MaxIDBytes:
		return fmt.Sprintf("name has %d bytes, limit %d", len(e.cluster), api.MaxIDBytes)
	case !utf8.ValidString(e.cluster):
		return "name is not valid UTF-8"
	case len(e.kind) > maxKindBytes:
		return fmt.Sprintf("kind has %d bytes, limit %d", len(e.kind), maxKindBytes)
	case len(e.labels) > api.MaxClusterEventBytes:
		return fmt.Sprintf("labels has %d bytes, limit %d", len(e.labels), api.MaxClusterEventBytes)
	case len(e.payload) > api.MaxClusterEventBytes:
		return fmt.Sprintf("payload has %d bytes, limit %d", len(e.payload), api.MaxClusterEventBytes)
	case !isObject(e.payload):
		return "payload is not a JSON object with unique names"
	}
	return ""
}

// isObject reports whether v is a valid JSON object. It is as strict as the hub's clients, for which one
// invalid state would spoil a whole page.
func isObject(v jsontext.Value) bool { return v.Kind() == '{' && v.IsValid() }

// inZone reinterprets wall, a wall-clock time encoded as UTC milliseconds, as a time in zone, and returns it
// in Unix milliseconds. It returns 0, meaning unknown, for 0 and for times that RFC 3339 cannot express.
func inZone(wall int64, zone *time.Location) int64 {
	w := time.UnixMilli(wall).UTC()
	t := time.Date(w.Year(), w.Month(), w.Day(), w.Hour(), w.Minute(), w.Second(), w.Nanosecond(), zone).UTC()
	if wall == 0 || t.Year() < 1 || t.Year() > 9999 {
		return 0
	}
	return t.UnixMilli()
}

// holds reports whether the hub's row contains event e. An event without a timestamp is stored with the time
// at which it was copied.
func holds(row entity.EventRow, e entity.HubEvent) bool {
	if e.At == 0 {
		e.At = row.At
	}
	return row.Exists() && row.ID == e.ID && row.Event == e.Event
}
