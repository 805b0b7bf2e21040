package entity

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// Limits of the model. Weights are in thousandths ("milli").
const (
	MaxIDBytes     = 256
	MinMilli       = 1             // a signal's weight: 0.001 …
	MaxMilli       = 1_000_000_000 // … to 1e6; also the maximum weight of a type
	MilliPerWeight = 1000
	MaxTypes       = 64   // signal types of one collection
	MaxAttributes  = 64   // declared attributes of one collection
	MaxDimension   = 4096 // floats of an embedding
	MaxCollections = 1024
)

// CollectionID is the number of a collection in keys: from 1, never reused.
type CollectionID uint32

// Collection is a collection: its schema, and facts about its data.
type Collection struct {
	Name string // 1 to MaxIDBytes bytes of UTF-8
	ID   CollectionID
	// Version is the index of the entry that last changed the schema.
	Version uint64
	Schema
	// InUse reports that the collection has or had signals, or items with a start: only Reweigh can then change its half-life and weights.
	InUse bool
	// Sharded reports that the items are in shards, and not in the replicated state. It never changes.
	Sharded bool
	// InteractionsFrom is the index of the first entry whose interactions the shards keep; 0: they keep none. They hash users
	// with Salt, which is that of the replicated state.
	InteractionsFrom uint64
	Salt             Salt
	// TimedFrom is the index of the first entry whose interactions the shards keep with times, meanings and aliases, and whose
	// signals they add to Row.Recent; 0: there was none yet. Copies do not know the features of the log, and must all begin at
	// the same entry.
	TimedFrom uint64
	// CountedFrom is the index of the first entry whose interactions the shards count repeats for, or 0 if there is none yet.
	CountedFrom uint64
	// Decay is set once the half-life or the retention has changed while the collection was in use.
	Decay Decay
	// Created is the index of the entry that created the collection; 0: that was before the capability applied.
	Created uint64
	// Origin is the name that the collection had in the backup from which it was restored under another one; otherwise it is empty.
	// Deletions of users and idempotency keys under that name also hold here.
	Origin string

	// Deleted is the place of the record that deleted the collection; zero: it exists. Former is the deleted collection that had
	// the name before. Neither is in the record of a collection: both come from tombstones.
	Deleted Place
	Former  *Collection
	// LogUsesTitles reports that the log uses the capability titles. It is in no record either, and is set only for the copies of shards.
	LogUsesTitles bool
	// LogUsesSync is like LogUsesTitles, for the capability sync.
	LogUsesSync bool
}

// Schema is the declared part of a collection.
type Schema struct {
	// HalfLife is the age at which a signal counts half: whole milliseconds, MinHalfLife to MaxHalfLife.
	HalfLife time.Duration
	// Types are the signal types of the collection. A Collection stores a type by its position, so while it is in
	// use types are only appended, never removed or moved.
	Types []SignalType
	// Meanings has those of the signal types that declare one, by name; see Meaning.
	Meanings map[string]Meaning
	// Attributes are the attributes with a declared type; sorted by name.
	Attributes []Attribute
	// Dimension is that of every embedding; 0: the first embedding sets it. Once set it cannot change.
	Dimension int
	// Search says how items are searched; nil: as DefaultSearch. A Collection has nil instead of the defaults.
	Search *Search
	// Analysis is the version of the analysis by which texts are indexed. A declaration need not name one; see NamedAnalysis.
	Analysis text.Version
	// NamesEarlyAnalysis reports that a declaration names its Analysis although that is before version 3. It is never set in a Collection.
	NamesEarlyAnalysis bool
	// Links reports that links are searched like other words, as they always are before version 3 of the analysis.
	Links bool
	// Plain reports that texts have no markup, which is assumed anyway before version 3 of the analysis.
	Plain bool
	// Synonyms apply to the text of a search, so they do not concern the index.
	Synonyms Synonyms
	// Rules apply to the results of searches and feeds, so they do not concern the index either.
	Rules Rules
	// NoInteractions reports that the collection stores no interactions of users, so it has no personal feeds.
	NoInteractions bool
	// NewItemMilli is the score that an item has when it is created, in thousandths: 0 to MaxMilli. It decays like a signal.
	NewItemMilli uint64
	// PanelEntries and LikeMinUsers concern only reads; 0: the default. See PanelLimit and UsersForLike.
	PanelEntries, LikeMinUsers int
	// Retention is the length of a generation of interactions: whole milliseconds, MinRetention to MaxRetention. 0 stands for
	// GenerationHalfLives half-lives in a Collection, and for the present or the default retention in a declaration.
	Retention time.Duration
	// PlacedAs, if not empty, replaces the name of a sharded collection in the hash that assigns items to shards. Only the
	// declaration that creates the collection can set it.
	PlacedAs string
}

