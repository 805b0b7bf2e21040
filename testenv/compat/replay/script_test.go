package replay

import (
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// script writes the steps of the log. Only -record runs it: the tests apply the recorded bytes, which no change of an encoder or
// of a constant can alter.
type script struct {
	t        *testing.T
	steps    []Step
	phase    string
	now      int64 // Unix time in milliseconds
	keys     int   // idempotency keys so far
	chains   byte  // of outboxes so far
	features ident.Capabilities
	roster   membership.Roster
}

// writeScript returns the whole log. Add new steps only at its end.
func writeScript(t *testing.T) []Step {
	s := &script{t: t, phase: "base", now: 1_760_000_000_000}
	s.genesis()
	s.write("collections", command.Collection{Name: "plain", Schema: films()})
	s.everything()

	s.activate("search", ident.CapSearch|ident.CapInteractions|ident.CapBulk|ident.CapEvents|ident.CapShards)
	s.keyed("sharded without shards", command.Collection{Name: "parts", Schema: films(), Sharded: true})
	placement := shard.New(2, []ident.MemberID{1, 2, 3}, 2)
	s.add("placement", command.EncodePlacement(placement.Encode()))
	s.add("outdated placement", command.EncodePlacement(placement.Encode()))
	s.write("collections", command.Collection{Name: "parts", Schema: films(), Sharded: true})
	s.languages()
	s.everything()

	s.activate("finding", ident.CapConsumers|ident.CapErasure|ident.CapReset|ident.CapCopies|ident.CapManage|ident.CapNonVoters)
	s.keyed("centres without finding", command.Centres{Collection: "plain"})
	s.features |= ident.CapFinding
	s.add("last capability", command.EncodeFeature(ident.CapFinding))
	s.everything()
	s.source("a source that outlives the phase", "old", 0)
	kept := command.Write{Key: s.key(), Records: []command.Record{command.Delete{Collection: "gone", ID: "i0"}}}
	s.writes("a receipt that outlives the phase", kept)

	s.activate("notes", ident.CapNotes)
	s.writes("the receipt of the phase before", kept)
	s.source("the source of the phase before", "old", 3)
	s.everything()

	s.activate("catalog", ident.CapCatalog)
	s.panelSettings()

	s.activate("applied", ident.CapApplied)
	s.everything()
	s.facts()
	s.salvage()
	s.pendingBeforeChanges()

	s.activate("changes", ident.CapChanges)
	s.changes()
	s.everything()

	s.activate("lasting", ident.CapLasting)
	s.retention()

	s.activate("once", ident.CapOnce)
	s.tokenSignals()

	s.activate("work", ident.CapWork)
	s.write("a deletion within the bound of its terms", command.Delete{Collection: "plain", ID: "i0"})

	s.activate("titles", ident.CapTitles|ident.CapGroups)
	s.latestAnalysis()
	s.wordsOfAnalysis3()

	s.activate("analyses", ident.CapAnalyses)
	s.namedAnalyses()

	s.activate("prose", ident.CapProse)
	s.wordsOfAnalysis4()

	s.activate("secrets", ident.CapSecrets)
	s.otherSecrets()

	s.activate("ranking", ident.CapRanking)

	s.activate("drains", ident.CapDrains)

	s.activate("purge", ident.CapPurge)
	s.purges()

	s.write("interests that are not counted", s.interests(9, 8, 7)...)
	s.activate("repeats", ident.CapRepeats)
	s.repeats()

	s.activate("browsing", ident.CapBrowsing)

	s.activate("dated", ident.CapDated)
	s.datedDeletions()

	s.resentSignals(placement)
	s.lateDuplicates()
	s.add("a reserved index", command.EncodeReserve(1))
	s.erasures()

	s.activate("owners", ident.CapOwners)

	s.activate("sync", ident.CapSync)
	s.withdrawals()
	s.restoredCollections()
	s.formerFields()
	s.merchandisingRules()

	return s.steps
}

// resentSignals repeats earlier requests after a reset of the first shard of placement, and after a merge.
func (s *script) resentSignals(placement shard.Placement) {
	s.expireKeys()

	batch := command.Write{Key: s.key()}
	var keyedRecords command.Write
	for i := range 6 {
		signal := command.Signal{Collection: "parts", Item: fmt.Sprint("resent", i), Type: "view", User: "resender", Milli: 1000}
		batch.Records = append(batch.Records, signal)
		keyedRecords.Records = append(keyedRecords.Records,
			command.Keyed{Key: *s.key(), Record: signal},
			command.Keyed{Key: command.OnceKey(command.UserPrefix(signal.User), signal), Record: signal})
	}
	s.writes("signals before a reset", batch, keyedRecords)

	last := ident.EntryID{Term: 1, Index: uint64(len(s.steps))}
	s.add("reset", command.EncodePlacement(placement.Reset(1, 1, last).Encode()))
	s.writes("signals after a reset", batch, keyedRecords)

	s.activate("resend", ident.CapResend)
	s.writes("signals after a reset", batch, keyedRecords)
	s.writes("signals after a reset, repeated", batch, keyedRecords)

	note := func(lines uint64, from, to string) command.Write {
		return command.Write{Records: []command.Record{command.Part{
			Collection: "parts", Source: entity.MergeSource, Omitted: []entity.LineRefusal{{Line: lines + 1}},
			From: entity.SourcePosition{Lines: lines, Mark: from}, To: entity.SourcePosition{Lines: lines + 1, Mark: to},
		}}}
	}
	s.writes("the beginning of a merge", note(0, "", "1"))
	s.write("merged totals", command.Totals{Collection: "parts", Item: "resent0"})
	s.writes("signals during a merge", batch, keyedRecords)
	s.writes("the end of a merge", note(1, "1", ""))
	s.writes("signals after a merge", batch, keyedRecords)
	s.writes("signals after a merge, repeated", batch, keyedRecords)
}

// lateDuplicates repeats a signal from an outbox that predates a key rotation, and then from the source of a merge.
func (s *script) lateDuplicates() {
	signal := command.Signal{Collection: "plain", Item: "late", Type: "view", Milli: 1000}
	queued := command.Write{Key: s.key(), Records: []command.Record{signal}}
	retry := command.Write{Key: s.key(), Records: queued.Records}
	retry.OtherKeys.OfWrite = []command.Key{*queued.Key}
	s.writes("a retry with a new secret", retry)

	s.chains++
	op := command.Op{Stamp: s.stamp(), Write: command.EncodeWrite(queued)}
	s.write("its original from an outbox", command.Outbox{Origin: ident.Incarnation{0xa0, s.chains}, Owner: ident.Incarnation{2}, First: 1, Ops: []command.Op{op}})

	forwarded := command.Keyed{Key: command.FillingKey(retry.Key.Hash), Record: signal}
	s.write("the beginning of another merge", command.Part{
		Collection: "plain", Source: entity.MergeSource, Omitted: []entity.LineRefusal{{Line: 1}}, To: entity.SourcePosition{Lines: 1, Mark: "1"},
	})
	s.write("a forwarded signal that the merge has kept", forwarded)
	s.write("totals that replace it", command.Totals{Collection: "plain", Item: "late"})
	s.write("a forwarded signal that the merge has replaced", forwarded)
}

// otherSecrets repeats writes and records with a new secret, and uses their keys for different requests.
func (s *script) otherSecrets() {
	for _, name := range []string{"plain", "parts"} {
		signal := command.Signal{Collection: name, Item: "i0", Type: "view", User: "rotated", Milli: 1000}
		write := func(ofWrite, ofRecord *command.Key) command.Write {
			return command.Write{Key: ofWrite, Records: []command.Record{signal, command.Keyed{Key: *ofRecord, Record: signal}}}
		}
		oldOfWrite, oldOfRecord := s.key(), s.key()
		s.writes("a write with the old secret in "+name, write(oldOfWrite, oldOfRecord))

		withNewSecret := func(otherOfWrite command.Key, body byte) command.Write {
			ofRecord := s.key()
			ofRecord.Body[1] = body
			w := write(s.key(), ofRecord)
			w.OtherKeys.OfWrite = []command.Key{otherOfWrite}
			w.OtherKeys.OfRecords = []command.OtherHash{{Own: ofRecord.Hash, Other: oldOfRecord.Hash}}
			return w
		}
		different := command.Key{Hash: oldOfWrite.Hash}
		s.writes("its repetition with the new secret in "+name, withNewSecret(*oldOfWrite, 0))
		s.writes("the repetition of its record in "+name, withNewSecret(*s.key(), 0))
		s.writes("a different request with its keys in "+name, withNewSecret(different, 1))

		fence := command.Write{Key: s.key(), Records: []command.Record{command.Signal{Collection: "fence", Item: "fence", Type: "fence"}}}
		fence.OtherKeys.OfWrite = []command.Key{different}
		s.writes("a fence with its key in "+name, fence)

		lost := s.key()
		fence.Key = s.key()
		fence.OtherKeys.OfWrite = []command.Key{{Hash: lost.Hash}}
		s.writes("a fence before a write with the old secret in "+name, fence, write(lost, s.key()))
	}
}

// importedCollections get bulk writes. The second one searches only the attribute text.
var importedCollections = []string{"plain", text.DefaultLanguage, "parts"}

// bulk writes items, given by their ids and attributes, to each of importedCollections, in a write that is too large to be indexed at once.
func (s *script) bulk(name string, items ...[2]string) {
	ballast := fmt.Appendf(nil, `{"ballast":"%s"}`, strings.Repeat(" ", 16<<10))
	records := []command.Record{command.Item{Collection: "plain", ID: "ballast", Attrs: ballast}}
	for _, c := range importedCollections {
		for _, item := range items {
			records = append(records, command.Item{Collection: c, ID: item[0], Attrs: []byte(item[1])})
		}
	}
	s.write(name, records...)
}

// importedAttrs are the first attributes of the items that changes updates.
const importedAttrs = `{"note":"red","price":5,"sku":"A-1","text":"oak chair"}`

// manyAttrs returns more attributes than the changes of a pending item can list.
func manyAttrs(value int) string {
	var members []string
	for i := range 40 {
		members = append(members, fmt.Sprintf(`"a%02d":%d`, i, value))
	}
	return "{" + strings.Join(members, ",") + "}"
}

// pendingBeforeChanges indexes the items for changes, and leaves one pending without a list of changes.
func (s *script) pendingBeforeChanges() {
	items := [][2]string{{"many", manyAttrs(1)}}
	for _, id := range []string{"same", "spelling", "price", "text", "note", "sku", "twice", "back", "single", "deleted", "early"} {
		items = append(items, [2]string{id, importedAttrs})
	}
	s.bulk("a catalogue", items...)
	s.index("index of the catalogue")
	s.bulk("an unchanged item becomes pending", [2]string{"early", importedAttrs})
}

// changes imports a catalogue again with each kind of change, changes pending items, and indexes two collections in small steps.
func (s *script) changes() {
	with := func(id, former, present string) [2]string {
		return [2]string{id, strings.Replace(importedAttrs, former, present, 1)}
	}
	unchanged := func(id string) [2]string { return [2]string{id, importedAttrs} }
	repriced := func(id string) [2]string { return with(id, ":5", ":6") }

	s.bulk("unchanged items", unchanged("same"), unchanged("early"))
	s.bulk("updated values",
		repriced("price"), repriced("twice"), repriced("back"), repriced("single"), repriced("deleted"), repriced("early"),
		with("spelling", ":5", ":5.0"), [2]string{"many", manyAttrs(2)}, unchanged("same"), unchanged("new"))
	s.bulk("updated texts",
		with("text", "oak", "steel"), with("note", "red", "blue"), with("sku", "A-1", "B-2"), with("twice", "chair", "table"),
		unchanged("back"), repriced("price"))

	for _, c := range importedCollections {
		s.write("single writes of pending items in "+c,
			command.Item{Collection: c, ID: "price", Attrs: []byte(repriced("price")[1])},
			command.Item{Collection: c, ID: "single", Attrs: []byte(importedAttrs)},
			command.Delete{Collection: c, ID: "deleted"})
	}
	for i := range 8 {
		s.write(fmt.Sprint("collections take turns ", i), command.Index{Most: 2})
	}
}

// salvage offers the default collection a newer schema, under an unknown id and under its first one.
func (s *script) salvage() {
	found := entity.DefaultCollection()
	found.Version = 1 << 40
	found.Types = append(found.Types, entity.SignalType{Name: "salvaged", Milli: 1000})
	for _, id := range []entity.CollectionID{entity.MaxCollectionID, found.ID} {
		found.ID = id
		s.add(fmt.Sprint("a salvaged schema with the id ", id), command.EncodeSalvage(command.Salvaged{Name: found.Name, Record: found.Encode()}))
	}
}

// facts deletes a user before earlier writes arrive, and restores what a collection has applied.
func (s *script) facts() {
	earlier := s.now
	for _, name := range []string{"plain", "parts"} {
		s.write("a deletion in "+name, command.DeleteUser{Collection: name, User: "late", Everywhere: name == "parts"})
		s.write("earlier writes in "+name,
			command.Signal{Collection: name, Item: "i0", Type: "view", User: "late", Milli: 1000, At: earlier - 1},
			command.HardNeg{Collection: name, Item: "i0", User: "late", Hide: true, At: earlier - 1})
	}

	view := []command.Record{command.Signal{Collection: "restored", Item: "i0", Type: "view", Milli: 1000}}
	saved := command.Write{Key: s.key(), Records: view}
	lost := command.Write{Key: s.key(), Records: view}
	stamp := ident.MakeStamp(s.now)
	s.writes("keys without their collection", saved, lost)
	s.write("a restored collection", command.Collection{Name: "restored", Schema: films()})
	for _, fact := range []command.Fact{
		command.Origin("plain"),
		command.UsedKey{Period: entity.PeriodOf(stamp), Hash: saved.Key.Hash, Receipt: entity.Receipt{Body: saved.Key.Body, FirstUsed: earlier}},
		command.LoadedSource{Name: "file", SourcePosition: entity.SourcePosition{Lines: 7, Mark: "m"}, Refused: 1},
		command.DeletedUser{User: entity.User{1}, Stamp: stamp},
	} {
		s.write(fmt.Sprintf("the fact %T", fact), command.Carried{Collection: "restored", Fact: fact})
	}
	s.writes("catching up", saved, lost)
}

// panelSettings declares and changes a collection with the settings of personal feeds.
func (s *script) panelSettings() {
	c := command.Collection{Name: "panel", Schema: filmsWith(func(x *entity.Schema) { x.PanelEntries, x.LikeMinUsers = 20_000, 3 })}
	s.write("a collection with a panel size", c)
	c.Schema.LikeMinUsers = 0
	s.keyed("a setting returns to its default", command.Amend{Collection: c})
}

// retention declares a collection with the default retention, and changes that and its half-life while it has histories.
func (s *script) retention() {
	c := command.Collection{Name: "retained", Schema: entity.DefaultCollection().Schema}
	seen := command.Signal{Collection: c.Name, Item: "a", Type: "view", User: "ada", Milli: 1000}
	s.write("a collection with the default retention", c, command.Item{Collection: c.Name, ID: "a", Attrs: []byte("{}")}, seen)
	c.Schema.Retention = time.Hour
	s.write("another retention", c, seen)
	c.Schema.Retention, c.Schema.HalfLife = 0, time.Minute
	s.write("another half-life keeps the retention", command.Amend{Collection: c, Reweigh: true}, seen)
}

// latestAnalysis moves collections to version 3 of the analysis in each way, and changes a language while a walk is under way.
func (s *script) latestAnalysis() {
	const attrs = `{"note":"<p>&bull; See https://example.com</p>","product_name":"Women's Résumé Tee -XL"}`
	s.write("a collection that begins with it", command.Collection{Name: "shop", Schema: films()})
	for _, name := range []string{"shop", "plain", "parts"} {
		s.write("an item with markup in "+name, command.Item{Collection: name, ID: "tee", Attrs: []byte(attrs)})
	}

	latest := filmsWith(func(x *entity.Schema) { x.Analysis = text.Version3 })
	german := filmsWith(func(x *entity.Schema) { x.Search, x.Links = &entity.Search{Language: "german"}, true })
	s.write("the latest analysis", command.Collection{Name: "plain", Schema: latest})
	s.write("another language and links", command.Collection{Name: "plain", Schema: german}, command.Collection{Name: "parts", Schema: german, Sharded: true})
	s.index("the walks")
}

// namedAnalyses gives collections each early version of the analysis, and then changes their language, which moves none.
func (s *script) namedAnalyses() {
	const attrs = `{"note":"<p>Knitted socks, see https://example.com</p>"}`
	for _, v := range []text.Version{text.Version1, text.Version2} {
		named := filmsWith(func(x *entity.Schema) { x.NameAnalysis(v) })
		name := fmt.Sprint("analysis ", v.Number())
		s.write("a collection that begins with "+name, command.Collection{Name: name, Schema: named})
		s.write("an item in "+name, command.Item{Collection: name, ID: "socks", Attrs: []byte(attrs)})
		s.write("a move back to "+name, command.Collection{Name: "shop", Schema: named}, command.Collection{Name: "parts", Schema: named, Sharded: true})

		german := filmsWith(func(x *entity.Schema) { x.Search = &entity.Search{Language: "german"} })
		s.write("another language in "+name, command.Collection{Name: name, Schema: german})
		s.index("the walks of " + name)
	}
}

// tokenSignals repeats the signals of a token, deletes their user, and sends the signals again.
func (s *script) tokenSignals() {
	for _, name := range []string{"plain", "parts"} {
		signal := command.Signal{Collection: name, Item: "i0", Type: "view", User: "visitor", Milli: 1000}
		key := command.OnceKey(command.UserPrefix(signal.User), signal)
		once := command.Keyed{Key: key, Record: signal}
		s.write("the signal of a token in "+name, once)
		s.write("its repetition in "+name, once)

		earlier := s.now
		s.write("the deletion of its user in "+name, command.DeleteUser{Collection: name, User: signal.User})

		signal.At = earlier
		late := command.Keyed{Key: key, Record: signal}
		s.write("late repetitions in "+name, late, late)

		receipt := entity.Receipt{Body: key.Body, FirstUsed: earlier}
		fact := command.UsedKey{Period: entity.PeriodOf(ident.MakeStamp(earlier)), Hash: key.Hash, Receipt: receipt}
		s.write("its restored receipt in "+name, command.Carried{Collection: name, Fact: fact})

		s.write("the return of its user in "+name, once, once)
	}
}

// everything adds the records and the refusals that the capabilities so far allow.
func (s *script) everything() {
	s.index("index")
	for _, c := range s.collections() {
		s.data(c)
		s.dataRefusals(c)
	}
	s.schemaRefusals()
	s.idempotency()
	s.outboxes()
	s.membership()
	if s.features.Has(ident.CapEvents) {
		s.events()
	}
	if s.features.Has(ident.CapManage) {
		for _, c := range s.collections() {
			s.copied(c)
			s.sources(c)
		}
		s.centres()
		s.manage()
	}
	s.add("check", command.EncodeCheck(0))
}

func (s *script) collections() []string {
	if s.features.Has(ident.CapShards) {
		return []string{"plain", "parts"}
	}
	return []string{"plain"}
}

func films() entity.Schema {
	return entity.Schema{
		HalfLife:   7 * 24 * time.Hour,
		Types:      []entity.SignalType{{Name: "like", Milli: 2500}, {Name: "mute"}, {Name: "view", Milli: 1000}},
		Attributes: []entity.Attribute{{Name: "year", Type: entity.AttributeNumber}},
	}
}

// filmsWith returns films after a change.
func filmsWith(change func(*entity.Schema)) entity.Schema {
	schema := films()
	change(&schema)
	return schema
}

func (s *script) add(name string, data []byte) {
	s.steps = append(s.steps, Step{Name: s.phase + " " + name, Data: data})
}

func (s *script) stamp() ident.Stamp { return ident.MakeStamp(s.now) }

func (s *script) writes(name string, writes ...command.Write) {
	var encoded [][]byte
	for _, w := range writes {
		encoded = append(encoded, command.EncodeWrite(w))
	}
	s.now += 61_001
	s.add(name, command.EncodeWrites(s.stamp(), encoded))
}

func (s *script) write(name string, records ...command.Record) {
	s.writes(name, command.Write{Records: records})
}

func (s *script) key() *command.Key {
	s.keys++
	return &command.Key{Hash: command.HashKey("replay", fmt.Sprint(s.keys)), Body: [16]byte{1}}
}

// keyed writes the records with an idempotency key each, so that their results are stored. It then repeats them.
func (s *script) keyed(name string, records ...command.Record) {
	s.expireKeys()
	var all []command.Record
	for _, r := range records {
		all = append(all, command.Keyed{Key: *s.key(), Record: r})
	}
	s.write(name, all...)
	s.write(name+", repeated", all...)
}

// expireKeys makes the next write delete all receipts.
func (s *script) expireKeys() { s.now += 2 * entity.KeyPeriod.Milliseconds() }

// activate begins a phase with the new capabilities of a release. The name of each step begins with that of its phase.
func (s *script) activate(phase string, c ident.Capabilities) {
	s.phase = phase
	s.features |= c
	s.add("capabilities", command.EncodeFeature(c))
}

func (s *script) index(name string) {
	if s.features.Has(ident.CapSearch) {
		for i := range 3 {
			s.write(fmt.Sprint(name, " ", i), command.Index{Most: 256})
		}
	}
}

func member(id ident.MemberID, role membership.Role) membership.Member {
	name := fmt.Sprint("m", id)
	return membership.Member{
		ID: id, Name: name, Incarnation: ident.Incarnation{byte(id)}, Role: role,
		GRPCAddr: name + ":9600", HTTPAddr: name + ":9500", Capabilities: ident.CapBase,
	}
}

func (s *script) genesis() {
	var g membership.Genesis
	for id := ident.MemberID(1); id <= 3; id++ {
		g.Members = append(g.Members, member(id, membership.RoleVoter))
	}
	s.roster = g.Roster()
	s.add("genesis", s.roster.Encode())
	s.add("empty", nil)
}

func (s *script) membership() {
	s.roster.Version++
	s.roster.Members[0].BootEpoch++
	s.add("roster", command.EncodeRoster(s.roster))
	s.add("outdated roster", command.EncodeRoster(s.roster))

	id, role := ident.MemberID(s.roster.NextID), membership.RoleLearner
	if s.features.Has(ident.CapNonVoters) {
		role = membership.RoleNonVoter
	}
	s.roster.Version++
	s.roster.NextID++
	s.roster.Members = append(s.roster.Members, member(id, role))
	step := &pb.ConfChangeSingle{Type: pb.ConfChangeAddLearnerNode.Enum(), NodeId: new(uint64(id))}
	data, err := proto.Marshal(&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{step}, Context: s.roster.Encode()})
	if err != nil {
		s.t.Fatal(err)
	}
	for _, name := range []string{"join", "outdated join"} {
		s.steps = append(s.steps, Step{Name: s.phase + " " + name, Type: pb.EntryConfChangeV2, Data: data})
	}
}

