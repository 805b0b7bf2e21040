package apply

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// opinions returns a schema with a signal type for each meaning.
func opinions() entity.Schema {
	s := entity.DefaultCollection().Schema
	s.Types = []entity.SignalType{{Name: "like", Milli: 1000}, {Name: "dislike"}, {Name: "view", Milli: 1000}}
	s.Meanings = map[string]entity.Meaning{"dislike": entity.Dislike}
	return s
}

// ofToken returns the record that a token of user sends for the item "a".
func ofToken(collection, user, typ string) command.Keyed {
	s := command.Signal{Collection: collection, Item: "a", Type: typ, User: user, Milli: 1000}
	return command.Keyed{Key: command.OnceKey(command.UserPrefix(user), s), Record: s}
}

// receiptsOfUser counts the stored receipts of a user's signals.
func (g *group) receiptsOfUser(t fataler, user string) (n int) {
	view := g.store.NewView()
	defer func() { _ = view.Close() }()

	lower, upper := entity.ReceiptBounds(0, math.MaxUint32)
	var all uint64
	err := view.Scan(lower, upper, func(key, _ []byte) error {
		all++
		if _, hash, _ := entity.ParseReceiptKey(key); command.SenderPrefixOf(hash) == command.UserPrefix(user) {
			n++
		}
		return nil
	})
	if counts := g.m.receipts; err != nil || counts.Now+counts.Earlier != all {
		t.Fatalf("the state has %d receipts, and counts %+v: %v", all, counts, err)
	}
	return n
}

// opinionState is what a collection has about the item "a".
type opinionState struct {
	counts   map[string]uint64         // by signal type
	meanings map[string]entity.Meaning // by user
}

func newOpinionState() opinionState {
	return opinionState{counts: map[string]uint64{}, meanings: map[string]entity.Meaning{}}
}

func (s opinionState) equal(other opinionState) bool {
	return maps.Equal(s.counts, other.counts) && maps.Equal(s.meanings, other.meanings)
}

var opinionUsers = []string{"ann", "bob"}

// storedOpinions reads the opinionState of c from the replicated state or from a copy of a shard.
func storedOpinions(t fataler, store *state.Store, c *entity.Collection, salt entity.Salt) opinionState {
	view := store.NewView()
	defer func() { _ = view.Close() }()
	s := newOpinionState()

	var row entity.Row
	record, ok, rowErr := view.Get(entity.AppendRowKey(nil, c.ID, "a"))
	if ok {
		rowErr = row.Decode(record)
	}
	for _, total := range row.Totals {
		s.counts[c.Types[total.Type].Name] = total.Count
	}

	lower, upper := entity.DataInteractions.Bounds(c.ID)
	scanErr := view.Scan(lower, upper, func(key, record []byte) error {
		history, err := entity.ReadInteractions(record)
		for _, user := range opinionUsers {
			if err == nil && salt.User(user) == entity.InteractionsUser(key) {
				s.meanings[user] = history.First().Meaning
			}
		}
		return err
	})
	if err := errors.Join(rowErr, scanErr); err != nil {
		t.Fatalf("read the opinions: %v", err)
	}
	return s
}

// fedOpinions computes the opinionState of c from the lines of a change feed.
func fedOpinions(lines []*change.Line, c *entity.Collection, salt entity.Salt) opinionState {
	s := newOpinionState()
	for _, l := range lines {
		typ, _ := c.Type(l.Signal)
		switch l.Kind {
		case api.KindSignal:
			s.counts[l.Signal]++
			s.meanings[l.User] = c.Meaning(typ)
		case api.KindDeleteUser:
			delete(s.meanings, l.User)
		case api.KindInteraction:
			for _, user := range opinionUsers {
				if hash := salt.User(user); l.UserHash == hex.EncodeToString(hash[:]) {
					s.meanings[user] = c.Meaning(typ)
				}
			}
		}
	}
	return s
}

// onceModel is the reference for the signals of tokens in one collection.
type onceModel struct {
	opinionState
	counted map[[2]string]uint32 // the period in which a user's signal of a type has last counted
}

func (m *onceModel) signal(user, typ string, period uint32) {
	if last, ok := m.counted[[2]string{user, typ}]; !ok || last+1 < period {
		m.counted[[2]string{user, typ}] = period
		m.counts[typ]++
	}

	m.meanings[user] = entity.Interest
	if typ == "dislike" {
		m.meanings[user] = entity.Dislike
	}
}

func (m *onceModel) deleteUser(user string) {
	delete(m.meanings, user)
	maps.DeleteFunc(m.counted, func(key [2]string, _ uint32) bool { return key[0] == user })
}

func (m *onceModel) receiptsOf(user string, period uint32) (n int) {
	for key, last := range m.counted {
		if key[0] == user && last+1 >= period {
			n++
		}
	}
	return n
}