// PlacementName returns the name that decides which shard has each of c's items.
func (c *Collection) PlacementName() string { return cmp.Or(c.PlacedAs, c.Name) }

// SignalType is one kind of signal.
type SignalType struct {
	Name  string // unique in its collection
	Milli uint64 // weight in thousandths, 0 to MaxMilli
}

// Attribute is an attribute with a declared type.
type Attribute struct {
	Name string // 1 to MaxIDBytes bytes of UTF-8
	Type AttributeType
}

// DefaultCollection returns the collection that exists from the bootstrap: views that count half after a week.
func DefaultCollection() Collection {
	return Collection{
		Name:    "default",
		ID:      1,
		Version: 1,
		Schema:  Schema{HalfLife: 7 * 24 * time.Hour, Types: []SignalType{{Name: "view", Milli: MilliPerWeight}}},
	}
}

// InUseError refuses a schema change on which stored data depends.
type InUseError struct{ Detail string }

func (e *InUseError) Error() string { return e.Detail }

// Declare changes the schema of c to want, and reports whether anything changed. The order of want's types does
// not matter; a Dimension of 0 keeps the present one. want must be valid. If stored data depends on what would
// change, Declare returns an *InUseError and leaves c unchanged.
func (c *Collection) Declare(want Schema) (changed bool, err error) {
	next := *c
	next.HalfLife, next.NoInteractions = want.HalfLife, want.NoInteractions
	next.Attributes = slices.SortedFunc(slices.Values(want.Attributes), func(a, b Attribute) int { return strings.Compare(a.Name, b.Name) })
	if want.Dimension != 0 {
		next.Dimension = want.Dimension
	}
	next.Search = want.Search.normal()
	sorted := slices.SortedFunc(slices.Values(want.Types), func(a, b SignalType) int { return strings.Compare(a.Name, b.Name) })
	if next.Types = sorted; c.ID != 0 && (c.InUse || sameTypes(c.Types, sorted)) {
		next.Types = slices.Clone(c.Types)
		for _, t := range sorted {
			if _, known := c.Type(t.Name); !known {
				next.Types = append(next.Types, t)
			}
		}
	}
	next.copyExtras(&want)
	next.NamesEarlyAnalysis = false
	if err := c.mayBecome(next, want); err != nil {
		return false, err
	}
	changed = c.ID == 0 || next.HalfLife != c.HalfLife || next.Dimension != c.Dimension || next.NoInteractions != c.NoInteractions ||
		!slices.Equal(next.Types, c.Types) || !slices.Equal(next.Attributes, c.Attributes) || !next.Search.equal(c.Search) ||
		!bytes.Equal(next.Extras(), c.Extras()) || next.Analysis != c.Analysis
	*c = next
	return changed, nil
}