func floats(values ...float32) (b []byte) {
	for _, v := range values {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(v))
	}
	return b
}

// awkward has attributes whose terms depend on how numbers are formatted, and on the tables of Unicode.
var awkward = []string{
	`{"n":[0,-0,-0.0,1.0,1.10,1e2,1E21,1e-7,0.1,0.30000000000000004,5e-324,1e400,9007199254740993,123456789012345678901234567890.5]}`,
	`{"nested":[[1,"Two"],{"three":"Four"}],"no":null,"tags":["a\"b","c\\d","e\u0001f",""],"yes":true}`,
	`{"title":"Spider-Man's KT-204-DRE 1,000 2.5 C# C++ İSTANBUL Straße ǅ ＳＯＮＹ ﬁne Ёлка й ΣΊΣΥΦΟΣ ᲛᲐ 𐐀 𞤀 ꟋꟜ 🎬"}`,
	`{"name":"千と千尋 ｺﾞｼﾞﾗ 기생충 보다 ภาษาไทย الْمَدْرَسَة ٩٩ שָׁלוֹם हिन्दी 𠮷野家 𮯰"}`,
	`{"long":"` + strings.Repeat("é", 70) + `"}`,
}

func (s *script) data(c string) {
	var items, signals []command.Record
	for i, attrs := range append(slices.Clone(awkward), `{"title":"Heat","year":1995}`) {
		id := fmt.Sprint("i", i)
		items = append(items,
			command.Item{Collection: c, ID: id, Attrs: []byte(attrs)},
			command.Embedding{Collection: c, Item: id, Vector: floats(float32(i), 0.1, -1e-20, 3.5)})
		signals = append(signals,
			command.Signal{Collection: c, Item: id, Type: "view", User: fmt.Sprint("u", i%2), Milli: uint64(1 + 333*i)},
			command.Signal{Collection: c, Item: id, Type: "like", User: "u2", Milli: entity.MaxMilli, At: s.now - int64(i)*987_654_321})
	}
	s.write(c+" items", items...)
	s.write(c+" signals", append(signals,
		command.Signal{Collection: c, Item: "no item", Type: "mute", User: "u0", Milli: 1000},
		command.Signal{Collection: c, Item: "i0", Type: "view", Milli: 1000, At: -1})...)
	s.write(c+" hard negatives",
		command.HardNeg{Collection: c, Item: "i1", User: "u0", Hide: true},
		command.HardNeg{Collection: c, Item: "i2", User: "u1", Hide: true},
		command.HardNeg{Collection: c, Item: "i2", User: "u1"})
	s.write(c+" deletions", command.Delete{Collection: c, ID: "i5"}, command.Delete{Collection: c, ID: "never"})
	if s.features.Has(ident.CapSearch) {
		s.write(c+" users", command.DeleteUser{Collection: c, User: "u1"}, command.DeleteUser{Collection: c, User: "never"})
		s.write(c+" totals", command.Totals{Collection: c, Item: "i3", Types: []command.SignalTotal{{Type: "view", Count: 7, Milli: 7300, At: s.now - 5000}}})
	}
	s.index(c + " index")
}

