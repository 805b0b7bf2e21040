package change_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

func TestParsePosition(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		in   string
		want change.Position
		ok   bool
	}{
		{"7f3a91c2-2391", change.Position{History: "7f3a91c2", Index: 2391, Record: change.Whole}, true},
		{"7f3a91c2-2391-0", change.Position{History: "7f3a91c2", Index: 2391}, true},
		{"00000000-0-12", change.Position{History: "00000000", Record: 12}, true},
		{"7f3a91c2-2391@0364", change.Position{History: "7f3a91c2", Index: 2391, Record: change.Whole, Row: "\x03d"}, true},
		{"7f3a91c2-2391-0@0364", change.Position{}, false},
		{"7f3a91c2-2391@", change.Position{}, false},
		{"7f3a91c2-2391@x", change.Position{}, false},
		{"", change.Position{}, false},
		{"2391", change.Position{}, false},
		{"3-17", change.Position{}, false}, // the id of an operational event
		{"7f3a91c2-", change.Position{}, false},
		{"7f3a91c2-1-", change.Position{}, false},
		{"7f3a91c2-01", change.Position{}, false},
		{"7F3A91C2-1", change.Position{}, false},
		{"7f3a91c2-1-2-3", change.Position{}, false},
		{"7f3a91c2-18446744073709551615", change.Position{}, false},
		{"7f3a91c2-1-18446744073709551615", change.Position{}, false},
		{"+f3a91c2-1", change.Position{}, false},
	} {
		got, err := change.ParsePosition(tc.in)
		if (err == nil) != tc.ok {
			t.Errorf("ParsePosition(%q): %v, want ok: %t", tc.in, err, tc.ok)
		}
		if tc.want != (change.Position{}) && got != tc.want || err == nil && got.String() != tc.in {
			t.Errorf("ParsePosition(%q) = %+v, printed %s", tc.in, got, got)
		}
	}
}

// Every id is in one part of each division, and parts are about equally large.
func TestPart(t *testing.T) {
	t.Parallel()
	for _, s := range []string{"0/4", "5/4", "1", "1/", "/4", "1/257", "a/b", "-1/4"} {
		if p, err := change.ParsePart(s); err == nil {
			t.Errorf("%q is %v", s, p)
		}
	}
	sizes := make([]int, 4)
	for i := range 4000 {
		for n := range sizes {
			p, err := change.ParsePart(fmt.Sprintf("%d/4", n+1))
			if err != nil {
				t.Fatal(err)
			}
			if p.Has(fmt.Sprintf("film-%d", i)) {
				sizes[n]++
			}
		}
	}
	if sum := sizes[0] + sizes[1] + sizes[2] + sizes[3]; sum != 4000 || slices.Min(sizes) < 800 {
		t.Errorf("parts of 4000 ids: %v", sizes)
	}
}

// The text of a line is what encoding/json makes of it.
func TestMakeLine(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		text := func(what string) string { return rapid.StringMatching(`[a-z <>&"é]{0,4}`).Draw(t, what) }
		c := api.Change{
			Kind: rapid.SampledFrom([]string{api.KindItem, api.KindSignal, api.KindResolved}).Draw(t, "kind"), Collection: text("collection"), Item: text("item"),
			Signal: text("signal"), User: text("user"), Op: text("op"), AsOf: rapid.Uint64().Draw(t, "as_of"),
			Weight: rapid.Float64Range(0, 1e30).Draw(t, "weight"), Vector: rapid.SliceOfN(rapid.Float32Range(-1e30, 1e30), 0, 3).Draw(t, "vector"),
		}
		if rapid.Bool().Draw(t, "whole") {
			c.At, c.Attrs = new(time.UnixMilli(rapid.Int64Range(0, at).Draw(t, "at")).UTC()), json.RawMessage(`{"title":"Heat"}`)
		}
		line := change.MakeLine(c, change.Position{History: "0000000a", Index: 7})
		var got, want api.Change
		plain, err := json.Marshal(line.Change)
		if err = errors.Join(err, json.Unmarshal(line.Text, &got), json.Unmarshal(plain, &want)); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: %v, want %s", line.Text, err, plain)
		}
	})
}

