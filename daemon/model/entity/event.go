package entity

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/fields"
)

// MaxHubClusters is how many clusters an event hub has at most.
const MaxHubClusters = 250_000

// Health is the health of a cluster, from the best to the worst.
type Health uint8

// The healths. A cluster of unknown health may be dead, so it stands before a degraded one.
const (
	HealthOK Health = 1 + iota
	HealthDegraded
	HealthUnknown
	HealthCritical
)

// Event describes the state of a cluster from a moment on. Its strings may alias a log entry.
type Event struct {
	Cluster string
	At      int64  // Unix ms; 0 in a HubEvent: the stamp of the entry
	Expect  uint64 // ms until the next event or heartbeat, at most; 0: no limit
	Health  Health
	Kind    string // what happened
	Text    string
	Labels  string // a JSON object of strings, its names sorted; empty: none
	State   string // a JSON object; empty: none
}

// Condition makes a change of the hub depend on the revision of the cluster's row: the decision was made from that row.
type Condition struct {
	Given    bool
	Revision uint64 // 0: the cluster has no row
}

// HubEvent is an event on its way into the hub.
type HubEvent struct {
	Event
	If Condition
	// ID is that of the source that the hub copies. 0: the hub assigns one.
	ID uint64
	// Seq is increased by the publisher with each event, so that a repetition has no effect. 0: every event is new. An
	// event with another Numbering is new, too.
	Seq       uint64
	Numbering string
}

// HubForget removes a cluster, or forgets that it was removed.
type HubForget struct {
	Cluster   string
	If        Condition
	Tombstone bool // forget the removal
}

// HubTrim deletes the history before a revision, and raises Hub.Settled.
type HubTrim struct{ History, Settled uint64 }

// EventRow is the latest event of a cluster. What is left of a removed cluster has only Cluster and At of the event.
type EventRow struct {
	Revision  uint64 // of the hub, when the row changed last; 0: there is no row
	ID        uint64
	Seq       uint64
	Numbering string
	Since     int64  // Unix ms from which on the cluster has its health, or is removed
	Former    Health // before that; 0: none
	Removed   bool
	Event
}

// Exists reports whether the hub has the cluster.
func (r EventRow) Exists() bool { return r.Revision != 0 && !r.Removed }

// Hub is the state of the event hub beside its rows.
type Hub struct {
	Revision uint64 // of the last change of a row
	High     uint64 // the largest event id so far
	// Settled is a bound of the ids of a source: no row gets a lower one, or else Breaks counts it, and the bound begins again
	// there. 0: there is no source, or not all of it has been read yet.
	Settled  uint64
	Breaks   uint64
	Floor    uint64 // removals up to this revision may be forgotten
	First    uint64 // the first revision in the history
	Written  uint64 // bytes of history since the beginning
	Clusters uint64
}

// Taken says what became of an event.
type Taken uint8

// What becomes of an event.
const (
	EventTaken    Taken = iota
	EventRepeated       // the hub has it or a later one, or the row has changed since the decision
	EventRefused        // the hub has too many clusters
)

// Put applies an event to the row of its cluster at the log time now, and returns the new row.
func (h *Hub) Put(was EventRow, e HubEvent, now int64, maxClusters uint64) (EventRow, Taken) {
	switch {
	case e.If.Given && e.If.Revision != was.Revision,
		e.If.Given && e.ID != 0 && was.Exists() && e.ID == was.ID && e.Event == was.Event, // a restored source uses ids again
		!e.If.Given && e.ID != 0 && e.ID <= was.ID,
		e.Seq != 0 && e.Numbering == was.Numbering && e.Seq <= was.Seq:
		return was, EventRepeated
	case !was.Exists() && h.Clusters >= maxClusters:
		return was, EventRefused
	}
	if e.ID == 0 {
		e.ID = h.High + 1
	}
	if e.ID < h.Settled {
		h.Breaks++
		h.Settled = e.ID
	}
	if e.Seq == 0 {
		e.Seq, e.Numbering = was.Seq, was.Numbering
	}
	if e.At == 0 {
		e.At = now
	}
	h.High = max(h.High, e.ID)
	h.Revision++
	next := EventRow{Revision: h.Revision, ID: e.ID, Seq: e.Seq, Numbering: e.Numbering, Since: e.At, Event: e.Event}
	switch {
	case !was.Exists():
		h.Clusters++
	case was.Health == e.Health:
		next.Since, next.Former = was.Since, was.Former
	default:
		next.Former = was.Health
	}
	return next, EventTaken
}

// Forget removes the cluster of a row, or the row of a removed cluster, whose Revision is then 0. It reports whether
// anything has changed.
func (h *Hub) Forget(was EventRow, f HubForget, now int64) (EventRow, bool) {
	switch {
	case f.If.Given && f.If.Revision != was.Revision, f.Tombstone != was.Removed, was.Revision == 0:
		return was, false
	case f.Tombstone:
		h.Floor = max(h.Floor, was.Revision)
		return EventRow{}, true
	}
	h.Revision++
	h.Clusters--
	return EventRow{
		Revision: h.Revision, ID: was.ID, Seq: was.Seq, Numbering: was.Numbering, Since: now, Removed: true,
		Event: Event{Cluster: was.Cluster, At: now},
	}, true
}

// Trim applies t, and returns the revisions whose history is to be deleted: those in [from, to).
func (h *Hub) Trim(t HubTrim) (from, to uint64) {
	h.Settled = max(h.Settled, t.Settled)
	from = h.First
	h.First = max(h.First, min(t.History, h.Revision+1))
	return from, h.First
}