// languages declares a collection for each stemmer, with words that it cuts.
func (s *script) languages() {
	var records []command.Record
	for _, language := range text.EarlyLanguages() {
		words := []byte("Running")
		if language != text.NoLanguage {
			var err error
			words, err = os.ReadFile(filepath.Join("../../../daemon/model/text/testdata/stems", language+".txt"))
			if err != nil {
				s.t.Fatal(err)
			}
		}
		schema := filmsWith(func(x *entity.Schema) {
			x.Search = &entity.Search{Language: language, Popularity: 500, Fields: []entity.SearchField{{Name: "text", Weight: 2}}}
		})
		attrs := fmt.Appendf(nil, `{"text":%s}`, entity.AppendString(nil, words))
		records = append(records, command.Collection{Name: language, Schema: schema}, command.Item{Collection: language, ID: "words", Attrs: attrs})
	}
	s.write("languages", records...)
}

// reworded adds refusals whose wording differs between 29bf1a5 and 51ffe8d4. The member that takes a request refuses these records
// itself, so the log of an older release never has them with a key.
func (s *script) reworded(name string, records ...command.Record) {
	if s.features.Has(ident.CapFinding) {
		s.keyed(name, records...)
	} else {
		s.write(name, records...)
	}
}

func (s *script) dataRefusals(c string) {
	long := strings.Repeat("x", entity.MaxIDBytes+1)
	records := []command.Record{
		command.Signal{Collection: "no \"such\" é", Item: "i0", Type: "view", Milli: 1000},
		command.Signal{Collection: c, Item: "i0", Type: "sneeze", Milli: 1000},
		command.Signal{Collection: c, Type: "view", Milli: 1000},
		command.Item{Collection: c, ID: long, Attrs: []byte("{}")},
		command.Embedding{Collection: c, Item: "\xff", Vector: floats(1, 2, 3, 4)},
		command.Embedding{Collection: c, Item: "i0", Vector: []byte{1, 2, 3}},
		command.Embedding{Collection: c, Item: "i0", Vector: floats(1, 2)},
		command.HardNeg{Collection: c, User: "u0"},
		command.HardNeg{Collection: c, Item: "i0"},
		command.Delete{Collection: c},
		command.Collection{Name: c, Schema: filmsWith(func(x *entity.Schema) { x.Dimension = 9 })},
		command.Collection{Name: c, Schema: filmsWith(func(x *entity.Schema) { x.HalfLife = 36 * time.Hour })},
		command.Collection{Name: c, Schema: filmsWith(func(x *entity.Schema) { x.Types = x.Types[1:] })},
		command.Collection{Name: c, Schema: filmsWith(func(x *entity.Schema) { x.Types[0].Milli++ })},
	}
	if s.features.Has(ident.CapSearch) {
		records = append(records,
			command.DeleteUser{Collection: c},
			command.Totals{Collection: c},
			command.Totals{Collection: c, Item: "i0", Types: []command.SignalTotal{{Type: "sneeze", Count: 1, Milli: 1}}},
			command.Totals{Collection: c, Item: "i0", Types: []command.SignalTotal{{Type: "view", Count: 1, Milli: 1}, {Type: "view", Count: 1, Milli: 1}}},
			command.Collection{Name: "plain", Schema: films(), Sharded: true})
	}
	s.keyed(c+" refusals", records...)
	s.reworded(c+" malformed records",
		command.Signal{Collection: c, Item: "i0", Type: "view", Milli: entity.MaxMilli + 1},
		command.Item{Collection: c, ID: "i0", Attrs: []byte("[]")})
	s.keyed(c+" wrong type", command.Item{Collection: c, ID: "i0", Attrs: []byte(`{"year":"1995"}`)})
	s.expireKeys()
	s.write(c + " receipts expire")
}

