package entity

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"flag"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/text"
)

var update = flag.Bool("update", false, "rewrite the fixtures")

func drawRow(t *rapid.T) Row {
	r := Row{Exists: rapid.Bool().Draw(t, "exists")}
	for typ := range MaxTypes {
		if rapid.IntRange(0, 19).Draw(t, "has") == 0 {
			r.Totals = append(r.Totals, Total{
				Type:  typ,
				Count: rapid.Uint64().Draw(t, "count"),
				Sum:   rapid.Uint64().Draw(t, "sum"),
				Mass:  drawMass(t),
			})
		}
	}
	return r
}

func TestRow_RoundTrip(t *testing.T) {
	t.Parallel()
	var got Row // reused, as the cache does
	rapid.Check(t, func(t *rapid.T) {
		want := drawRow(t)
		if err := got.Decode(want.Append(nil)); err != nil {
			t.Fatalf("decode %+v: %v", want, err)
		}
		if got.Exists != want.Exists || !slices.Equal(got.Totals, want.Totals) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	})
}

func TestRow_ObserveKeepsTotalsByType(t *testing.T) {
	t.Parallel()
	var r Row
	now := MakeTick(1_760_000_000_000, week)
	for _, typ := range []int{5, 1, 5, 0} {
		r.Observe(typ, 2000, MakeMass(2e6, now))
	}
	one, two := MakeMass(2e6, now), MakeMass(4e6, now)
	want := []Total{{0, 1, 2000, one}, {1, 1, 2000, one}, {5, 2, 4000, two}}
	if !slices.Equal(r.Totals, want) {
		t.Errorf("totals = %+v, want %+v", r.Totals, want)
	}
	if got := r.Mass(); got != MakeMass(8e6, now) {
		t.Errorf("mass = %+v", got)
	}
	if got := r.Total(4); got != (Total{Type: 4}) {
		t.Errorf("total of a type never seen = %+v", got)
	}
	single := Row{Totals: r.Totals[:1]}
	if single.Mass() != one {
		t.Errorf("the mass of one type is not its own")
	}
}

func TestRow_SumSaturates(t *testing.T) {
	t.Parallel()
	r := Row{Totals: []Total{{Sum: math.MaxUint64 - 1}}}
	for range 2 {
		r.Observe(0, 5, Mass{})
		if got := r.Total(0).Sum; got != math.MaxUint64 {
			t.Fatalf("sum = %d, want the most", got)
		}
	}
}

func drawSchema(t *rapid.T) Schema {
	id := rapid.StringMatching(`[a-zä]{1,12}`)
	s := Schema{
		HalfLife:  time.Duration(rapid.Int64Range(1000, MaxHalfLife.Milliseconds()).Draw(t, "half-life")) * time.Millisecond,
		Dimension: rapid.IntRange(0, MaxDimension).Draw(t, "dimension"),
	}
	for _, name := range rapid.SliceOfNDistinct(id, 0, 8, rapid.ID[string]).Draw(t, "types") {
		s.Types = append(s.Types, SignalType{name, rapid.Uint64Range(0, MaxMilli).Draw(t, "milli")})
	}
	for _, name := range rapid.SliceOfNDistinct(id, 0, 4, rapid.ID[string]).Draw(t, "attributes") {
		s.Attributes = append(s.Attributes, Attribute{name, rapid.SampledFrom(AttributeTypes()).Draw(t, "type")})
	}
	if rapid.Bool().Draw(t, "search") {
		search := &Search{Language: rapid.SampledFrom(text.Languages()).Draw(t, "language"), Popularity: rapid.IntRange(0, MaxPopularity).Draw(t, "popularity")}
		for _, name := range rapid.SliceOfNDistinct(id, 0, 4, rapid.ID[string]).Draw(t, "fields") {
			search.Fields = append(search.Fields, SearchField{name, rapid.IntRange(1, MaxFieldWeight).Draw(t, "weight")})
		}
		s.Search = search.normal()
	}
	return s
}

func drawCollection(t *rapid.T) Collection {
	c := Collection{
		Name:    rapid.StringMatching(`[a-zä]{1,12}`).Draw(t, "name"),
		ID:      CollectionID(rapid.Uint32Min(1).Draw(t, "id")),
		Version: rapid.Uint64().Draw(t, "version"),
		Schema:  drawSchema(t),
		InUse:   rapid.Bool().Draw(t, "in use"),
	}
	slices.SortFunc(c.Attributes, func(a, b Attribute) int { return strings.Compare(a.Name, b.Name) })
	return c
}