// The direct encoder lists the fields by name, so it silently drops a new one.
func TestMakeLine_HasEveryField(t *testing.T) {
	t.Parallel()
	notInDataLines := []string{"Sub", "Reweigh", "Phase", "After"}
	for field := range reflect.TypeFor[api.Change]().Fields() {
		if field.Name == "ID" || slices.Contains(notInDataLines, field.Name) {
			continue
		}

		c := api.Change{Kind: api.KindDeleteUser}
		switch value := reflect.ValueOf(&c).Elem().FieldByIndex(field.Index); value.Kind() {
		case reflect.String:
			value.SetString("x")
		case reflect.Bool:
			value.SetBool(true)
		case reflect.Uint64:
			value.SetUint(1)
		default:
			continue
		}

		line := change.MakeLine(c, change.Position{History: "0000000a", Index: 7})
		var got api.Change
		if err := json.Unmarshal(line.Text, &got); err != nil || !reflect.DeepEqual(got, line.Change) {
			t.Errorf("%s is missing from %s (%v)", field.Name, line.Text, err)
		}
	}
}

// Every recovery of a cluster, and every other cluster, has another history.
func TestHistoryOf(t *testing.T) {
	t.Parallel()
	seen := map[change.History]bool{}
	for _, c := range []ident.ClusterID{{}, {1}} {
		for _, h := range []ident.History{{}, {Epoch: 1, Nonce: 5}, {Epoch: 1, Nonce: 6}, {Epoch: 2, Nonce: 5}} {
			name := change.HistoryOf(c, h)
			if len(name) != 8 || seen[name] {
				t.Errorf("history %q of %v %v: want 8 digits that no other one has", name, c, h)
			}
			seen[name] = true
		}
	}
}

const at = 1_760_000_000_000

func writes(all ...command.Write) *pb.Entry {
	var payloads [][]byte
	for _, w := range all {
		payloads = append(payloads, command.EncodeWrite(w))
	}
	return &pb.Entry{Index: new(uint64(7)), Term: new(uint64(2)), Data: command.EncodeWrites(ident.MakeStamp(at), payloads)}
}

func sample() *pb.Entry {
	op := func(ms int64, r ...command.Record) command.Op {
		return command.Op{Stamp: ident.MakeStamp(ms), Write: command.EncodeWrite(command.Write{Records: r})}
	}
	vector := make([]byte, 8)
	for i, f := range []float32{1, 2.5} {
		bits := math.Float32bits(f)
		vector[4*i], vector[4*i+1], vector[4*i+2], vector[4*i+3] = byte(bits), byte(bits>>8), byte(bits>>16), byte(bits>>24)
	}
	return writes(
		command.Write{Records: []command.Record{
			command.Item{ID: "m1", Attrs: []byte(`{"title":"<Heat>"}`)},
			command.Signal{Item: "m1", Type: "view", User: "u7", Milli: 1500},
			command.Signal{Item: "m1", Type: "view", Milli: 1000, At: at - 5000},
		}},
		command.Write{Records: []command.Record{command.Outbox{
			Origin: ident.Incarnation{1}, Owner: ident.Incarnation{2}, First: 1,
			Ops: []command.Op{
				op(at-9000, command.Signal{Item: "m2", Type: "view", Milli: 1000}),
				op(at+9000, command.HardNeg{Item: "m2", User: "u1", Hide: true}, command.HardNeg{Item: "m2", User: "u1"}),
			},
		}}},
		command.Write{Records: []command.Record{
			command.OutboxForget{Before: 1},
			command.Embedding{Item: "m1", Vector: vector},
			command.Delete{Collection: "films", ID: "m1"},
			command.Collection{Name: "films", Schema: entity.Schema{HalfLife: time.Hour, Types: []entity.SignalType{{Name: "like", Milli: 2000}}}},
		}},
	)
}