func (s *script) schemaRefusals() {
	declare := func(change func(*entity.Schema)) command.Record {
		return command.Collection{Name: "bad", Schema: filmsWith(change)}
	}
	search := func(x entity.Search) command.Record {
		return declare(func(schema *entity.Schema) { schema.Search = &x })
	}
	refused := []command.Record{
		command.Collection{Name: "\xff", Schema: films()},
		declare(func(x *entity.Schema) { x.Types[0].Name = "" }),
		declare(func(x *entity.Schema) { x.Types[0].Name = "view" }),
		declare(func(x *entity.Schema) { x.Types[0].Milli = entity.MaxMilli + 1 }),
		declare(func(x *entity.Schema) { x.Attributes[0].Name = "" }),
		declare(func(x *entity.Schema) { x.Attributes[0].Type = 9 }),
		declare(func(x *entity.Schema) { x.Attributes = append(x.Attributes, x.Attributes[0]) }),
	}
	reworded := []command.Record{declare(func(x *entity.Schema) { x.HalfLife = time.Millisecond })}
	if s.features.Has(ident.CapSearch) {
		refused = append(refused,
			search(entity.Search{Language: "none", Popularity: entity.MaxPopularity + 1}),
			search(entity.Search{Language: "none", Fields: []entity.SearchField{{Name: "a", Weight: 1}, {Name: "a", Weight: 1}}}))
		reworded = append(reworded,
			search(entity.Search{Language: "klingon"}),
			search(entity.Search{Language: "none", Fields: []entity.SearchField{{Name: "a"}}}))
		for i := range maxCollections - len(text.EarlyLanguages()) { // the last ones exceed the limit
			refused = append(refused, command.Collection{Name: fmt.Sprint("filler", i), Schema: entity.Schema{HalfLife: time.Hour}})
		}
	}
	s.keyed("schema refusals", refused...)
	s.reworded("malformed schemas", reworded...)
}

