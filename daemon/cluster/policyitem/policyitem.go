// Package policyitem reads and writes a cluster's backup policies in the replicated state.
//
// The policies are one item in a reserved collection, so that a change is one log entry and backups include them.
package policyitem

import (
	"encoding/json"
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	collection = api.ReservedPrefix + "backups"
	itemID     = "policies"
)

// Read returns the policies in view, which are zero if none has ever been set.
func Read(view *state.View) (all api.BackupPolicies, _ error) {
	record, ok, err := view.Get(entity.CollectionKey(collection))
	if err != nil || !ok {
		return all, err
	}
	c, err := entity.DecodeCollection(collection, record)
	if err != nil {
		return all, err
	}

	record, ok, err = view.Get(entity.AppendItemKey(nil, c.ID, itemID))
	if err != nil || !ok {
		return all, err
	}
	item, err := entity.DecodeItem(record)
	if err != nil {
		return all, err
	}

	err = json.Unmarshal(item.Attrs, &all)
	return all, err
}

// Encode returns the write that replaces the policies with all.
func Encode(all api.BackupPolicies) ([]byte, error) {
	attrs, err := json.Marshal(all)
	if err != nil {
		return nil, fmt.Errorf("encode the backup policies: %w", err)
	}

	var b command.Builder
	b.Add(command.Collection{Name: collection, Schema: entity.DefaultCollection().Schema})
	b.Item(command.Item{Collection: collection, ID: itemID, Attrs: attrs})
	return b.Bytes(), nil
}
