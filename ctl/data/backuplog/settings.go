package backuplog

import (
	"maps"
	"reflect"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// restricted lists the settings that a collection may refuse to change, depending on its data.
var restricted = []string{"half_life", "signals", "signals.means", "dimension", "new_item_score"}

// normalized returns the settings that a new collection gets from a declaration. They do not depend on the order in which the
// request named them. An error means that every collection refuses the declaration.
func normalized(declared entity.Schema) (*entity.Schema, error) {
	var c entity.Collection
	_, err := c.Declare(declared)
	c.NamesEarlyAnalysis = declared.NamesEarlyAnalysis
	return &c.Schema, err
}

// differences returns the sorted names of the settings that a declaration of want changes. Both schemas are normalized.
func differences(have, want *entity.Schema) []string {
	_, namesAnalysis := want.NamedAnalysis()
	same := map[string]bool{
		"analysis":          !namesAnalysis || want.Analysis == have.Analysis,
		"attributes":        slices.Equal(have.Attributes, want.Attributes),
		"dimension":         want.Dimension == 0 || have.Dimension == want.Dimension,
		"half_life":         have.HalfLife == want.HalfLife,
		"history_retention": want.Retention == 0 || have.Retention == want.Retention,
		"like_min_users":    have.LikeMinUsers == want.LikeMinUsers,
		"new_item_score":    have.NewItemMilli == want.NewItemMilli,
		"panel_entries":     have.PanelEntries == want.PanelEntries,
		"personal_feeds":    have.NoInteractions == want.NoInteractions,
		"search":            reflect.DeepEqual(have.Search, want.Search),
		"search.links":      have.Links == want.Links,
		"search.plain":      have.Plain == want.Plain,
		"search.rules":      have.Rules == want.Rules,
		"search.synonyms":   have.Synonyms == want.Synonyms,
		"signals":           slices.Equal(have.Types, want.Types),
		"signals.means":     maps.Equal(have.Meanings, want.Meanings),
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(same)), func(name string) bool { return same[name] })
}

// refuses reports whether a collection with the settings have would reject want. fixed means that the
// collection contains signals and the request does not reweigh them.
func refuses(have, want *entity.Schema, fixed bool) bool {
	c := entity.Collection{Schema: *have, InUse: fixed}
	_, err := c.Declare(*want)
	return err != nil
}