func TestCollection_RoundTrip(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		want := drawCollection(t)
		got, err := DecodeCollection(want.Name, want.Encode())
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, %v, want %+v", got, err, want)
		}
	})
}

func TestCollection_RefusesWhatBreaksItsRules(t *testing.T) {
	t.Parallel()
	many := make([]SignalType, MaxTypes+1)
	for i := range many {
		many[i].Name = strings.Repeat("a", i+1)
	}
	for _, tc := range []struct {
		change  func(*Collection)
		wantErr string
	}{
		{func(c *Collection) { c.ID = 0 }, "collection record: id is 0"},
		{func(c *Collection) { c.Name = "" }, "collection record: name: id is empty"},
		{func(c *Collection) { c.HalfLife = time.Millisecond }, "collection record: half-life 1ms, expected whole milliseconds from 1s to 876000h0m0s"},
		{func(c *Collection) { c.Types = many }, "collection record: 65 signal types, limit 64"},
		{func(c *Collection) { c.Types[0].Milli = MaxMilli + 1 }, `collection record: signal type "view" weighs 1000000001/1000, limit 1000000000/1000`},
		{func(c *Collection) { c.Types = append(c.Types, c.Types[0]) }, `collection record: signal types 0 and 1 are both named "view"`},
		{func(c *Collection) { c.Types[0].Name = "\xff" }, `collection record: signal type 0: id "\xff" is not valid UTF-8`},
		{func(c *Collection) { c.Dimension = MaxDimension + 7 }, "collection record: dimension 4097, limit 4096"},
		{func(c *Collection) { c.Attributes = []Attribute{{"b", AttributeBool}, {"a", AttributeBool}} }, "collection record: attributes are not sorted"},
		{func(c *Collection) { c.Attributes = []Attribute{{"a", AttributeBool}, {"a", AttributeBool}} }, `collection record: attributes 0 and 1 are both named "a"`},
		{func(c *Collection) { c.Attributes = []Attribute{{"a", 9}} }, `collection record: attribute "a" is of unknown type 9`},
	} {
		c := DefaultCollection()
		tc.change(&c)
		if _, err := DecodeCollection(c.Name, c.Encode()); err == nil || err.Error() != tc.wantErr {
			t.Errorf("error = %v, want %s", err, tc.wantErr)
		}
	}
}

// A collection of the first version was written before it was known whether it had signals.
func TestDecodeCollection_ReadsTheFirstVersion(t *testing.T) {
	t.Parallel()
	record, err := hex.DecodeString("010100000000840c240000000001e8070476696577")
	if err != nil {
		t.Fatal(err)
	}
	want := DefaultCollection()
	want.InUse = true
	if got, err := DecodeCollection("default", record); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}