func (s *script) idempotency() {
	view := command.Signal{Collection: "plain", Item: "i0", Type: "view", Milli: 1000}
	sneeze := command.Signal{Collection: "plain", Item: "i0", Type: "sneeze", Milli: 1000}
	s.expireKeys()
	write := command.Write{Key: s.key(), Records: []command.Record{view, sneeze, view, command.Delete{Collection: "gone", ID: "i0"}}}
	other := command.Write{Key: &command.Key{Hash: write.Key.Hash, Body: [16]byte{2}}, Records: []command.Record{view}}
	s.writes("a write with a key, repeated in its entry", write, write, other)
	s.now += entity.KeyPeriod.Milliseconds()
	s.writes("a write with a key, repeated in the next period", write, other)
	var many []command.Record
	for range maxKeys {
		many = append(many, command.Keyed{Key: *s.key(), Record: command.Delete{ID: "x"}})
	}
	s.writes("too many keys", command.Write{Records: many}, command.Write{Key: s.key(), Records: []command.Record{view}})
	s.expireKeys()
}

func (s *script) outboxes() {
	op := func(key *command.Key, r command.Record) command.Op {
		return command.Op{Stamp: s.stamp(), Write: command.EncodeWrite(command.Write{Key: key, Records: []command.Record{r}})}
	}
	s.chains++
	chain := command.Outbox{Origin: ident.Incarnation{0xa0, s.chains}, Owner: ident.Incarnation{2}, First: 1, Ops: []command.Op{
		op(nil, command.Signal{Collection: "plain", Item: "i1", Type: "like", User: "u0", Milli: 1000}),
		op(nil, command.HardNeg{Collection: "plain", Item: "i4", User: "u0", Hide: true}),
		op(s.key(), command.Signal{Collection: "plain", Item: "i1", Type: "sneeze", Milli: 1000}),
		op(s.key(), command.Signal{Collection: "parts", Item: "i1", Type: "view", Milli: 1000}),
	}}
	s.write("outbox", chain)
	// The outcome of an operation goes to no client. A write with its key shows what was stored.
	last := command.MakeRecords(chain.Ops[3].Write)
	key, _ := last.WriteKey()
	s.writes("the key of an operation", command.Write{Key: &key, Records: []command.Record{command.Delete{ID: "x"}}})

	gap, forked, expired := chain, chain, chain
	gap.First, forked.First = 9, 2
	expired.Origin, expired.Owner = ident.Incarnation{0xb0, s.chains}, ident.Incarnation{0xff}
	s.write("outboxes are forgotten", command.OutboxForget{Before: s.stamp()})
	s.keyed("outbox refusals", chain, gap, forked, expired)
}