func TestAppend(t *testing.T) {
	t.Parallel()
	all := []string{
		`{"id":"0000000a-7-0","at":"2025-10-09T08:53:20Z","kind":"item","collection":"default","item":"m1","attrs":{"title":"<Heat>"}}`,
		`{"id":"0000000a-7-1","at":"2025-10-09T08:53:20Z","kind":"signal","collection":"default","item":"m1","signal":"view","user":"u7","weight":1.5}`,
		`{"id":"0000000a-7-2","at":"2025-10-09T08:53:15Z","kind":"signal","collection":"default","item":"m1","signal":"view","weight":1}`,
		`{"id":"0000000a-7-3","at":"2025-10-09T08:53:11Z","kind":"signal","collection":"default","item":"m2","signal":"view","weight":1}`,
		`{"id":"0000000a-7-4","at":"2025-10-09T08:53:20Z","kind":"hardneg","collection":"default","item":"m2","user":"u1","op":"hide"}`,
		`{"id":"0000000a-7-5","at":"2025-10-09T08:53:20Z","kind":"hardneg","collection":"default","item":"m2","user":"u1","op":"unhide"}`,
		`{"id":"0000000a-7-7","at":"2025-10-09T08:53:20Z","kind":"embedding","collection":"default","item":"m1","vector":[1,2.5]}`,
		`{"id":"0000000a-7-8","at":"2025-10-09T08:53:20Z","kind":"delete","collection":"films","item":"m1"}`,
		`{"id":"0000000a-7-9","at":"2025-10-09T08:53:20Z","kind":"schema","collection":"films","schema":{"half_life":"1h0m0s","signals":{"like":{"weight":2}}}}`,
	}
	before := change.Position{History: "0000000a", Index: 6, Record: change.Whole}
	after := func(record uint64) change.Position {
		return change.Position{History: "0000000a", Index: 7, Record: record}
	}
	for _, tc := range []struct {
		name   string
		after  change.Position
		void   entity.Void
		filter change.Filter
		want   []string
	}{
		{"everything", before, nil, change.Filter{}, all},
		{"after a record", after(2), nil, change.Filter{}, all[3:]},
		{"after the entry", after(change.Whole), nil, change.Filter{}, nil},
		{"without the void ones", before, entity.Void{{From: 0, To: 1}, {From: 3, To: 7}}, change.Filter{}, []string{all[1], all[2], all[6], all[7], all[8]}},
		{"of two kinds", before, nil, change.Filter{Kinds: []string{"item", "delete"}}, []string{all[0], all[7]}},
		{"of a collection", before, nil, change.Filter{Collections: []string{"films"}}, all[7:]},
		{"of an item", before, nil, change.Filter{Item: "m2"}, all[3:6]},
		{"of a prefix", before, nil, change.Filter{Prefix: "m", Kinds: []string{"hardneg"}}, all[4:6]},
		{"of a part", before, nil, change.Filter{Part: change.Part{Number: 1, Of: 2}}, all[8:]},
		{"of the other part", before, nil, change.Filter{Part: change.Part{Number: 2, Of: 2}, Kinds: []string{"item", "delete", "schema"}}, []string{all[0], all[7], all[8]}},
		{"of an item, and all schemas", before, nil, change.Filter{Item: "x", Schemas: true}, all[8:]},
		{"of a user", before, nil, change.Filter{User: "u7"}, all[1:2]},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got, err := change.Append(nil, change.Entry{Entry: sample(), Void: tc.void}, tc.after, tc.filter)
			if err != nil {
				t.Fatal(err)
			}
			var b strings.Builder
			enc := json.NewEncoder(&b)
			enc.SetEscapeHTML(false)
			for _, c := range got {
				if err := enc.Encode(c.Change); err != nil {
					t.Fatal(err)
				}
			}
			want := strings.Join(tc.want, "\n")
			if got := strings.TrimSpace(b.String()); got != want {
				t.Errorf("changes\n%s\nwant\n%s", got, want)
			}
		})
	}
}

// Entries that are no writes have no changes; one that cannot be decoded is an error, not a gap.
func TestAppend_OtherEntries(t *testing.T) {
	t.Parallel()
	for _, e := range []*pb.Entry{{}, {Data: command.EncodeCheck(0)}, {Type: pb.EntryConfChangeV2.Enum(), Data: []byte("x")}} {
		if got, err := change.Append(nil, change.Entry{Entry: e}, change.Position{}, change.Filter{}); err != nil || len(got) != 0 {
			t.Errorf("%v: %v, %v", e, got, err)
		}
	}
	if _, err := change.Append(nil, change.Entry{Entry: &pb.Entry{Data: []byte{99, 1}}}, change.Position{}, change.Filter{}); err == nil {
		t.Error("an unknown kind was skipped")
	}
}