// An event, as it stands in log entries and in rows:
//
//	| cluster | at svarint | expect uvarint | health u8 | kind | text | labels | state |
//
// A text is its length as uvarint and its bytes.

// Append appends the encoding of e to b.
func (e Event) Append(b []byte) []byte {
	b = binary.AppendVarint(appendText(b, e.Cluster), e.At)
	b = append(binary.AppendUvarint(b, e.Expect), byte(e.Health))
	for _, s := range []string{e.Kind, e.Text, e.Labels, e.State} {
		b = appendText(b, s)
	}
	return b
}

// DecodeEvent reads what Append wrote. The strings alias b. Other bytes give a *FormatError.
func DecodeEvent(b []byte) (Event, error) {
	d := fields.MakeReader(b)
	e := readEvent(&d)
	return e, finish(&d, "event")
}

func readEvent(d *fields.Reader) Event {
	return Event{
		Cluster: d.Alias(), At: d.Varint(), Expect: d.Uvarint(), Health: Health(d.U8()),
		Kind: d.Alias(), Text: d.Alias(), Labels: d.Alias(), State: d.Alias(),
	}
}

// The record of a row, and of a change in the history:
//
//	row    | 1 u8 | removed u8 | revision uvarint | id uvarint | seq uvarint | numbering | since svarint | former u8 | event |
//	change | 1 u8 | before uvarint | written uvarint | at svarint | row |
const (
	eventRowVersion    = 1
	eventChangeVersion = 1
)

// Append appends the record of r to b.
func (r EventRow) Append(b []byte) []byte {
	b = append(b, eventRowVersion, 0)
	if r.Removed {
		b[len(b)-1] = 1
	}
	for _, n := range []uint64{r.Revision, r.ID, r.Seq} {
		b = binary.AppendUvarint(b, n)
	}
	b = binary.AppendVarint(appendText(b, r.Numbering), r.Since)
	return r.Event.Append(append(b, byte(r.Former)))
}

// DecodeEventRow reads what Append wrote. The strings alias b. Other bytes give a *FormatError.
func DecodeEventRow(b []byte) (EventRow, error) {
	d := fields.MakeReader(b)
	r := readEventRow(&d)
	return r, finish(&d, "event row")
}

func readEventRow(d *fields.Reader) (r EventRow) {
	d.Version(eventRowVersion, eventRowVersion)
	removed := d.U8()
	if removed > 1 {
		d.Failf("removed is %d", removed)
	}
	r = EventRow{Removed: removed == 1, Revision: d.Uvarint(), ID: d.Uvarint(), Seq: d.Uvarint(), Numbering: d.Alias(), Since: d.Varint(), Former: Health(d.U8())}
	r.Event = readEvent(d)
	return r
}

// EventChange is one change in the history of the hub: the row after it.
type EventChange struct {
	Before  uint64 // revision of the cluster's row before; 0: there was none
	Written uint64 // Hub.Written before this change
	At      int64  // log time, Unix ms
	Row     EventRow
}

// Append appends the record of c to b.
func (c EventChange) Append(b []byte) []byte {
	b = binary.AppendUvarint(append(b, eventChangeVersion), c.Before)
	return c.Row.Append(binary.AppendVarint(binary.AppendUvarint(b, c.Written), c.At))
}

// DecodeEventChange reads what Append wrote. The strings alias b. Other bytes give a *FormatError.
func DecodeEventChange(b []byte) (EventChange, error) {
	d := fields.MakeReader(b)
	d.Version(eventChangeVersion, eventChangeVersion)
	c := EventChange{Before: d.Uvarint(), Written: d.Uvarint(), At: d.Varint()}
	c.Row = readEventRow(&d)
	return c, finish(&d, "event change")
}

// Encode returns the record of h: 1 u8, then its fields in order, uvarint.
func (h Hub) Encode() []byte {
	b := []byte{1}
	for _, n := range []uint64{h.Revision, h.High, h.Settled, h.Breaks, h.Floor, h.First, h.Written, h.Clusters} {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// DecodeHub reads what Encode wrote. Other bytes give a *FormatError.
func DecodeHub(b []byte) (Hub, error) {
	d := fields.MakeReader(b)
	d.Version(1, 1)
	h := Hub{d.Uvarint(), d.Uvarint(), d.Uvarint(), d.Uvarint(), d.Uvarint(), d.Uvarint(), d.Uvarint(), d.Uvarint()}
	return h, finish(&d, "event hub")
}

// HubKey returns the one key of the Hub.
func HubKey() []byte { return []byte{tableHub} }

// AppendEventKey appends the key of the row of a cluster.
func AppendEventKey(b []byte, cluster string) []byte {
	return append(append(b, tableEvent), cluster...)
}

// EventBounds returns the half-open range of the keys of all rows of clusters.
func EventBounds() (lower, upper []byte) { return bounds(tableEvent) }

// AppendEventChangeKey appends the key of the change with a revision.
func AppendEventChangeKey(b []byte, revision uint64) []byte {
	return binary.BigEndian.AppendUint64(append(b, tableEventChange), revision)
}

// EventChangeBounds returns the half-open range of the keys of the changes in [from, to).
func EventChangeBounds(from, to uint64) (lower, upper []byte) {
	return AppendEventChangeKey(nil, from), AppendEventChangeKey(nil, to)
}