// mayBecome returns an error if next changes something that can no longer change.
func (c *Collection) mayBecome(next Collection, want Schema) error {
	if c.Dimension != 0 && next.Dimension != c.Dimension {
		return &InUseError{fmt.Sprintf("the dimension is fixed at %d, not %d", c.Dimension, next.Dimension)}
	}
	if len(next.Types) > MaxTypes {
		return &InUseError{fmt.Sprintf("%d signal types with those that exist, limit %d", len(next.Types), MaxTypes)}
	}
	if c.Sharded && c.ID != 0 && next.NewItemMilli != c.NewItemMilli { // copies apply items with later schemas
		return &InUseError{fmt.Sprintf("the score of new items is fixed at %d/1000, not %d/1000: the collection is sharded", c.NewItemMilli, next.NewItemMilli)}
	}
	if !c.InUse {
		return nil
	}
	if next.HalfLife != c.HalfLife {
		return &InUseError{fmt.Sprintf("the half-life is fixed at %s, not %s: there are signals", c.HalfLife, next.HalfLife)}
	}
	for _, have := range c.Types {
		i := slices.IndexFunc(want.Types, func(t SignalType) bool { return t.Name == have.Name })
		switch {
		case i < 0:
			return &InUseError{fmt.Sprintf("signal %q cannot be left out: there are signals", have.Name)}
		case want.Types[i].Milli != have.Milli:
			return &InUseError{fmt.Sprintf("the weight of signal %q is fixed at %d/1000, not %d/1000: there are signals", have.Name, have.Milli, want.Types[i].Milli)}
		case c.Sharded && want.Meanings[have.Name] != c.Meanings[have.Name]: // copies apply signals with later schemas
			return &InUseError{fmt.Sprintf("what signal %q means is fixed: the collection is sharded, and there are signals", have.Name)}
		}
	}
	return nil
}

// sameTypes reports whether sorted has exactly the types of have.
func sameTypes(have, sorted []SignalType) bool {
	have = slices.SortedFunc(slices.Values(have), func(a, b SignalType) int { return strings.Compare(a.Name, b.Name) })
	return slices.Equal(have, sorted)
}

// Type returns the position of the type with this name.
func (s *Schema) Type(name string) (int, bool) {
	for i := range s.Types {
		if s.Types[i].Name == name {
			return i, true
		}
	}
	return 0, false
}

// Mass returns the mass of a signal with type typ and weight milli, observed at the Unix time at in milliseconds; or
// of several signals with this weight in total.
func (c *Collection) Mass(typ int, milli uint64, at int64) Mass {
	hi, lo := bits.Mul64(milli, c.Types[typ].Milli) // hi is 0 for a single signal
	n := bits.Len64(hi)
	m := MakeMass(hi<<(64-n)|lo>>n, c.Tick(at))
	m.Exp += int64(n)
	return m
}

// Moment returns the time at for which Mass returns m, to within a tick. The time is from MinMillis to MaxMillis, and the
// earliest for the zero mass. The weight of the type is not 0.
func (c *Collection) Moment(typ int, milli uint64, m Mass) int64 {
	units := float64(milli) * float64(c.Types[typ].Milli)
	whole, part := c.Decay.Shift.split()
	halfLives := float64(m.Exp-63-whole) + math.Log2(float64(m.Mant)/units) - part
	return int64(min(max(math.Round(halfLives*float64(c.HalfLife.Milliseconds())), MinMillis), MaxMillis))
}

// Score returns the score of m at now, a Unix time in milliseconds. See Mass.Score.
func (c *Collection) Score(m Mass, now int64) float64 { return m.score(now, c.HalfLife, c.Decay.Shift) }

// CheckID returns an error if id is not a valid name of an item, a user, a signal type or a collection: 1 to
// MaxIDBytes bytes of valid UTF-8. Any character is allowed.
func CheckID(id string) error {
	switch {
	case id == "":
		return fmt.Errorf("id is empty")
	case len(id) > MaxIDBytes:
		return fmt.Errorf("id has %d bytes, limit %d", len(id), MaxIDBytes)
	case !utf8.ValidString(id):
		return fmt.Errorf("id %q is not valid UTF-8", id)
	}
	return nil
}