// Declaring is free until there are signals; then only what no stored mass rests on may change.
func TestCollection_Declare(t *testing.T) {
	t.Parallel()
	day := 24 * time.Hour
	view, like := SignalType{"view", 1000}, SignalType{"like", 2000}
	stored := func(inUse bool, dimension int) Collection {
		return Collection{Name: "c", ID: 2, InUse: inUse, Schema: Schema{HalfLife: day, Types: []SignalType{view, like}, Dimension: dimension}}
	}
	for _, tc := range []struct {
		name    string
		have    Collection
		want    Schema
		types   []SignalType // afterwards
		changed bool
		wantErr string
	}{
		{"a new one sorts its types", Collection{}, Schema{HalfLife: day, Types: []SignalType{view, like}}, []SignalType{like, view}, true, ""},
		{"the same", stored(true, 0), Schema{HalfLife: day, Types: []SignalType{like, view}}, []SignalType{view, like}, false, ""},
		{"the same, unused", stored(false, 0), Schema{HalfLife: day, Types: []SignalType{like, view}}, []SignalType{view, like}, false, ""},
		{"anything while unused", stored(false, 0), Schema{HalfLife: 2 * day, Types: []SignalType{{"like", 1}}}, []SignalType{{"like", 1}}, true, ""},
		{"types are appended", stored(true, 0), Schema{HalfLife: day, Types: []SignalType{{"buy", 9}, like, view}}, []SignalType{view, like, {"buy", 9}}, true, ""},
		{"attributes are free", stored(true, 0), Schema{HalfLife: day, Types: []SignalType{like, view}, Attributes: []Attribute{{"g", AttributeString}}}, []SignalType{view, like}, true, ""},
		{"a dimension can be given late", stored(true, 0), Schema{HalfLife: day, Types: []SignalType{like, view}, Dimension: 3}, []SignalType{view, like}, true, ""},
		{"a dimension left open stays", stored(true, 3), Schema{HalfLife: day, Types: []SignalType{like, view}}, []SignalType{view, like}, false, ""},
		{"half-life", stored(true, 0), Schema{HalfLife: 2 * day, Types: []SignalType{like, view}}, nil, false, "the half-life is fixed at 24h0m0s, not 48h0m0s: there are signals"},
		{"weight", stored(true, 0), Schema{HalfLife: day, Types: []SignalType{like, {"view", 1}}}, nil, false, `the weight of signal "view" is fixed at 1000/1000, not 1/1000: there are signals`},
		{"a type left out", stored(true, 0), Schema{HalfLife: day, Types: []SignalType{view}}, nil, false, `signal "like" cannot be left out: there are signals`},
		{"dimension", stored(false, 3), Schema{HalfLife: day, Dimension: 4}, nil, false, "the dimension is fixed at 3, not 4"},
	} {
		c := tc.have
		changed, err := c.Declare(tc.want)
		if err != nil {
			if _, ok := errors.AsType[*InUseError](err); !ok || err.Error() != tc.wantErr || !reflect.DeepEqual(c, tc.have) {
				t.Errorf("%s: %v, want %s and no change", tc.name, err, tc.wantErr)
			}
			continue
		}
		if tc.wantErr != "" || changed != tc.changed || !slices.Equal(c.Types, tc.types) || c.HalfLife != tc.want.HalfLife {
			t.Errorf("%s: %+v, changed %t, %v; want types %+v, changed %t %s", tc.name, c, changed, err, tc.types, tc.changed, tc.wantErr)
		}
	}
}

func TestEmbedding_RoundTrip(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		n := FloatBytes * rapid.IntRange(1, 20).Draw(t, "dimension")
		want := Embedding{rapid.Uint64().Draw(t, "version"), rapid.SliceOfN(rapid.Byte(), n, n).Draw(t, "vector")}
		got, err := DecodeEmbedding(want.Append(nil))
		if err != nil || got.Version != want.Version || !bytes.Equal(got.Vector, want.Vector) || got.Dimension() != n/FloatBytes {
			t.Fatalf("got %+v, %v, want %+v", got, err, want)
		}
	})
	for _, b := range [][]byte{{1, 7}, {1, 7, 0, 0, 0}, append([]byte{1, 7}, make([]byte, FloatBytes*(MaxDimension+1))...)} {
		if e, err := DecodeEmbedding(b); err == nil {
			t.Errorf("a vector of %d bytes is read as %d floats", len(b)-2, e.Dimension())
		}
	}
}

func drawHardNeg(t *rapid.T) HardNeg {
	return HardNeg{
		Hidden: rapid.Bool().Draw(t, "hidden"),
		Stamp:  ident.Stamp(rapid.Uint64Range(0, 2).Draw(t, "stamp")), // so that stamps tie
		Origin: ident.Incarnation{rapid.ByteRange(0, 1).Draw(t, "origin")},
		Seq:    rapid.Uint64Range(0, 1).Draw(t, "seq"),
	}
}

func TestHardNeg_MergeIsALattice(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		a, b, c := drawHardNeg(t), drawHardNeg(t), drawHardNeg(t)
		if a.Merge(b) != b.Merge(a) {
			t.Fatalf("%+v and %+v merge to %+v and to %+v", a, b, a.Merge(b), b.Merge(a))
		}
		if a.Merge(b).Merge(c) != a.Merge(b.Merge(c)) {
			t.Fatalf("%+v, %+v, %+v: %+v or %+v", a, b, c, a.Merge(b).Merge(c), a.Merge(b.Merge(c)))
		}
		if a.Merge(a) != a {
			t.Fatalf("%+v merged with itself is %+v", a, a.Merge(a))
		}
		if m := a.Merge(b); m.Stamp < max(a.Stamp, b.Stamp) {
			t.Fatalf("%+v and %+v merge to the earlier %+v", a, b, m)
		}
		if got, err := DecodeHardNeg(a.Append(nil)); err != nil || got != a {
			t.Fatalf("%+v decodes as %+v, %v", a, got, err)
		}
	})
}