func (s *script) events() {
	event := func(cluster string, seq uint64, health entity.Health) command.Record {
		e := entity.Event{Cluster: cluster, Health: health, Kind: "failover", Text: "standby missing", Labels: `{"env":"prod"}`}
		return command.Event{HubEvent: entity.HubEvent{Event: e, Seq: seq, Numbering: s.phase}}
	}
	s.keyed("events",
		event("a", 1, entity.HealthOK), event("a", 2, entity.HealthCritical), event("a", 2, entity.HealthOK),
		event("b", 1, entity.HealthDegraded), event("c", 1, entity.HealthOK), event("", 1, entity.HealthOK), event("a", 3, 9))
	s.write("events are trimmed and forgotten",
		command.EventTrim{HubTrim: entity.HubTrim{History: 2, Settled: 1}},
		command.EventForget{HubForget: entity.HubForget{Cluster: "b"}},
		command.EventForget{HubForget: entity.HubForget{Cluster: "b", Tombstone: true}})
}

// salt returns the salt that the first signal with a user gave the state. A copy must have it, or it is refused.
func (s *script) salt() entity.Salt {
	p, err := play(s.steps)
	defer func() { _ = p.close() }()
	if err != nil {
		s.t.Fatal(err)
	}
	record, _, err := p.stores[0].Get(entity.SaltKey())
	if err != nil {
		s.t.Fatal(err)
	}
	return entity.Salt(record[len(record)-len(entity.Salt{}):])
}

