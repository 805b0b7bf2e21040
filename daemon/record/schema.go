package record

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// Schema reads the schema of a collection, and whether it is to be sharded. Signal types and attributes keep the order of
// the text. A collection without half-life and signals gets those of the default collection.
func Schema(body []byte) (s entity.Schema, sharded bool, err error) {
	fields, err := schemaFields(body)
	if err != nil {
		return s, false, err
	}
	return schemaOf(fields)
}

// reportedFields are those of an api.CollectionAnswer that are no settings.
var reportedFields = []string{"name", "version", "half_life_ms", "in_use", "id", "reset_index", "applied_index", "lag_events", "age_ms"}

// Declared is the decoded body of a PUT of a collection.
type Declared struct {
	Schema  entity.Schema
	Sharded bool

	// The defaults of these two settings store and reveal more than any other value, so omitting them does not reset them.
	keepsPersonalFeeds bool
	keepsSearchFields  bool
	// Rules are usually maintained by other people than the program that declares the collection, which may drop
	// them even from a response that it sends back.
	keepsRules bool
}

// Declaration is Schema for the body of a PUT, which may be a whole api.CollectionAnswer.
func Declaration(body []byte) (Declared, error) {
	fields, err := schemaFields(body)
	if err != nil {
		return Declared{}, err
	}
	fields = slices.DeleteFunc(fields, field.null)

	// Each response has the half-life. In another body, a field such as half_life_ms is a mistake that must not reset the settings.
	isResponse := has(fields, "half_life") && has(fields, "half_life_ms")
	if has(fields, "half_life") {
		fields = slices.DeleteFunc(fields, func(f field) bool { return slices.Contains(reportedFields, f.name) })
	}

	// A response says that all attributes are searched by having search settings without fields.
	hasAllSearchSettings := isResponse && has(fields, "search")
	d := Declared{
		keepsPersonalFeeds: !has(fields, "personal_feeds"),
		keepsSearchFields:  !hasAllSearchSettings && !hasSearchSetting(fields, "fields"),
		keepsRules:         !hasSearchSetting(fields, "rules"),
	}
	d.Schema, d.Sharded, err = schemaOf(fields)
	return d, err
}

func hasSearchSetting(fields []field, name string) bool {
	return slices.ContainsFunc(fields, func(f field) bool {
		if f.name != "search" {
			return false
		}
		settings, err := within(f.name, f)
		return err == nil && has(settings, name)
	})
}

// KeepsSettings reports whether the result of Over depends on the collection's current settings.
func (d Declared) KeepsSettings() bool {
	return d.keepsPersonalFeeds || d.keepsSearchFields || d.keepsRules
}

// Over returns the declared schema, with personal_feeds, search.fields and search.rules taken from current if the body omits them.
func (d Declared) Over(current entity.Schema) entity.Schema {
	s := d.Schema
	if d.keepsPersonalFeeds {
		s.NoInteractions = current.NoInteractions
	}
	if d.keepsRules {
		s.Rules = current.Rules
	}

	if fields := current.Searched().Fields; d.keepsSearchFields && len(fields) > 0 {
		search := s.Searched()
		search.Fields = slices.Clone(fields)
		s.Search = &search
	}
	return s
}

func schemaFields(body []byte) ([]field, error) {
	var r reader
	r.reset(body)
	fields, err := r.fields(nil)
	if err == nil {
		err = r.end()
	}
	if err != nil {
		return nil, bodyRefusal(body, err)
	}
	return fields, nil
}