// The record of a collection; its name is in the key. Integers are little-endian, uvarint is that of
// encoding/binary in its shortest form, a text is its length as uvarint and its bytes.
//
//	| 2 u8 | id u32 | half-life u64, ms | flags u8 | version uvarint | dimension uvarint |
//	| count uvarint | type … | count uvarint | attribute … |
//	type      | weight uvarint, milli | text |
//	attribute | type u8 | text |
//
// Flags: 1 in use, 2 no interactions, 4 sharded. Version 3 is written for a collection with settings for the search, which follow the attributes. It
// needs the capability search.
//
//	| language text | popularity uvarint, thousandths | count uvarint | field … |
//	field     | weight uvarint | text |
//
// With flag 8, which needs the capability interactions, two fields follow the dimension.
//
//	| interactions from uvarint | salt 16 bytes |
//
// With flag 16, which needs the capability finding, optional settings end the record; see extra. Flag 32 needs it too, and says
// that texts are indexed by version 2 of the analysis, or by a later one that is among those settings.
//
// With flag 64, which needs it too, | timed from uvarint | precedes the count of types. With flag 128, which needs the capability
// manage, the fields of Decay follow it.
//
// Versions 4 and 5, which need the capability applied, are versions 2 and 3 with two fields after the version.
//
//	| created uvarint | origin text |
//
// Versions 6 to 9, which need the capability repeats, are versions 2 to 5 with one more field right after the version.
//
//	| counted from uvarint |
//
// Version 1 is read too. It ended after the types and had no flags, version,
// dimension and attributes; such a collection is taken to be in use.
//
//	| 1 u8 | id u32 | half-life u64, ms | count uvarint | type … |
const (
	collectionVersion1 = 1
	collectionVersion  = 2
	collectionSearched = 3
	collectionLineage  = 2 // is added to the version
	collectionCounted  = 4 // likewise

	collectionInUse          = 1
	collectionNoInteractions = 2
	collectionSharded        = 4
	collectionSalted         = 8
	collectionExtras         = 16
	collectionAnalysis2      = 32
	collectionTimed          = 64
	collectionDecay          = 128
)

func (c *Collection) hasLineage() bool { return c.Created != 0 || c.Origin != "" }

// Encode returns the record of c, which must be valid.
func (c Collection) Encode() []byte {
	b := []byte{collectionVersion}
	if c.Search != nil {
		b[0] = collectionSearched
	}
	if c.CountedFrom != 0 {
		b[0] += collectionCounted
		b = binary.AppendUvarint(b, c.CountedFrom)
	}
	if c.hasLineage() {
		b[0] += collectionLineage
		b = appendText(binary.AppendUvarint(b, c.Created), c.Origin)
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(c.ID))
	b = binary.LittleEndian.AppendUint64(b, uint64(c.HalfLife.Milliseconds()))
	var flags byte
	if c.InUse {
		flags |= collectionInUse
	}
	if c.NoInteractions {
		flags |= collectionNoInteractions
	}
	if c.Sharded {
		flags |= collectionSharded
	}
	if c.InteractionsFrom != 0 {
		flags |= collectionSalted
	}
	if c.Analysis >= text.Version2 {
		flags |= collectionAnalysis2
	}
	if c.TimedFrom != 0 {
		flags |= collectionTimed
	}
	if c.Decay != (Decay{}) {
		flags |= collectionDecay
	}
	tail := c.Extras()
	if tail != nil {
		flags |= collectionExtras
	}
	b = binary.AppendUvarint(append(b, flags), c.Version)
	b = binary.AppendUvarint(b, uint64(c.Dimension))
	if c.InteractionsFrom != 0 {
		b = append(binary.AppendUvarint(b, c.InteractionsFrom), c.Salt[:]...)
	}
	if c.TimedFrom != 0 {
		b = binary.AppendUvarint(b, c.TimedFrom)
	}
	if c.Decay != (Decay{}) {
		b = c.Decay.append(b)
	}
	b = binary.AppendUvarint(b, uint64(len(c.Types)))
	for _, t := range c.Types {
		b = appendText(binary.AppendUvarint(b, t.Milli), t.Name)
	}
	b = binary.AppendUvarint(b, uint64(len(c.Attributes)))
	for _, a := range c.Attributes {
		b = appendText(append(b, byte(a.Type)), a.Name)
	}
	if c.Search != nil {
		b = c.Search.append(b)
	}
	return append(b, tail...)
}

