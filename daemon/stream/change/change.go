package change

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/rules"
)

// Entry is a committed log entry with its void records.
type Entry struct {
	*pb.Entry
	Void entity.Void
	Salt entity.Salt // of the cluster, once the entry is applied
}

// Append appends the changes of e that come after the position after and match all filters. They alias the entry.
func Append(to []*Line, e Entry, after Position, f ...Filter) ([]*Line, error) {
	if e.GetType() != pb.EntryNormal {
		return to, nil
	}
	entry, err := command.Decode(e.GetData())
	if err != nil {
		return to, fmt.Errorf("decode entry %d: %w", e.GetIndex(), err)
	}
	if entry.Kind != command.KindWrites {
		return to, nil
	}
	w := walker{to: to, e: e, after: after, filters: f, at: Position{History: after.History, Index: e.GetIndex()}}
	for {
		records, ok := entry.Writes.Next()
		if !ok {
			return w.to, nil
		}
		w.write(records, entry.Stamp)
	}
}

// walker visits the records of an entry in the order in which they are applied and numbered.
type walker struct {
	to      []*Line
	e       Entry
	after   Position
	filters []Filter
	at      Position // of the next record
}

func (w *walker) write(records command.Records, stamp ident.Stamp) {
	for records.Next() {
		if records.Kind() == command.RecordOutbox {
			for _, op := range records.Outbox().Ops {
				w.write(command.MakeRecords(op.Write), min(op.Stamp, stamp))
			}
			continue
		}
		if w.at.Compare(w.after) > 0 && !w.e.Void.Has(w.at.Record) {
			c, ok := convert(&records, stamp)
			if ok {
				w.add(c, &records)
			}
		}
		w.at.Record++
	}
}

// add appends c, which is the current record, with the effects that it has had.
func (w *walker) add(c api.Change, records *command.Records) {
	keyed := true
	switch {
	case w.e.Void.Has(entity.VoidCount(w.at.Record)):
		c = interactionOf(c, w.e.Salt)
		keyed = false
	case w.e.Void.Has(entity.VoidUser(w.at.Record)):
		c.User = ""
		key, _ := records.Key()
		keyed = !command.IsOnceBody(key.Body) // That key is derived from the user.
	}
	if !Matches(&c, w.filters...) {
		return
	}

	line := MakeLine(c, w.at)
	line.Private = w.e.Void.Has(entity.VoidPrivate(w.at.Record))
	if keyed {
		line.keys = keysOf(records)
	}
	w.to = append(w.to, line)
}

// keysOf returns the hashes of the idempotency keys of the current record and of its write. Each follows its hashes with other
// secrets, under one of which the receipt is if the request was repeated for a collection that had lost it.
func keysOf(records *command.Records) (hashes [][16]byte) {
	add := func(others []command.Key, own command.Key) {
		for _, other := range others {
			hashes = append(hashes, other.Hash)
		}
		hashes = append(hashes, own.Hash)
	}

	if key, ok := records.WriteKey(); ok {
		add(records.OtherWriteKeys(), key)
	}
	if key, ok := records.Key(); ok {
		if key == command.FillingKey(key.Hash) {
			key.Hash = command.TransferHash()
		}
		add(records.OtherKeys(), key)
	}
	return hashes
}

// Matches reports whether c matches all filters, and is of a collection that clients see. One of the filters has to ask for
// an interaction, and for a line of api.KindApplied.
func Matches(c *api.Change, filters ...Filter) bool {
	if len(filters) > 0 && !asksFor(c.Kind, filters) {
		return false
	}
	for i := range filters {
		if !filters[i].Match(c) {
			return false
		}
	}
	return !strings.HasPrefix(c.Collection, api.ReservedPrefix)
}

