package backuplog

import (
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// drawSchema draws from few values, so that two schemas are often equal in some settings.
func drawSchema(t *rapid.T) entity.Schema {
	yes := func(what string) bool { return rapid.IntRange(0, 3).Draw(t, what) == 3 }
	s := entity.DefaultCollection().Schema
	if yes("half-life") {
		s.HalfLife = time.Hour
	}
	if yes("types") {
		s.Types = rapid.Permutation(append(s.Types, entity.SignalType{Name: "buy", Milli: 5000})).Draw(t, "order")
	}
	if yes("attributes") {
		s.Attributes = rapid.Permutation([]entity.Attribute{{Name: "a", Type: 1}, {Name: "b", Type: 2}}).Draw(t, "order")
	}
	if yes("search") {
		s.Search = new(entity.DefaultSearch())
		if yes("fields") {
			s.Search.Fields = rapid.Permutation([]entity.SearchField{{Name: "a", Weight: 1}, {Name: "b", Weight: 2}}).Draw(t, "order")
		}
	}
	if yes("meanings") {
		s.Meanings = map[string]entity.Meaning{"view": entity.Dislike}
	}
	if yes("extras") {
		s.NewItemMilli, s.PanelEntries, s.LikeMinUsers = 7, entity.MinPanelEntries, 3
	}
	if yes("analysis") {
		s.NameAnalysis(rapid.SampledFrom([]text.Version{text.Version2, text.Latest}).Draw(t, "version"))
	}
	if yes("rules") {
		s.Rules = `{"sale":{"query":"boots","hide":["a"]}}`
	}
	s.Links = yes("links")
	s.Plain = yes("plain")
	s.Retention = rapid.SampledFrom([]time.Duration{0, time.Hour, 24 * time.Hour}).Draw(t, "retention")
	s.Dimension, s.NoInteractions = rapid.SampledFrom([]int{0, 0, 4, 4096}).Draw(t, "dimension"), yes("no interactions")
	return s
}

func TestDifferences_NamesEverySetting(t *testing.T) {
	// PlacedAs has no name, because it never changes.
	if n := reflect.TypeFor[entity.Schema]().NumField(); n != 18 {
		t.Errorf("a schema has %d fields: name the new setting in settings.go, and add it to drawSchema", n)
	}
}

func settingsOf(t *rapid.T, s entity.Schema) *entity.Schema {
	settings, err := normalized(s)
	if err != nil {
		t.Fatal(err)
	}
	return settings
}

func TestSettings_ChangeAndAreRefusedAsInACollection(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		first := drawSchema(t)
		second := first
		if rapid.Bool().Draw(t, "another") {
			second = drawSchema(t)
		} else if second.Search == nil {
			second.Search = new(entity.DefaultSearch())
		}
		var c entity.Collection
		if _, err := c.Declare(first); err != nil {
			t.Fatal(err)
		}
		c.ID, c.InUse = 2, rapid.Bool().Draw(t, "in use")
		have, want := settingsOf(t, first), settingsOf(t, second)
		refused, differences := refuses(have, want, c.InUse), differences(have, want)
		changed, err := c.Declare(second)
		if refused != (err != nil) || err == nil && changed != (len(differences) > 0) {
			t.Fatalf("refused %t, differences %q; the collection says changed %t, %v", refused, differences, changed, err)
		}
	})
}
