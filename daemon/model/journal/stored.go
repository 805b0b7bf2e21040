package journal

import (
	"encoding/json"
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
)

// KindHistoryMissing is the kind of HistoryMissing.
const KindHistoryMissing Kind = api.EventHistoryMissing

// HistoryMissing marks a gap just before the next event in a member's stored history.
type HistoryMissing struct {
	Reason string `json:"reason"` // api.HistoryEarlier or api.HistoryUnreadable
}

// Kind implements Fact.
func (HistoryMissing) Kind() Kind { return KindHistoryMissing }

// Text implements Fact.
func (f HistoryMissing) Text() string {
	if f.Reason == api.HistoryUnreadable {
		return "some earlier events may be missing, because its history file is corrupt or inaccessible"
	}
	return "has no record of earlier events"
}

// Encode returns e as the API shows it. member is the name of the member that recorded it.
func (e Event) Encode(member string) api.Event {
	fields, err := json.Marshal(e.Fact)
	if err != nil { // Strings, numbers and lists of them cannot fail.
		panic(fmt.Errorf("encode event %s: %w", e.ID, err))
	}

	kind := e.Fact.Kind()
	text := e.Fact.Text()
	switch e.Fact.(type) {
	case RequestRefused, DataDownloaded: // Their own text names the key.
	default:
		if e.KeyName != "" {
			text += ", with the API key " + e.KeyName
		}
	}
	return api.Event{
		ID: e.ID.String(), At: e.At.UTC(), Member: member, Kind: string(kind), Level: string(LevelOf(kind)),
		Text: text, KeyName: e.KeyName, Fact: Same(e.Fact), Fields: fields,
	}
}

// Changed returns a channel that is closed at the next event. Once the journal is closed, it returns nil.
func (j *Journal) Changed() <-chan struct{} {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.mu.closed {
		return nil
	}
	return j.mu.more
}

// Since returns all events after id, which is zero or from this boot. If some are no longer kept, a HistoryMissing
// event takes their place.
func (j *Journal) Since(id ID) []Event {
	j.mu.Lock()
	defer j.mu.Unlock()

	floor := j.floor()
	events, _ := j.after(ID{Boot: j.boot, Seq: max(id.Seq, floor.Seq)}, Capacity) // That id is in range.
	if id.Seq >= floor.Seq {
		return events
	}

	gap := Event{ID: floor, At: events[0].At, Fact: HistoryMissing{Reason: api.HistoryUnreadable}}
	return append([]Event{gap}, events...)
}