// DecodeCollection decodes the record of the collection called name. The result shares no memory with b. Errors:
// *FormatError.
func DecodeCollection(name string, b []byte) (Collection, error) {
	c, err := BorrowCollection(name, b)
	c.Rules = Rules(strings.Clone(string(c.Rules)))
	return c, err
}

// BorrowCollection is like DecodeCollection for a record that is never modified. The result's Rules share its memory, because
// copying them would take longer than most searches.
func BorrowCollection(name string, b []byte) (Collection, error) {
	d := fields.MakeReader(b)
	version := d.Version(collectionVersion1, collectionSearched+collectionLineage+collectionCounted)
	c := Collection{Name: name}
	if version > collectionSearched+collectionLineage {
		version -= collectionCounted
		c.CountedFrom = d.Uvarint()
		if c.CountedFrom == 0 {
			d.Failf("repeats counted from index 0")
		}
	}
	if version > collectionSearched {
		version -= collectionLineage
		c.Created = d.Uvarint()
		c.Origin = d.Text()
		if !c.hasLineage() {
			d.Failf("neither the index of its creation nor an origin")
		}
	}
	c.ID = CollectionID(d.U32())
	if ms := d.U64(); ms <= math.MaxInt64/uint64(time.Millisecond) {
		c.HalfLife = time.Duration(ms) * time.Millisecond
	}
	var flags byte
	if c.Version, c.InUse = 1, true; version > collectionVersion1 {
		flags = d.U8()
		c.InUse, c.Version = flags&collectionInUse != 0, d.Uvarint()
		c.NoInteractions, c.Sharded = flags&collectionNoInteractions != 0, flags&collectionSharded != 0
		if flags&collectionAnalysis2 != 0 {
			c.Analysis = text.Version2
		}
		c.Dimension = int(min(d.Uvarint(), MaxDimension+1))
		if flags&collectionSalted != 0 {
			if c.InteractionsFrom, c.Salt = d.Uvarint(), d.Array16(); c.InteractionsFrom == 0 {
				d.Failf("interactions from index 0")
			}
		}
		if flags&collectionTimed != 0 {
			if c.TimedFrom = d.Uvarint(); c.TimedFrom == 0 {
				d.Failf("times of interactions from index 0")
			}
		}
		if flags&collectionDecay != 0 {
			c.Decay = readDecay(&d)
		}
	}
	for range d.AtMost(MaxTypes, "signal types", d.Count(1)) {
		c.Types = append(c.Types, SignalType{Milli: d.Uvarint(), Name: d.Text()})
	}
	if version > collectionVersion1 {
		for range d.AtMost(MaxAttributes, "attributes", d.Count(1)) {
			c.Attributes = append(c.Attributes, Attribute{Type: AttributeType(d.U8()), Name: d.Text()})
		}
	}
	if version == collectionSearched {
		c.Search = readSearch(&d)
	}
	if flags&collectionExtras != 0 {
		c.borrowExtras(&d)
	}
	if err := finish(&d, "collection"); err != nil {
		return Collection{}, err
	}
	if err := c.validate(); err != nil {
		return Collection{}, &FormatError{Record: "collection", Detail: err.Error()}
	}
	return c, nil
}