// convert returns the current record as a change; false if clients do not see its kind.
func convert(records *command.Records, stamp ident.Stamp) (api.Change, bool) {
	c := api.Change{At: new(time.UnixMilli(stamp.Millis()).UTC())}
	switch records.Kind() {
	case command.RecordItem:
		r := records.Item()
		c.Kind, c.Collection, c.Item, c.Attrs = api.KindItem, r.Collection, r.ID, r.Attrs
		c.Created = r.Created
	case command.RecordEmbedding:
		r := records.Embedding()
		c.Kind, c.Collection, c.Item, c.Vector = api.KindEmbedding, r.Collection, r.Item, floats(r.Vector)
	case command.RecordSignal:
		r := records.Signal()
		c.Kind, c.Collection, c.Item, c.Signal, c.User = api.KindSignal, r.Collection, r.Item, r.Type, r.User
		c.Weight = float64(r.Milli) / entity.MilliPerWeight
		setTime(&c, r.At)
	case command.RecordHardNeg, command.RecordTimedHardNeg, command.RecordDatedHardNeg:
		r := records.HardNeg()
		c.Kind, c.Collection, c.Item, c.User, c.Op = api.KindHardNeg, r.Collection, r.Item, r.User, api.OpUnhide
		if r.Hide {
			c.Op = api.OpHide
		}
		setTime(&c, r.At)
	case command.RecordDelete, command.RecordWithdraw:
		r := records.Delete()
		c.Kind, c.Collection, c.Item = api.KindDelete, r.Collection, r.ID
		c.KeepActivity = r.KeepsActivity
	case command.RecordDeleteUser, command.RecordTimedDeleteUser, command.RecordDatedDeleteUser:
		r := records.DeleteUser()
		c.Kind, c.Collection, c.User = api.KindDeleteUser, r.Collection, r.User
		c.KeepLater = r.KeepsLater
		setTime(&c, r.At)
	case command.RecordBuryUser:
		r := records.BuryUser()
		c.Kind = api.KindDeleteUser
		c.Collection = r.Collection
		c.User = r.User
	case command.RecordPurgeHistory:
		r := records.PurgeHistory()
		c = appliedChange(command.Carried{Collection: r.Collection, Fact: r.Tombstone()})
		c.Applied[0].DeletedUser.Purge = true
	case command.RecordApplied:
		c = appliedChange(records.Carried())
	case command.RecordPart:
		r := records.Part()
		c = appliedChange(command.Carried{Collection: r.Collection, Fact: command.LoadedSource{Name: r.Source, SourcePosition: r.To}})
		if records.Len() > 0 {
			c.Applied[0].Source.From = &r.From.Lines
		}
	case command.RecordSourceForget:
		r := records.SourceForget()
		c = appliedChange(command.Carried{Collection: r.Collection, Fact: command.LoadedSource{Name: r.Source}})
	case command.RecordInteraction, command.RecordTimedInteraction:
		r := records.Interaction()
		c = interaction(r.Collection, r.Item, r.Salt, r.User, cmp.Or(r.At, stamp.Millis()))
		Detail{r.Observed, r.Meaning}.describe(&c)
		c.Signal = r.Type
	case command.RecordTotals, command.RecordExactTotals:
		r := records.Totals()
		c.Kind, c.Collection, c.Item, c.Totals = api.KindTotals, r.Collection, r.Item, map[string]api.Total{}
		for _, t := range r.Types {
			c.Totals[t.Type] = api.Total{Count: t.Count, Weight: float64(t.Milli) / entity.MilliPerWeight, At: new(time.UnixMilli(t.At).UTC()), Mantissa: mantissa(t.Mantissa)}
		}
	case command.RecordCollection, command.RecordSharded:
		r := records.Collection()
		c.Kind, c.Collection, c.Schema = api.KindSchema, r.Name, declared(r.Schema)
		c.Schema.Sharded = r.Sharded
	case command.RecordAmend:
		r := records.Amend()
		c.Kind, c.Collection, c.Schema, c.Reweigh = api.KindSchema, r.Collection.Name, declared(r.Collection.Schema), r.Reweigh
		setTime(&c, r.At)
	case command.RecordDeleteCollection:
		c.Kind, c.Collection = api.KindDeleteCollection, records.DeleteCollection().Name
	default:
		return c, false
	}
	return c, true
}

// setTime gives c the time of its record, in Unix milliseconds, unless that is 0.
func setTime(c *api.Change, ms int64) {
	if ms != 0 {
		*c.At = time.UnixMilli(ms).UTC()
	}
}

func floats(b []byte) []float32 {
	v := make([]float32, len(b)/entity.FloatBytes)
	for i := range v {
		v[i] = math.Float32frombits(binary.LittleEndian.Uint32(b[i*entity.FloatBytes:]))
	}
	return v
}

// Settings returns the settings of c as PUT /collections/{name} takes them.
func Settings(c *entity.Collection) *api.Schema {
	s := schema(c.Schema)
	s.Sharded = c.Sharded
	if c.Retention == entity.DefaultRetention(c.HalfLife) { // A cluster of an earlier version takes the settings without it.
		s.HistoryRetention = ""
	}
	return s
}

// declared returns a declaration as PUT /collections/{name} takes it.
func declared(s entity.Schema) *api.Schema {
	out := schema(s)
	if v, named := s.NamedAnalysis(); named {
		out.Analysis = v.Number()
	}
	return out
}

// schema returns s as PUT /collections/{name} takes it. It leaves out the analysis, which clusters of earlier releases would refuse.
func schema(s entity.Schema) *api.Schema {
	out := &api.Schema{HalfLife: s.HalfLife.String(), Signals: map[string]api.SignalType{}, Dimension: s.Dimension}
	out.NewItemScore = float64(s.NewItemMilli) / entity.MilliPerWeight
	out.PanelEntries, out.LikeMinUsers = s.PanelEntries, s.LikeMinUsers
	out.PlacedAs = s.PlacedAs
	if s.Retention != 0 {
		out.HistoryRetention = s.Retention.String()
	}
	if s.NoInteractions {
		out.PersonalFeeds = new(false)
	}
	for _, t := range s.Types {
		out.Signals[t.Name] = api.SignalType{Weight: float64(t.Milli) / entity.MilliPerWeight, Means: s.Meanings[t.Name].Name()}
	}
	if s.Search != nil || s.Synonyms != "" || s.Rules != "" || s.Links || s.Plain {
		out.Search = SearchSettings(&s)
	}
	for _, a := range s.Attributes {
		if out.Attributes == nil {
			out.Attributes = map[string]string{}
		}
		out.Attributes[a.Name] = a.Type.String()
	}
	return out
}

// SearchSettings returns the settings for the search that are in force with s.
func SearchSettings(s *entity.Schema) *api.SearchSettings {
	x := s.Searched()
	out := &api.SearchSettings{
		Language: x.Language, Popularity: new(float64(x.Popularity) / entity.MilliPerWeight), Synonyms: s.Synonyms.Map(), Links: s.Links,
		Plain: s.Plain, SynonymGroups: s.Synonyms.Groups(),
	}
	out.Rules, _ = rules.Decode(s.Rules) // Only rules.Encode produces them.
	for _, f := range x.Fields {
		if out.Fields == nil {
			out.Fields = map[string]int{}
		}
		out.Fields[f.Name] = f.Weight
	}
	return out
}