func schemaOf(fields []field) (s entity.Schema, sharded bool, err error) {
	var halfLife, signals bool
	for _, f := range slices.DeleteFunc(fields, field.null) {
		switch f.name {
		case "half_life":
			halfLife = true
			s.HalfLife, err = duration(f)
		case "signals":
			signals = true
			s.Types, s.Meanings, err = signalTypes(f)
		case "attributes":
			s.Attributes, err = attributes(f)
		case "dimension":
			s.Dimension, err = wholeNumber(f, 1, api.MaxDimension)
		case "search":
			s.Search, err = search(f, &s)
		case "analysis":
			err = analysis(f, &s)
		case "personal_feeds":
			if k := f.value.Kind(); k != 't' && k != 'f' {
				err = wants(f.name, "true or false", f.value)
			}
			s.NoInteractions = f.value.Kind() == 'f'
		case "new_item_score":
			s.NewItemMilli, err = newItemScore(f)
		case "history_retention":
			s.Retention, err = retention(f)
		case "panel_entries":
			s.PanelEntries, err = wholeNumber(f, entity.MinPanelEntries, entity.MaxPanelEntries)
		case "like_min_users":
			s.LikeMinUsers, err = wholeNumber(f, 1, entity.MaxLikeMinUsers)
		case "placed_as":
			s.PlacedAs, err = placedAs(f)
		case "sharded":
			if sharded = f.value.Kind() == 't'; !sharded && f.value.Kind() != 'f' {
				err = wants(f.name, "true or false", f.value)
			}
		default:
			err = api.BadField(api.Shortened(f.name), "a collection has no such field")
		}
		if err != nil {
			return s, false, err
		}
	}
	if !halfLife && !signals {
		s.HalfLife, s.Types, halfLife, signals = entity.DefaultCollection().HalfLife, entity.DefaultCollection().Types, true, true
	}
	switch {
	case !halfLife:
		return s, false, api.BadField("half_life", "is missing")
	case !signals:
		return s, false, api.BadField("signals", "is missing")
	}
	if err := s.Validate(); err != nil {
		return s, false, api.BadField("", "%v", err)
	}
	return s, sharded, nil
}

func placedAs(f field) (string, error) {
	if f.value.Kind() != '"' {
		return "", wants(f.name, "the name of a collection", f.value)
	}
	name := strings.Clone(unquote(f.value))
	return name, api.CheckID(f.name, name)
}

// analysis reads the number of a version of the analysis into a declaration.
func analysis(f field, s *entity.Schema) error {
	number, err := wholeNumber(f, uint64(text.Version1.Number()), uint64(text.Latest.Number()))
	if v, known := text.VersionOf(number); known {
		s.NameAnalysis(v)
	}
	return err
}

func duration(f field) (time.Duration, error) {
	if f.value.Kind() != '"' {
		return 0, wants(f.name, "a duration like \"168h\"", f.value)
	}
	d, err := api.ParseDuration(unquote(f.value))
	if err != nil {
		return 0, api.BadField(f.name, "%v", err)
	}
	return d, nil
}

func retention(f field) (time.Duration, error) {
	d, err := duration(f)
	if err == nil && (d < entity.MinRetention || d > entity.MaxRetention || d%time.Millisecond != 0) {
		err = api.BadField(f.name, "%s is not a whole number of milliseconds from 1s to 36500d", api.Shortened(f.value))
	}
	return d, err
}

// newItemScore reads a score in thousandths. One that would be rounded to 0 is refused, because it would have no effect.
func newItemScore(f field) (uint64, error) {
	if score, err := strconv.ParseFloat(string(f.value), 64); err == nil && score > 0 {
		return milli(f.name, f.value, float64(entity.MinMilli)/entity.MilliPerWeight)
	}
	return milli(f.name, f.value, 0)
}

func wholeNumber(f field, least, most uint64) (int, error) {
	n, err := strconv.ParseUint(string(f.value), 10, 64)
	if err != nil || n < least || n > most {
		return 0, api.BadField(f.name, "%s is not a whole number from %d to %d", api.Shortened(f.value), least, most)
	}
	return int(n), nil
}

// search reads {"fields": {name: weight, …}, "language": text, "popularity": number, "synonyms": …, "synonym_groups": …,
// "rules": …, "links": bool, "plain": bool}. All are optional. The last five go to schema.
func search(f field, schema *entity.Schema) (*entity.Search, error) {
	settings, err := within(f.name, f)
	if err != nil {
		return nil, err
	}
	s := entity.DefaultSearch()
	var groups [][]string
	for _, o := range settings {
		switch path := f.name + "." + api.Shortened(o.name); o.name {
		case "fields":
			s.Fields, err = searchFields(path, o)
		case "language":
			if s.Language = unquote(o.value); o.value.Kind() != '"' || !slices.Contains(text.Languages(), s.Language) {
				err = api.BadField(path, "%s is not one of %s", api.Shortened(o.value), strings.Join(text.Languages(), ", "))
			}
		case "synonyms":
			schema.Synonyms, err = synonyms(path, o)
		case "synonym_groups":
			groups, err = synonymGroups(path, o)
		case "rules":
			schema.Rules, err = merchandisingRules(path, o)
		case "links":
			schema.Links, err = trueOrFalse(path, o)
		case "plain":
			schema.Plain, err = trueOrFalse(path, o)
		case "popularity":
			var n uint64
			if n, err = milli(path, o.value, 0); err == nil && n > entity.MaxPopularity {
				err = api.BadField(path, "%s is above the limit %d", api.Shortened(o.value), entity.MaxPopularity/entity.MilliPerWeight)
			}
			s.Popularity = int(n)
		default:
			err = api.BadField(path, "the search settings have no such field")
		}
		if err != nil {
			return nil, err
		}
	}

	schema.Synonyms, err = schema.Synonyms.WithGroups(groups)
	if err != nil {
		return nil, api.BadField(f.name+".synonym_groups", "%v", err)
	}
	return &s, nil
}