// validate returns an error unless:
//
//  1. its name is an id; its number is not 0.
//  2. its schema is valid, its attributes are sorted, and its settings for the search are not the defaults.
func (c *Collection) validate() error {
	if err := CheckID(c.Name); err != nil {
		return fmt.Errorf("name: %w", err)
	}
	if c.ID == 0 {
		return fmt.Errorf("id is 0")
	}
	if !slices.IsSortedFunc(c.Attributes, func(a, b Attribute) int { return strings.Compare(a.Name, b.Name) }) {
		return fmt.Errorf("attributes are not sorted")
	}
	if c.NamesEarlyAnalysis {
		return fmt.Errorf("analysis %d is among the optional settings", c.Analysis.Number())
	}
	if !c.Search.equal(c.Search.normal()) {
		return fmt.Errorf("the settings for the search are the defaults, or not sorted")
	}
	return c.Schema.Validate()
}

// NeedsSearch reports whether s has settings that the log may only have if it uses the capability search.
func (s *Schema) NeedsSearch() bool { return s.Search != nil || s.NoInteractions }

// Clone returns a copy of s that shares no memory with it.
func (s *Schema) Clone() Schema {
	c := Schema{HalfLife: s.HalfLife, Dimension: s.Dimension, NoInteractions: s.NoInteractions, Search: s.Search.normal()}
	for _, t := range s.Types {
		c.Types = append(c.Types, SignalType{strings.Clone(t.Name), t.Milli})
	}
	for _, a := range s.Attributes {
		c.Attributes = append(c.Attributes, Attribute{strings.Clone(a.Name), a.Type})
	}
	c.copyExtras(s)
	return c
}

// Validate reports whether s can be declared:
//
//  1. its half-life is in range and whole milliseconds; its dimension is at most MaxDimension.
//  2. it has at most MaxTypes types, each of at most MaxMilli, and at most MaxAttributes attributes.
//  3. the names of types are ids and differ; so are and do those of attributes.
//  4. its settings for the search are in range.
func (s *Schema) Validate() error {
	switch {
	case s.HalfLife < MinHalfLife || s.HalfLife > MaxHalfLife || s.HalfLife%time.Millisecond != 0:
		return fmt.Errorf("half-life %s, expected whole milliseconds from %s to %s", s.HalfLife, MinHalfLife, MaxHalfLife)
	case s.Dimension < 0 || s.Dimension > MaxDimension:
		return fmt.Errorf("dimension %d, limit %d", s.Dimension, MaxDimension)
	case len(s.Types) > MaxTypes:
		return fmt.Errorf("%d signal types, limit %d", len(s.Types), MaxTypes)
	case len(s.Attributes) > MaxAttributes:
		return fmt.Errorf("%d attributes, limit %d", len(s.Attributes), MaxAttributes)
	}
	for i, t := range s.Types {
		if err := CheckID(t.Name); err != nil {
			return fmt.Errorf("signal type %d: %w", i, err)
		}
		if first, _ := s.Type(t.Name); first != i {
			return fmt.Errorf("signal types %d and %d are both named %q", first, i, t.Name)
		}
		if t.Milli > MaxMilli {
			return fmt.Errorf("signal type %q weighs %d/1000, limit %d/1000", t.Name, t.Milli, uint64(MaxMilli))
		}
	}
	if err := s.validateStart(); err != nil {
		return err
	}
	if err := s.validateMeanings(); err != nil {
		return err
	}
	for i, a := range s.Attributes {
		if err := CheckID(a.Name); err != nil {
			return fmt.Errorf("attribute %d: %w", i, err)
		}
		if first := slices.IndexFunc(s.Attributes, func(b Attribute) bool { return b.Name == a.Name }); first != i {
			return fmt.Errorf("attributes %d and %d are both named %q", first, i, a.Name)
		}
		if !a.Type.valid() {
			return fmt.Errorf("attribute %q is of unknown type %d", a.Name, a.Type)
		}
	}
	if err := s.Synonyms.validate(); err != nil {
		return fmt.Errorf("synonyms: %w", err)
	}
	return cmp.Or(s.Rules.validate(), s.Search.validate())
}
