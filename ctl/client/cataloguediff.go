package client

import (
	"encoding/json"
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
)

// catalogueDiff compares a catalogue with a collection, one item at a time. It keeps the attributes of changed items only.
type catalogueDiff struct {
	collection string
	missing    map[string]digest // the stored items that the catalogue has not had so far
	positions  map[string]int    // of the ids that the catalogue has had so far
	changed    []changedItem
}

// changedItem is an item that has to be written.
type changedItem struct {
	position int // in the catalogue
	isNew    bool
	record   json.RawMessage // for POST /items?attrs=nested
}

// add validates the catalogue's next item, and compares it with the stored item.
func (d *catalogueDiff) add(id string, attrs any) error {
	position := len(d.positions)
	if err := checkID(position, "id", id); err != nil {
		return err
	}
	if first, isDuplicate := d.positions[id]; isDuplicate {
		return api.BadField(fmt.Sprintf("[%d].id", position), "%q is also the id of item %d", id, first)
	}
	d.positions[id] = position

	encoded, sum, err := encodeAttrs(attrs)
	if err != nil {
		return api.BadField(fmt.Sprintf("[%d].attrs", position), "%v", err)
	}

	stored, exists := d.missing[id]
	delete(d.missing, id)
	if exists && stored == sum {
		return nil
	}

	record, err := encode(map[string]any{"id": id, "collection": d.collection, "attrs": encoded})
	if err != nil {
		return err
	}
	d.changed = append(d.changed, changedItem{position: position, isNew: !exists, record: record})
	return nil
}

// encodeAttrs returns an item's attributes as a JSON object that is within a member's limits, and their digest.
func encodeAttrs(attrs any) (json.RawMessage, digest, error) {
	encoded, err := encode(attrs)
	if err != nil {
		return nil, digest{}, err
	}
	if string(encoded) == "null" { // A member stores a nil map as an empty object.
		encoded = []byte("{}")
	}

	if encoded[0] != '{' {
		return nil, digest{}, fmt.Errorf("%T does not encode as a JSON object", attrs)
	}
	if len(encoded) > api.MaxItemBytes {
		return nil, digest{}, fmt.Errorf("has %d bytes as JSON, limit %d", len(encoded), api.MaxItemBytes)
	}

	sum, err := digestOf(encoded)
	return encoded, sum, err
}