func TestReceipt_RoundTrip(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		want := Receipt{
			Body: [16]byte{3: rapid.Byte().Draw(t, "body")}, Created: rapid.Bool().Draw(t, "created"),
			ID: ident.EntryID{Term: rapid.Uint64().Draw(t, "term"), Index: rapid.Uint64().Draw(t, "index")},
		}
		for range rapid.IntRange(0, 3).Draw(t, "refused") {
			want.Refused = append(want.Refused, Refusal{int(rapid.Uint32().Draw(t, "record")), rapid.String().Draw(t, "code"), rapid.String().Draw(t, "detail")})
		}
		if got, err := DecodeReceipt(want.Append(nil)); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, %v, want %+v", got, err, want)
		}
	})
}

func TestReceipts_KeepTwoPeriods(t *testing.T) {
	t.Parallel()
	r := Receipts{Period: 7, Now: 5, Earlier: 3}
	for _, want := range []Receipts{{8, 0, 5}, {9, 0, 0}, {20, 0, 0}} {
		if r.Advance(want.Period); r != want {
			t.Errorf("receipts %+v, want %+v", r, want)
		}
		if got, err := DecodeReceipts(r.Encode()); err != nil || got != r {
			t.Errorf("%+v decodes as %+v, %v", r, got, err)
		}
	}
	if a, b := PeriodOf(ident.MakeStamp(43_199_999)), PeriodOf(ident.MakeStamp(43_200_000)); a != 0 || b != 1 {
		t.Errorf("periods %d and %d, want a new one after 12 hours", a, b)
	}
}

func TestItem_RoundTrip(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		want := Item{rapid.Uint64().Draw(t, "version"), rapid.Int64().Draw(t, "created"), []byte(rapid.String().Draw(t, "attrs"))}
		got, err := DecodeItem(want.Append(nil))
		if err != nil || got.Version != want.Version || got.Created != want.Created || !bytes.Equal(got.Attrs, want.Attrs) {
			t.Fatalf("got %+v, %v, want %+v", got, err, want)
		}
	})
}

func TestCheckID(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ id, wantErr string }{
		{"a", ""},
		{"\x00", ""},
		{strings.Repeat("ä", 128), ""},
		{"", "id is empty"},
		{strings.Repeat("a", 257), "id has 257 bytes, limit 256"},
		{"a\xff", `id "a\xff" is not valid UTF-8`},
	} {
		got := ""
		if err := CheckID(tc.id); err != nil {
			got = err.Error()
		}
		if got != tc.wantErr {
			t.Errorf("CheckID(%q) = %q, want %q", tc.id, got, tc.wantErr)
		}
	}
}