func (s *script) copied(c string) {
	salt := s.salt()
	s.keyed(c+" copies",
		command.Interaction{Collection: c, Item: "i1", Salt: salt, User: salt.User("u7")},
		command.Interaction{Collection: c, Item: "i2", Salt: salt, User: salt.User("u7"), Observed: s.now - 1000, Type: "like"},
		command.Interaction{Collection: c, Item: "i3", Salt: salt, User: salt.User("u7"), Observed: s.now - 2000, Meaning: entity.Dislike},
		command.Totals{Collection: c, Item: "i4", Types: []command.SignalTotal{{Type: "like", Count: 3, Milli: 4000, At: s.now, Mantissa: 0xc123456789abcdef}}},
		command.Interaction{Collection: c, Salt: salt},
		command.Interaction{Collection: c, Item: "i1", Salt: salt, Observed: 1, Type: "sneeze"},
		command.Interaction{Collection: c, Item: "i1"},
		command.Interaction{Collection: c, Item: "i1", Salt: entity.Salt{1}})
}

// part returns three lines of a source: one that is applied, one that the state refuses, and one that was no record.
func part(c, source string, from uint64) command.Write {
	return command.Write{Records: []command.Record{
		command.Part{
			Collection: c, Source: source, From: entity.SourcePosition{Lines: from}, To: entity.SourcePosition{Lines: from + 3},
			Omitted: []entity.LineRefusal{{Line: from + 3, Code: command.CodeBadRequest, Detail: "the line is not JSON"}},
		},
		command.Signal{Collection: c, Item: "i0", Type: "view", Milli: 1000},
		command.Item{Collection: c, ID: "i0", Attrs: []byte(`{"year":true}`)},
	}}
}

