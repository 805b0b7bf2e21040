package command

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Event puts an event of a cluster into the event hub.
type Event struct{ entity.HubEvent }

// EventTrim deletes history of the event hub, and settles ids of the source that it copies.
type EventTrim struct{ entity.HubTrim }

// EventForget removes a cluster from the event hub, or forgets that it was removed.
type EventForget struct{ entity.HubForget }

func (e Event) append(b []byte) []byte {
	b = appendCondition(append(b, byte(RecordEvent)), e.If)
	b = binary.AppendUvarint(b, e.ID)
	b = binary.AppendUvarint(b, e.Seq)
	b = appendText(b, e.Numbering)
	return appendText(b, e.Event.Append(nil))
}

func (t EventTrim) append(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(append(b, byte(RecordEventTrim)), t.History), t.Settled)
}

func (f EventForget) append(b []byte) []byte {
	b = appendCondition(append(b, byte(RecordEventForget)), f.If)
	return appendText(appendFlag(b, f.Tombstone), f.Cluster)
}

func appendCondition(b []byte, c entity.Condition) []byte {
	if b = appendFlag(b, c.Given); c.Given {
		b = binary.AppendUvarint(b, c.Revision)
	}
	return b
}

func appendFlag(b []byte, set bool) []byte {
	if set {
		return append(b, 1)
	}
	return append(b, 0)
}

func (d *decoder) event() Event {
	e := entity.HubEvent{If: d.condition(), ID: d.Uvarint(), Seq: d.Uvarint(), Numbering: d.Alias()}
	body := d.Bytes()
	if d.Err() != nil {
		return Event{}
	}
	var err error
	if e.Event, err = entity.DecodeEvent(body); err != nil {
		d.Failf("%v", err)
	}
	return Event{e}
}

func (d *decoder) eventTrim() EventTrim {
	return EventTrim{entity.HubTrim{History: d.Uvarint(), Settled: d.Uvarint()}}
}

func (d *decoder) eventForget() EventForget {
	return EventForget{entity.HubForget{If: d.condition(), Tombstone: d.Bool(), Cluster: d.Alias()}}
}

func (d *decoder) condition() (c entity.Condition) {
	if c.Given = d.Bool(); c.Given {
		c.Revision = d.Uvarint()
	}
	return c
}

// Event returns the current record.
func (r *Records) Event() Event {
	r.unread = false
	return r.d.event()
}

// EventTrim returns the current record.
func (r *Records) EventTrim() EventTrim {
	r.unread = false
	return r.d.eventTrim()
}

// EventForget returns the current record.
func (r *Records) EventForget() EventForget {
	r.unread = false
	return r.d.eventForget()
}