// Rank keys sort as (collection, rank falling, id) and give their parts back.
func TestRankKey_SortsAndParses(t *testing.T) {
	t.Parallel()
	type rank struct {
		c  CollectionID
		m  Mass
		id string
	}
	draw := rapid.Custom(func(t *rapid.T) rank {
		return rank{
			CollectionID(rapid.SampledFrom([]uint32{1, 2, 255, 256, math.MaxUint32}).Draw(t, "collection")),
			rapid.OneOf(rapid.Just(Mass{}), rapid.Custom(func(t *rapid.T) Mass {
				exp := rapid.OneOf(rapid.Int64Range(-3, 3), rapid.Int64Range(-1<<40, 1<<40)).Draw(t, "exponent")
				return Mass{Exp: exp, Mant: 1<<63 | rapid.Uint64Range(0, 3).Draw(t, "mantissa")}
			})).Draw(t, "rank"),
			rapid.StringMatching(`[\x00\x01a\xff]{1,4}`).Draw(t, "id"),
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		x, y := draw.Draw(t, "x"), draw.Draw(t, "y")
		kx, ky := AppendRankKey(nil, x.c, x.m, x.id), AppendRankKey(nil, y.c, y.m, []byte(y.id))
		want := cmp.Or(cmp.Compare(x.c, y.c), y.m.Compare(x.m), cmp.Compare(x.id, y.id))
		if got := bytes.Compare(kx, ky); got != want {
			t.Fatalf("keys of %+v and %+v compare %d, want %d", x, y, got, want)
		}
		m, id, err := ParseRankKey(kx)
		if err != nil || m != x.m || string(id) != x.id {
			t.Fatalf("parts of %+v = %+v, %q, %v", x, m, id, err)
		}
		lower, upper := RankBounds(x.c)
		if in := bytes.Compare(lower, ky) <= 0 && bytes.Compare(ky, upper) < 0; in != (y.c == x.c) {
			t.Fatalf("%+v in the bounds of collection %d: %t", y, x.c, in)
		}
	})
}

func TestDelivered_KeysOfChainsAreApart(t *testing.T) {
	t.Parallel()
	lower, upper := DeliveredBounds()
	for _, origin := range []ident.Incarnation{{}, {15: 1}, {255, 15: 255}} {
		key := AppendDeliveredKey(nil, origin)
		if bytes.Compare(key, lower) < 0 || bytes.Compare(key, upper) >= 0 {
			t.Errorf("key %x is not within %x to %x", key, lower, upper)
		}
		if got, err := ParseDeliveredKey(key); err != nil || got != origin {
			t.Errorf("ParseDeliveredKey(%x) = %s, %v, want %s", key, got, err, origin)
		}
	}
	for _, key := range [][]byte{ForgottenKey(), ReceiptsKey(), AppendDeliveredKey(nil, ident.Incarnation{})[:16]} {
		if _, err := ParseDeliveredKey(key); err == nil {
			t.Errorf("ParseDeliveredKey(%x) = nil, want an error", key)
		}
	}
	if bytes.Compare(ForgottenKey(), lower) >= 0 {
		t.Error("the key of what is forgotten is among those of chains")
	}
}

func TestParseRankKey_RefusesOthers(t *testing.T) {
	t.Parallel()
	for _, key := range [][]byte{nil, AppendRowKey(nil, 1, "an id that is long enough"), AppendRankKey(nil, 1, Mass{}, ""), AppendRankKey(nil, 1, Mass{Mant: 5}, "a")} {
		if _, _, err := ParseRankKey(key); err == nil {
			t.Errorf("ParseRankKey(%x) is accepted", key)
		}
	}
}

type fixture struct {
	name  string
	bytes []byte
}

// fixtures are records and keys as they lie on disks, by the file that holds them.
func fixtures() map[string][]fixture {
	mass := MakeMass(2_500_000, MakeTick(1_760_000_000_000, week))
	row := Row{Exists: true, Totals: []Total{{0, 3, 2500, mass}, {2, 1, 1000, Mass{}}}}
	item := Item{Version: 300, Created: 7, Attrs: []byte(`{"title":"Alien"}`)}
	schema := DefaultCollection()
	schema.InUse, schema.Dimension = true, 3
	schema.Attributes = []Attribute{{"genre", AttributeStrings}, {"year", AttributeNumber}}
	searched := schema
	searched.Search = &Search{Fields: []SearchField{{"title", 3}}, Language: "german", Popularity: 500}
	embedding := Embedding{Version: 300, Vector: []byte{0, 0, 0x80, 0x3f, 0, 0, 0, 0x80}}
	hide := HardNeg{Hidden: true, Stamp: ident.MakeStamp(1_760_000_000_000) + 3, Origin: ident.Incarnation{15: 9}, Seq: 4}
	receipt := Receipt{Body: [16]byte{1, 2, 3}, ID: ident.EntryID{Term: 3, Index: 300}, Created: true, Refused: []Refusal{{1, "unknown_signal", "x"}}}
	interactions, _ := Interact(nil, 300, MaxInteractions)
	interactions, _ = Interact(interactions, 7, MaxInteractions)
	hashed := MakeSalt([]byte("random")).User("u7")
	eventRow := EventRow{Revision: 300, ID: 301, Seq: 71, Numbering: "7f3a91c2-0", Since: 1_760_000_000_000, Former: HealthOK, Event: Event{
		Cluster: "pg-17", At: 1_760_000_000_000, Expect: 180_000, Health: HealthDegraded, Kind: "failover", Text: "standby missing",
		Labels: `{"region":"eu"}`, State: `{"up":1}`,
	}}
	restored := searched
	restored.Created = 300
	restored.Origin = "books"
	scoped := receipt
	scoped.FirstUsed = 1_760_000_000_000
	scoped.Scopes = []Scope{{Collection: 1, Carried: true}, {Collection: 2, Renamed: true}}
	return map[string][]fixture{
		"records-applied.txt": {
			{"restored collection", restored.Encode()},
			{"scoped receipt", scoped.Append(nil)},
			{"key deleted user", DeletedUserKey(hashed)},
			{"deleted user", DeletedUser{Salted: true, Deletions: []Deletion{{Stamp: 7}, {Collection: "films", Stamp: hide.Stamp}}}.Encode()},
		},
		"records-v1.txt": {
			{"item", item.Append(nil)},
			{"row", row.Append(nil)},
			{"row without signals", (&Row{Exists: true}).Append(nil)},
			{"key roster", RosterKey()},
			{"key collection", CollectionKey("default")},
			{"key item", AppendItemKey(nil, 1, "a")},
			{"key row", AppendRowKey(nil, 1, "a")},
		},
		"records-v2.txt": {
			{"collection", schema.Encode()},
			{"embedding", embedding.Append(nil)},
			{"hardneg", hide.Append(nil)},
			{"receipt", receipt.Append(nil)},
			{"receipts", Receipts{Period: 40740, Now: 300, Earlier: 2}.Encode()},
			{"key embedding", AppendEmbeddingKey(nil, 1, "a")},
			{"key hardneg", AppendHardNegKey(nil, 1, "user", "a")},
			{"key receipt", AppendReceiptKey(nil, 40740, [16]byte{1, 2, 3})},
			{"key receipts", ReceiptsKey()},
		},
		"records-v3.txt": {
			{"delivered", Delivered{Seq: 300, Hash: [16]byte{1, 15: 2}, Owner: ident.Incarnation{3, 15: 4}, Gone: hide.Stamp}.Append(nil)},
			{"forgotten", Forgotten{Before: hide.Stamp}.Encode()},
			{"key delivered", AppendDeliveredKey(nil, ident.Incarnation{5, 15: 6})},
			{"key forgotten", ForgottenKey()},
		},
		"records-v4.txt": {
			{"key rank", AppendRankKey(nil, 1, mass, "a")},
			{"key rank without signals", AppendRankKey(nil, 1, Mass{}, "a")},
		},
		"records-v5.txt": {
			{"row with a number", (&Row{Exists: true, Number: 300, Totals: row.Totals}).Append(nil)},
			{"rank of a number", AppendRankValue(nil, 300)},
			{"index", (&Index{Next: 300, Items: 5, Length: 900, Pending: 2, Left: 200, After: "a"}).Append(nil)},
			{"collection with a search", searched.Encode()},
			{"key index", IndexKey(1)},
			{"key number", AppendNumberKey(nil, 1, 300)},
			{"key terms", AppendTermsKey(nil, 1, 300)},
			{"key posting", AppendPostingKey(nil, 1, "a")},
			{"key older", AppendOlderKey(nil, 1, "a", 300)},
			{"key pending", AppendPendingKey(nil, 1, 300)},
		},
		"records-v6.txt": {
			{"interactions", interactions},
			{"generations", (&Generations{Current: 7, Now: [4]uint64{1, 2, 3, 4}, Earlier: [4]uint64{5, 6, 7, 1 << 63}}).Append(nil)},
			{"hash of a user", hashed[:]},
			{"key interactions", AppendInteractionsKey(nil, 1, 7, User{9})},
			{"key generations", GenerationsKey(1)},
			{"key salt", SaltKey()},
		},
		"records-v7.txt": {
			{"features", EncodeFeatures(ident.CapSearch)},
			{"void", Void{{From: 1, To: 3}, {From: 300, To: 301}}.Append(nil)},
			{"void span", VoidSpan{After: 1, Upto: 300}.Encode()},
			{"key features", FeaturesKey()},
			{"key void", AppendVoidKey(nil, 300)},
			{"key codes", AppendCodesKey(nil, 1, 7)},
			{"key placement", PlacementKey()},
		},
		"records-v8.txt": {
			{"merging", (&Merging{First: 300, Last: 364, From: []byte("a")}).Append(nil)},
			{"key run", AppendRunKey(nil, 1, 300)},
		},
		"records-interactions-v1.txt": {
			{"collection with interactions in shards", Collection{ID: 2, Version: 7, Schema: DefaultCollection().Schema, Sharded: true, InteractionsFrom: 300, Salt: Salt{9}}.Encode()},
		},
		"records-finding.txt": {
			{"collection with optional settings", findingCollection().Encode()},
			{"row with an alias", (&Row{Exists: true, Number: 300, Alias: FirstAlias + 1}).Append(nil)},
			{"interactions with times", Interaction{Item: 300, At: 1_760_000_000_000, Meaning: Dislike}.append([]byte{interactionsTimed})},
			{"key alias", AliasKey(1, FirstAlias+1)},
			{"key aliases", AliasCountKey(1)},
			{"collection with a score for new items", Collection{ID: 2, Version: 7, Schema: Schema{HalfLife: MinHalfLife, NewItemMilli: 2500}}.Encode()},
			{"row with a start and recent signals", (&Row{Exists: true, Start: MakeMass(5, 9), Recent: Recent{MakeMass(7, 72), 1_760_000_000_000}}).Append(nil)},
			{"key centres", CentresKey(1)},
		},
		"records-sync.txt": {
			{"row with a former number", (&Row{Alias: 300}).Append(nil)},
			{"key former number", AliasKey(1, 300)},
		},
		"records-collections.txt": {
			{"collection with a changed half-life", Collection{
				ID: 2, Version: 7, Schema: DefaultCollection().Schema, Decay: Decay{Changed: 1_760_000_000_000, Shift: -300, Generation: 9, Began: 1_760_000_000_001},
			}.Encode()},
			{"tombstone", (&Collection{Name: "films", ID: 2}).Tombstone(Place{300, 4})},
			{"tombstone of a sharded collection", (&Collection{Name: "films", ID: 2, Schema: DefaultCollection().Schema, Sharded: true}).Tombstone(Place{300, 4})},
			{"key tombstone", TombstoneKey(2)},
			{"key sweep", SweepKey(2)},
		},
		"records-events-v1.txt": {
			{"event row", eventRow.Append(nil)},
			{"event change", EventChange{Before: 299, Written: 70_000, At: 1_760_000_000_001, Row: eventRow}.Append(nil)},
			{"hub", Hub{Revision: 300, High: 301, Settled: 302, Breaks: 1, Floor: 2, First: 3, Written: 70_000, Clusters: 4}.Encode()},
			{"key hub", HubKey()},
			{"key event", AppendEventKey(nil, "pg-17")},
			{"key event change", AppendEventChangeKey(nil, 300)},
		},
	}
}

// findingCollection has everything that the capability finding adds to the record of a collection.
func findingCollection() Collection {
	c := Collection{ID: 2, Version: 7, Schema: DefaultCollection().Schema, Sharded: true, InteractionsFrom: 300, Salt: Salt{9}}
	c.Analysis, c.TimedFrom, c.Meanings, c.Synonyms = text.Version2, 400, map[string]Meaning{"view": Seen}, "film\tmovie\n"
	return c
}

// Lines of fixtures that this binary reads and no longer writes.
const (
	collectionV1 = "collection: 010100000000840c240000000001e8070476696577\n"
	ranksV1      = "key rank: 05000000017fffffffffff48cb61\nkey rank without signals: 0500000001ffffffffffffffff61\n"
)

func TestRecords_MatchFixtures(t *testing.T) {
	t.Parallel()
	for file, records := range fixtures() {
		var b strings.Builder
		if file == "records-v1.txt" {
			b.WriteString(collectionV1)
		}
		for _, f := range records {
			b.WriteString(f.name + ": " + hex.EncodeToString(f.bytes) + "\n")
		}
		if file == "records-v1.txt" {
			b.WriteString(ranksV1)
		}
		path := filepath.Join("testdata", file)
		if *update && file != "records-v1.txt" {
			if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if b.String() != string(want) {
			t.Errorf("%s is\n%swant\n%s", file, b.String(), want)
		}
	}
}

// What decodes, encodes to the same bytes; nothing makes a decoder panic.
func FuzzDecode(f *testing.F) {
	for _, records := range fixtures() {
		for _, x := range records {
			f.Add(x.bytes)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if u, err := DecodeDeletedUser(b); err == nil {
			if got := u.Encode(); !bytes.Equal(got, b) {
				t.Errorf("deleted user %x encodes to %x", b, got)
			}
		}
		var r Row
		if err := r.Decode(b); err == nil {
			if got := r.Append(nil); !bytes.Equal(got, b) {
				t.Errorf("row %x encodes to %x", b, got)
			}
		}
		if i, err := DecodeItem(b); err == nil {
			if got := i.Append(nil); !bytes.Equal(got, b) {
				t.Errorf("item %x encodes to %x", b, got)
			}
		}
		if c, err := DecodeCollection("default", b); err == nil {
			if got := c.Encode(); !bytes.Equal(got, b) && b[0] >= collectionVersion {
				t.Errorf("collection %x encodes to %x", b, got)
			}
		}
		if e, err := DecodeEmbedding(b); err == nil {
			if got := e.Append(nil); !bytes.Equal(got, b) {
				t.Errorf("embedding %x encodes to %x", b, got)
			}
		}
		if d, err := DecodeDelivered(b); err == nil {
			if got := d.Append(nil); !bytes.Equal(got, b) {
				t.Errorf("delivered %x encodes to %x", b, got)
			}
		}
		if f, err := DecodeForgotten(b); err == nil {
			if got := f.Encode(); !bytes.Equal(got, b) {
				t.Errorf("forgotten %x encodes to %x", b, got)
			}
		}
		if h, err := DecodeHardNeg(b); err == nil {
			if got := h.Append(nil); !bytes.Equal(got, b) {
				t.Errorf("hard negative %x encodes to %x", b, got)
			}
		}
		if r, err := DecodeReceipt(b); err == nil {
			if got := r.Append(nil); !bytes.Equal(got, b) {
				t.Errorf("receipt %x encodes to %x", b, got)
			}
		}
		if g, err := DecodeGenerations(b); err == nil {
			if got := g.Append(nil); !bytes.Equal(got, b) {
				t.Errorf("generations %x encode to %x", b, got)
			}
		}
		if x, err := DecodeIndex(b); err == nil {
			if got := x.Append(nil); !bytes.Equal(got, b) {
				t.Errorf("index %x encodes to %x", b, got)
			}
		}
		if r, err := DecodeEventRow(b); err == nil {
			if got := r.Append(nil); !bytes.Equal(got, b) {
				t.Errorf("event row %x encodes to %x", b, got)
			}
		}
		if c, err := DecodeEventChange(b); err == nil {
			if got := c.Append(nil); !bytes.Equal(got, b) {
				t.Errorf("event change %x encodes to %x", b, got)
			}
		}
		if h, err := DecodeHub(b); err == nil {
			if got := h.Encode(); !bytes.Equal(got, b) {
				t.Errorf("hub %x encodes to %x", b, got)
			}
		}
		if r, err := DecodeReceipts(b); err == nil {
			if got := r.Encode(); !bytes.Equal(got, b) {
				t.Errorf("receipts %x encode to %x", b, got)
			}
		}
		if rank, id, err := ParseRankKey(b); err == nil {
			c := CollectionID(b[1])<<24 | CollectionID(b[2])<<16 | CollectionID(b[3])<<8 | CollectionID(b[4])
			if got := AppendRankKey(nil, c, rank, id); !bytes.Equal(got, b) {
				t.Errorf("rank key %x encodes to %x", b, got)
			}
		}
	})
}

func BenchmarkRow(b *testing.B) {
	var r Row
	r.Exists = true
	r.Observe(0, 1000, MakeMass(1e6, MakeTick(1_760_000_000_000, week)))
	record := r.Append(nil)
	b.Run("encode", func(b *testing.B) {
		b.ReportAllocs()
		var buf []byte
		for b.Loop() {
			buf = r.Append(buf[:0])
		}
	})
	b.Run("decode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if err := r.Decode(record); err != nil {
				b.Fatal(err)
			}
		}
	})
}
