package change

import (
	"encoding/hex"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// appliedChange returns the change feed line for a piece of deduplication state.
func appliedChange(a command.Carried) api.Change {
	return api.Change{Kind: api.KindApplied, Collection: a.Collection, Applied: []api.Applied{describeFact(a.Fact)}}
}

func describeFact(fact command.Fact) (out api.Applied) {
	switch f := fact.(type) {
	case command.UsedKey:
		out.Key = describeKey(f)
	case command.LoadedSource:
		out.Source = &api.AppliedSource{Name: f.Name, SourcePosition: api.SourcePosition(f.SourcePosition), Refused: f.Refused}
	case command.DeletedUser:
		out.DeletedUser = &api.AppliedDeletion{
			UserHash:   hex.EncodeToString(f.User[:]),
			Salt:       optionalHex(f.Salt),
			At:         time.UnixMilli(f.Stamp.Millis()).UTC(),
			Everywhere: f.Everywhere,
		}
	case command.Origin:
		out.Origin = string(f)
	}
	return out
}

func describeKey(k command.UsedKey) *api.AppliedKey {
	out := &api.AppliedKey{
		Hash:    hex.EncodeToString(k.Hash[:]),
		Body:    optionalHex(k.Receipt.Body),
		Expires: time.UnixMilli(int64(k.Period) * entity.KeyPeriod.Milliseconds()).Add(entity.KeyLifetime).UTC(),
		Created: k.Receipt.Created,
		Refused: map[string][]int{},
	}
	if k.Receipt.FirstUsed != 0 {
		out.FirstUsed = time.UnixMilli(k.Receipt.FirstUsed).UTC()
	}
	for _, r := range k.Receipt.Refused {
		out.Refused[r.Code] = append(out.Refused[r.Code], r.Record)
	}
	return out
}

func optionalHex(hash [16]byte) string {
	if hash == [16]byte{} {
		return ""
	}
	return hex.EncodeToString(hash[:])
}

// usedKey converts receipt r to the form in which it is copied along with collection c.
func usedKey(period uint32, hash [16]byte, r entity.Receipt, c *entity.Collection) command.UsedKey {
	if scope, _ := r.ScopeOf(c.ID); scope.Renamed {
		r.Body = [16]byte{}
	}
	return command.UsedKey{Period: period, Hash: hash, Receipt: r}
}

// facts returns the deduplication state that p, a receipt, source or user tombstone, holds for the given
// collections. State that applies to all collections is returned once, for the first. Private deletions are omitted if
// limited is set.
func (p Pair) facts(collections []*entity.Collection, salt entity.Salt, limited bool) (all []command.Carried, err error) {
	if period, hash, ok := entity.ParseReceiptKey(p.Key); ok {
		receipt, err := entity.DecodeReceipt(p.Value)
		for _, c := range collections {
			implied := receipt.FirstUsed == 0 && len(all) > 0
			if receipt.Covers(c) && !implied {
				all = append(all, command.Carried{Collection: c.Name, Fact: usedKey(period, hash, receipt, c)})
			}
		}
		return all, err
	}

	if user, ok := entity.ParseDeletedUserKey(p.Key); ok {
		tombstone, err := entity.DecodeDeletedUser(p.Value)
		if limited {
			tombstone.Deletions = slices.DeleteFunc(tombstone.Deletions, func(d entity.Deletion) bool { return d.Private })
		}
		return deletionFacts(user, tombstone, collections, salt), err
	}

	source, err := entity.DecodeSource(p.Value)
	fact := command.LoadedSource{Name: entity.SourceName(p.Key), SourcePosition: source.SourcePosition, Refused: source.Refused}
	return []command.Carried{{Collection: collections[0].Name, Fact: fact}}, err
}

func deletionFacts(user entity.User, tombstone entity.DeletedUser, collections []*entity.Collection, salt entity.Salt) (all []command.Carried) {
	if !tombstone.Salted {
		salt = entity.Salt{}
	}

	// A private deletion goes last, because a cluster that already has it ignores the deletions that it covers.
	ordered := slices.Clone(tombstone.Deletions)
	if i := slices.IndexFunc(ordered, func(d entity.Deletion) bool { return d.Private }); i >= 0 {
		ordered = append(slices.Delete(ordered, i, i+1), tombstone.Deletions[i])
	}

	for _, d := range ordered {
		fact := command.DeletedUser{Salt: salt, User: user, Stamp: d.Stamp, Everywhere: d.Collection == ""}
		for _, c := range collections {
			if d.HoldsIn(c) {
				all = append(all, command.Carried{Collection: c.Name, Fact: fact})
			}
			if fact.Everywhere {
				break
			}
		}
	}
	return all
}

// AppendFacts is like AppendRows, for a receipt, source or user tombstone. For a source, collections must
// contain only the source's collection. All rows but the last keep the position at, so a consumer that
// resumes between them receives them again. limited is set for a reader with a limited API key.
func (p Pair) AppendFacts(rows []*Line, at Position, collections []*entity.Collection, salt entity.Salt, limited bool) ([]*Line, Position, error) {
	facts, err := p.facts(collections, salt, limited)
	after := at
	after.Row = string(p.Key)
	for i, fact := range facts {
		if i == len(facts)-1 {
			at = after
		}
		row := appliedChange(fact)
		row.AsOf = p.AsOf
		rows = append(rows, MakeLine(row, at))
	}
	return rows, after, err
}

// AttachReceipts replaces each line that had idempotency keys with one that includes their receipts. Among
// consecutive lines from the same write and collection, only the first gets the write's receipt. collections
// holds the state's collections by name.
func AttachReceipts(lines []*Line, state entity.Getter, collections map[string]*entity.Collection) error {
	previous := &Line{}
	for i, line := range lines {
		change := line.Change
		c := collections[line.Collection]
		for _, hash := range line.keys {
			attached := previous.Collection == line.Collection && slices.Contains(previous.keys, hash)
			if attached || c == nil {
				continue
			}
			receipt, period, err := entity.FindReceipt(state, hash)
			if err != nil {
				return err
			}
			if receipt != nil && receipt.Covers(c) {
				change.Applied = append(change.Applied, describeFact(usedKey(period, hash, *receipt, c)))
			}
		}
		if n := len(line.keys); n > 0 {
			if line.Kind == api.KindSignal {
				change.KeyHash = hex.EncodeToString(line.keys[n-1][:])
			}
			lines[i] = MakeLine(change, line.Position)
		}
		previous = line
	}
	return nil
}