// The replicated state, the copy of a shard and a change feed all agree with the model, however the log is divided into batches.
func TestOnce_MatchesModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		g := newCurrentGroup(t)
		defer func() { g.close() }()
		placement := g.place(1)
		g.write(command.Collection{Name: "whole", Schema: opinions()}, command.Collection{Name: "parts", Schema: opinions(), Sharded: true})

		names := []string{"whole", "parts"}
		models := map[string]*onceModel{}
		for _, name := range names {
			models[name] = &onceModel{opinionState: newOpinionState(), counted: map[[2]string]uint32{}}
		}

		var log []*pb.Entry
		first := g.store.Position().Applied.Index + 1
		at := int64(now)
		for i := range uint64(rapid.IntRange(1, 25).Draw(rt, "entries")) {
			at += 1 + rapid.SampledFrom([]int64{0, 0, 0, 0, entity.KeyPeriod.Milliseconds()}).Draw(rt, "pause")

			var records []command.Record
			for range rapid.IntRange(1, 4).Draw(rt, "records") {
				name := rapid.SampledFrom(names).Draw(rt, "collection")
				user := rapid.SampledFrom(opinionUsers).Draw(rt, "user")
				switch step := rapid.SampledFrom([]string{"like", "like", "dislike", "dislike", "view", "delete"}).Draw(rt, "step"); step {
				case "delete":
					records = append(records, command.DeleteUser{Collection: name, User: user})
					models[name].deleteUser(user)
				default:
					records = append(records, ofToken(name, user, step))
					models[name].signal(user, step, entity.PeriodOf(ident.MakeStamp(at)))
				}
			}
			log = append(log, entry(first+i, payloadAt(ident.MakeStamp(at), command.Write{Records: records})))
		}

		for rest := log; len(rest) > 0; {
			n := rapid.IntRange(1, len(rest)).Draw(rt, "batch")
			if err := g.m.Apply([]*Run{{Entries: rest[:n]}}); err != nil {
				rt.Fatal(err)
			}
			rest = rest[n:]

			if rapid.IntRange(0, 4).Draw(rt, "restart") == 0 {
				g.close()
				g.open()
			}
		}

		view := g.store.NewView()
		voids, voidsErr := Voids(view, first, first+uint64(len(log)))
		schemas, schemasErr := LoadShardSchemas(view)
		if err := errors.Join(voidsErr, schemasErr, view.Close(), g.scrub()); err != nil {
			rt.Fatal(err)
		}

		salt := g.m.interactions.salt
		var effects []Effect
		lines := map[string][]*change.Line{}
		for _, e := range log {
			void := voids[e.GetIndex()]
			if err := Effects(e, void, schemas, func(_ int, x Effect) { effects = append(effects, x) }); err != nil {
				rt.Fatal(err)
			}
			for _, name := range names {
				filter := change.Filter{Collections: []string{name}, Interactions: true}
				more, err := change.Append(lines[name], change.Entry{Entry: e, Void: void, Salt: salt}, change.Position{}, filter)
				if err != nil {
					rt.Fatal(err)
				}
				lines[name] = more
			}
		}

		shard := newPartial(rt, placement.Shards[0].First)
		defer func() { _ = shard.store.Close() }()
		if err := shard.copy.Apply(effects, schemas, g.store.Position().Applied); err != nil {
			rt.Fatal(err)
		}

		for name, store := range map[string]*state.Store{"whole": g.store, "parts": shard.store} {
			want := models[name].opinionState
			if got := storedOpinions(rt, store, schemas[name], salt); !got.equal(want) {
				rt.Fatalf("%s has %v, want %v", name, got, want)
			}
			if got := fedOpinions(lines[name], schemas[name], salt); !got.equal(want) {
				rt.Fatalf("the change feed of %s gives %v, want %v", name, got, want)
			}
		}

		period := entity.PeriodOf(ident.MakeStamp(at))
		for _, user := range opinionUsers {
			want := models["whole"].receiptsOf(user, period) + models["parts"].receiptsOf(user, period)
			if got := g.receiptsOfUser(rt, user); got != want {
				rt.Fatalf("%s has %d receipts, want %d", user, got, want)
			}
		}
	})
}

