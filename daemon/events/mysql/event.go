package mysql

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/events"
)

// maxKindBytes is what a column of 64 characters can hold. A wider one must not make a record too large for the log.
const maxKindBytes = 64 * utf8.UTFMax

// event is a row of cluster_events, with the labels of its cluster.
type event struct {
	id              uint64
	cluster, kind   string
	at              int64  // Unix ms; 0: unknown
	payload, labels []byte // JSON objects; may be anything else
}

// labelsOf returns the labels of a cluster as the hub has them: none if they are too large for a record of the log.
func labelsOf(object []byte) map[string]string {
	var values map[string]any
	all := map[string]string{}
	if len(object) > api.MaxClusterEventBytes || json.Unmarshal(object, &values) != nil {
		return all
	}
	for name, value := range values {
		if text, ok := value.(string); ok {
			all[name] = text
		} else if text, err := json.Marshal(value); err == nil {
			all[name] = string(text)
		}
	}
	return all
}

// hubEvent returns e as the hub has it. The payload is the state of the cluster, and may contain its health and a text.
func (e event) hubEvent() entity.HubEvent {
	var payload map[string]any
	_ = json.Unmarshal(e.payload, &payload) // anything else has no health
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
		p.State, _ = json.Marshal(map[string]string{"payload": string(e.payload)}) // a text cannot fail
	}
	if e.at != 0 {
		at := time.UnixMilli(e.at)
		p.At = &at
	}
	out := events.Published(p)
	out.ID = e.id
	return out
}

// hubName returns the name of a cluster in the hub. MySQL limits names by characters and the hub by bytes, so a name may
// be too long; it then ends with a digest of the whole, which keeps it apart from others with the same beginning.
func hubName(name string) string {
	if len(name) <= api.MaxIDBytes && utf8.ValidString(name) {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	suffix := fmt.Sprintf("~%x", sum[:8])
	return strings.ToValidUTF8(name[:min(len(name), api.MaxIDBytes-len(suffix))], "") + suffix
}

// flaw says what of e the hub cannot hold as it is; empty: nothing.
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

// isObject is as strict as the programs that read the hub: one state that they refuse would cost them a whole page.
func isObject(v jsontext.Value) bool { return v.Kind() == '{' && v.IsValid() }

// inZone returns the Unix ms at which a clock in zone shows what a clock in UTC shows at wall. It returns 0, which means
// unknown, for 0 and for a time that RFC 3339 cannot express.
func inZone(wall int64, zone *time.Location) int64 {
	w := time.UnixMilli(wall).UTC()
	t := time.Date(w.Year(), w.Month(), w.Day(), w.Hour(), w.Minute(), w.Second(), w.Nanosecond(), zone).UTC()
	if wall == 0 || t.Year() < 1 || t.Year() > 9999 {
		return 0
	}
	return t.UnixMilli()
}

// holds reports whether a row of the hub has the event e. An event without a time has the one at which it was copied.
func holds(row entity.EventRow, e entity.HubEvent) bool {
	if e.At == 0 {
		e.At = row.At
	}
	return row.Exists() && row.ID == e.ID && row.Event == e.Event
}