func (s *script) source(name, source string, from uint64) {
	s.writes(name, part("plain", source, from))
}

func (s *script) sources(c string) {
	name := "load-" + s.phase
	s.writes(c+" source", part(c, name, 0), part(c, name, 3))
	s.writes(c+" source continues", part(c, name, 6))
	changed := func(change func(*command.Part)) command.Write {
		w := part(c, name, 9)
		p := w.Records[0].(command.Part)
		change(&p)
		w.Records[0] = p
		return w
	}
	s.writes(c+" source refusals",
		part(c, name, 0), part(c, "", 0), part("gone", name, 0),
		changed(func(p *command.Part) { p.From.Mark = "other" }),
		changed(func(p *command.Part) { p.To.Lines++ }))
	s.keyed(c+" sources are forgotten",
		command.SourceForget{Collection: c, Source: name, Index: 1},
		command.SourceForget{Collection: c, Source: name},
		part(c, name, 0).Records[0])
	s.writes(c+" sources are evicted", part(c, name+"a", 0), part(c, name+"b", 0), part(c, name+"c", 0), part(c, name+"d", 0))
}

func (s *script) centres() {
	train := func(values ...float32) []byte {
		code, _ := vector.Encode(nil, floats(values...))
		centres, err := vector.Train(s.t.Context(), code, len(values), 1)
		if err != nil {
			s.t.Fatal(err)
		}
		return centres.Append(nil)
	}
	s.keyed("centres",
		command.Centres{Collection: "plain", Data: train(1, 2, 3, 4)},
		command.Centres{Collection: "plain", Data: train(1, 2)},
		command.Centres{Collection: "plain", Data: []byte{0}},
		command.Centres{Collection: "parts"})
}

// manage changes and deletes collections of its own. A sweep ends early after large pairs, so one of them has a source with many
// refusals.
func (s *script) manage() {
	s.write("room for collections", command.DeleteCollection{Name: "filler0"}, command.DeleteCollection{Name: "filler1"})
	schema := filmsWith(func(x *entity.Schema) {
		x.Meanings, x.NewItemMilli, x.Synonyms = map[string]entity.Meaning{"mute": entity.Dislike}, 1500, "film\tmovie\n"
	})
	amended := filmsWith(func(x *entity.Schema) { x.HalfLife, x.Types[0].Milli, x.NewItemMilli = 100*time.Hour, 700, 1500 })
	for _, c := range []command.Collection{{Name: "brief", Schema: schema}, {Name: "brief parts", Schema: schema, Sharded: true}} {
		s.write(c.Name+" is declared", c)
		s.data(c.Name)
		next := command.Collection{Name: c.Name, Schema: amended}
		s.keyed(c.Name+" is amended",
			command.Amend{Collection: next, Version: 1}, command.Amend{Collection: next}, command.Amend{Collection: next, Reweigh: true},
			command.Signal{Collection: c.Name, Item: "i0", Type: "like", User: "u0", Milli: 1000})
		s.writes(c.Name+" has sources", part(c.Name, "a", 0), part(c.Name, "a", 3), part(c.Name, "a", 6), part(c.Name, "a", 9), part(c.Name, "b", 0))
		s.write(c.Name+" is deleted", command.DeleteCollection{Name: c.Name})
	}
	s.write("the default collection is deleted", command.DeleteCollection{}, command.DeleteCollection{Name: "never"})
	for i, most := range []uint64{9, 9, 7, 1000, 1, 1, 1000, 1000} {
		s.write(fmt.Sprint("sweep ", i), command.Sweep{Most: most})
	}
}
