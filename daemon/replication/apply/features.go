package apply

import (
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// Features returns the features beyond the first release that the log of a group has used.
func Features(view *state.View) (ident.Capabilities, error) {
	return loadRecord(view, entity.FeaturesKey(), "features", entity.DecodeFeatures)
}

// understood returns an error if this binary lacks one of the features c: it must neither apply later entries
// nor serve the state.
func understood(c ident.Capabilities) error {
	if missing := c &^ ident.Supported; missing != 0 {
		return &command.UnknownKindError{What: "capability", Number: uint64(missing)}
	}
	return nil
}

// feature records that the log uses the features c from this entry on.
func (t *txn) feature(c ident.Capabilities) error {
	if err := understood(c); err != nil {
		return err
	}
	if t.m.features.Has(c) {
		return nil
	}
	before := t.m.features
	t.m.features |= c
	t.featured = true
	if c.Has(ident.CapSearch) && !before.Has(ident.CapSearch) {
		if err := t.beginIndexes(); err != nil {
			return err
		}
	}
	if c.Has(ident.CapApplied) && !before.Has(ident.CapApplied) { // Any earlier entry may have had a change.
		t.m.lastChange = entity.Place{Index: t.pos.Applied.Index + 1}
	}
	if first := t.m.collections[command.DefaultCollection]; first != nil && first.Version == 1 && !first.InUse && first.Retention == 0 {
		// The bootstrap has created it before the log could say which retention it knows.
		if first.Retention = t.m.retention(first.HalfLife); first.Retention != 0 {
			t.changed(first)
		}
	}
	t.upgradeAnalysis(before)
	return nil
}

// putFeatures writes the features, if the batch added any.
func (t *txn) putFeatures() error {
	if !t.featured {
		return nil
	}
	return t.putOver(entity.FeaturesKey(), entity.EncodeFeatures(t.m.features))
}