func trueOrFalse(path string, f field) (bool, error) {
	kind := f.value.Kind()
	if kind != 't' && kind != 'f' {
		return false, wants(path, "true or false", f.value)
	}
	return kind == 't', nil
}

func searchFields(path string, f field) (fields []entity.SearchField, err error) {
	named, err := within(path, f)
	if err != nil {
		return nil, err
	}
	for _, n := range named {
		weight, err := strconv.ParseUint(string(n.value), 10, 64)
		if err != nil || weight < 1 || weight > entity.MaxFieldWeight {
			return nil, api.BadField(path+"."+api.Shortened(n.name), "%s is not a whole number from 1 to %d", api.Shortened(n.value), entity.MaxFieldWeight)
		}
		fields = append(fields, entity.SearchField{Name: strings.Clone(n.name), Weight: int(weight)})
	}
	return fields, nil
}

// signalTypes reads {name: {"weight": number, "means": text}, …}. A type with a meaning needs no weight.
func signalTypes(f field) (types []entity.SignalType, meanings map[string]entity.Meaning, err error) {
	named, err := ids(f)
	if err != nil {
		return nil, nil, err
	}
	for _, n := range named {
		path := f.name + "." + api.Shortened(n.name)
		options, err := within(path, n)
		if err != nil {
			return nil, nil, err
		}
		if len(options) == 0 {
			return nil, nil, api.BadField(path+".weight", "is missing")
		}
		t := entity.SignalType{Name: strings.Clone(n.name)}
		for _, o := range options {
			switch o.name {
			case "weight":
				t.Milli, err = milli(path+".weight", o.value, 0)
			case "means":
				if meanings == nil {
					meanings = map[string]entity.Meaning{}
				}
				meanings[t.Name], err = meaning(path+".means", o)
			default:
				err = api.BadField(path+"."+api.Shortened(o.name), "a signal type has no such field")
			}
			if err != nil {
				return nil, nil, err
			}
		}
		types = append(types, t)
	}
	return types, meanings, nil
}

// meaning reads what a signal means.
func meaning(path string, f field) (entity.Meaning, error) {
	if f.value.Kind() == '"' {
		if m, ok := entity.ParseMeaning(unquote(f.value)); ok {
			return m, nil
		}
	}
	return 0, api.BadField(path, "%s is not one of seen, dislike", api.Shortened(f.value))
}

// attributes reads {name: type, …}.
func attributes(f field) (attributes []entity.Attribute, err error) {
	named, err := ids(f)
	if err != nil {
		return nil, err
	}
next:
	for _, n := range named {
		for _, t := range entity.AttributeTypes() {
			if string(n.value) == strconv.Quote(t.String()) {
				attributes = append(attributes, entity.Attribute{Name: strings.Clone(n.name), Type: t})
				continue next
			}
		}
		return nil, api.BadField(f.name+"."+api.Shortened(n.name), "unknown type %s; use string, number, bool or strings", api.Shortened(n.value))
	}
	return attributes, nil
}

// ids returns the fields of an object whose names are ids.
func ids(f field) ([]field, error) {
	named, err := within(f.name, f)
	for _, n := range named {
		if err == nil {
			err = api.CheckID(f.name, n.name)
		}
	}
	return named, err
}

// within returns the fields of the value of f, which errors call path.
func within(path string, f field) ([]field, error) {
	if f.value.Kind() != '{' {
		return nil, wants(path, "an object", f.value)
	}
	var r reader
	r.reset(f.value)
	return r.fields(nil) // without an error: the whole text was read before
}