func TestOnce_WithDeletionsOutboxesAndCopies(t *testing.T) {
	t.Parallel()
	type records = []command.Record
	like := ofToken("shop", "ann", "like")
	dislike := ofToken("shop", "ann", "dislike")
	deletion := command.DeleteUser{Collection: "shop", User: "ann"}
	declared := command.Collection{Name: "shop", Schema: opinions()}
	recreation := records{command.DeleteCollection{Name: "shop"}, declared}

	impersonal := declared
	impersonal.Schema.NoInteractions = true
	withoutLike := declared
	withoutLike.Schema = entity.DefaultCollection().Schema

	// Step i is applied i seconds after now, so these operations precede every step.
	local := func(all ...command.Record) command.Record {
		o := command.Outbox{Origin: ident.Incarnation{9}, Owner: ident.Incarnation{1}, First: 1}
		for i, r := range all {
			o.Ops = append(o.Ops, command.Op{Stamp: ident.MakeStamp(now + int64(i)), Write: oneOf(r)})
		}
		return o
	}
	carried := func(collection string) command.Record {
		receipt := entity.Receipt{Body: like.Key.Body, FirstUsed: now}
		return command.Carried{Collection: collection, Fact: command.UsedKey{Period: entity.PeriodOf(stamp), Hash: like.Key.Hash, Receipt: receipt}}
	}
	copiedLike := command.Keyed{Key: command.CopiedKey(like.Key.Hash), Record: like.Record}
	renamed := command.Collection{Name: "renamed", Schema: opinions()}

	for _, tc := range []struct {
		name     string
		steps    records
		likes    uint64
		meaning  string // of the history; empty: there is none
		receipts int
	}{
		{"from an outbox", records{declared, local(like, dislike, like)}, 1, "interest", 2},
		{"an earlier repetition from an outbox", records{declared, like, dislike, local(like)}, 1, "dislike", 2},
		{"from an outbox after the deletion", records{declared, deletion, local(like, like, like)}, 1, "", 0},
		{"a return after late signals", records{declared, deletion, local(like), like}, 2, "interest", 1},
		{"without personal feeds", records{impersonal, like, like}, 1, "", 1},
		{"a deletion without personal feeds", records{impersonal, like, deletion}, 1, "", 0},
		{"after a refusal", records{withoutLike, like, declared, like}, 1, "interest", 1},
		{"before the collection", records{like, declared, like}, 1, "interest", 1},
		{"a new collection of the name", slices.Concat(records{declared, like}, recreation, records{like, like}), 1, "interest", 1},
		{"a deletion after a new collection", slices.Concat(records{declared, like}, recreation, records{deletion}), 0, "", 0},
		{"a carried receipt", records{declared, carried("shop"), like}, 0, "interest", 1},
		{"a deletion after a carried receipt", records{declared, carried("shop"), deletion}, 0, "", 0},
		{"a carried receipt after the deletion", records{declared, deletion, carried("shop")}, 0, "", 0},
		{"another collection keeps the receipt", records{declared, renamed, like, carried("renamed"), deletion}, 1, "", 1},
		{"a return beside another collection", records{declared, renamed, like, carried("renamed"), deletion, like}, 2, "interest", 1},
		{"a deletion under another name", records{declared, renamed, carried("renamed"), command.DeleteUser{Collection: "renamed", User: "ann"}}, 0, "", 0},
		{"a copy of a signal that both sides have", records{declared, like, dislike, copiedLike}, 1, "interest", 2},
	} {
		t.Run(tc.name, func(t *testing.T) {
			g := newCurrentGroup(t)
			defer g.close()
			for i, r := range tc.steps {
				g.send(ident.MakeStamp(now+1000*int64(i+1)), command.Write{Records: records{r}})
			}

			got := storedOpinions(t, g.store, g.m.collections["shop"], g.m.interactions.salt)
			meaning := ""
			if m, ok := got.meanings["ann"]; ok {
				meaning = map[entity.Meaning]string{entity.Interest: "interest", entity.Dislike: "dislike"}[m]
			}
			if got.counts["like"] != tc.likes || meaning != tc.meaning {
				t.Errorf("%d likes and the history %q, want %d and %q", got.counts["like"], meaning, tc.likes, tc.meaning)
			}
			if n := g.receiptsOfUser(t, "ann"); n != tc.receipts {
				t.Errorf("the user has %d receipts, want %d", n, tc.receipts)
			}
			if err := g.scrub(); err != nil {
				t.Error(err)
			}
		})
	}
}

// The signals of a few very active users must not make the filter useless for their next ones.
func TestOnce_KeysOfOneSenderSpreadInTheFilter(t *testing.T) {
	t.Parallel()
	const signals = 2000
	key := func(item int) [16]byte {
		return command.OnceKey(command.UserPrefix("ann"), command.Signal{Collection: "shop", Item: fmt.Sprint(item), Type: "view"}).Hash
	}

	f := newHashFilter(entity.ReceiptBounds(0, 1))
	f.grow(signals)
	for item := range signals {
		f.add(key(item))
	}

	passed := 0
	for item := range signals {
		if f.mayHave(key(signals + item)) {
			passed++
		}
	}
	if passed > signals/100 {
		t.Errorf("the filter lets %d of %d absent keys pass", passed, signals)
	}
}
