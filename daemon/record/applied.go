package record

import (
	"cmp"
	"encoding/hex"
	"slices"
	"time"

	"encoding/json/v2"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// applied decodes a line of kind "applied" and adds its record.
func (d *Decoder) applied() error {
	list, ok := d.remove("applied")
	if !ok {
		return d.missing("applied")
	}
	of, err := d.only(d.found, "collection")
	if err != nil {
		return err
	}

	var one [1]api.Applied
	if err := json.Unmarshal(list.value, &one, json.RejectUnknownMembers(true)); err != nil {
		return api.BadField("applied", "%s is not a list with one fact, as a change feed sends it", api.Shortened(list.value))
	}
	fact, err := factOf(one[0])
	if err != nil {
		return err
	}

	if deletion, ok := fact.(command.DeletedUser); ok && one[0].DeletedUser.Purge {
		return d.purge(of.collection, deletion)
	}
	d.Out.Add(command.Carried{Collection: of.collection, Fact: fact})
	return nil
}

// purge adds the record that removes a deleted user's interactions.
func (d *Decoder) purge(collection string, u command.DeletedUser) error {
	if u.Everywhere || u.Salt == (entity.Salt{}) {
		return api.BadField("applied.deleted_user.purge", "requires salt, and cannot be combined with everywhere")
	}

	d.Out.Add(command.PurgeHistory{Collection: collection, Salt: u.Salt, User: u.User, Stamp: u.Stamp})
	return nil
}

func factOf(a api.Applied) (command.Fact, error) {
	switch a {
	case api.Applied{}:
	case api.Applied{Key: a.Key}:
		return usedKey(a.Key)
	case api.Applied{Source: a.Source}:
		return loadedSource(a.Source)
	case api.Applied{DeletedUser: a.DeletedUser}:
		return deletedUser(a.DeletedUser)
	case api.Applied{Origin: a.Origin}:
		return command.Origin(a.Origin), api.CheckID("applied.origin", a.Origin)
	}
	return nil, api.BadField("applied", "a fact has exactly one of the fields key, source, deleted_user and origin")
}

func usedKey(k *api.AppliedKey) (command.Fact, error) {
	hash, hashErr := parseHash("applied.key.hash", k.Hash)
	body, bodyErr := optionalHash("applied.key.body", k.Body)
	began, expiresErr := stampOf("applied.key.expires", k.Expires.Add(-entity.KeyLifetime))
	refused, refusedErr := refusalsOf(k.Refused)

	receipt := entity.Receipt{Body: body, Created: k.Created, Refused: refused}
	if !k.FirstUsed.IsZero() {
		receipt.FirstUsed = max(k.FirstUsed.UnixMilli(), 1)
	}
	return command.UsedKey{Period: entity.PeriodOf(began), Hash: hash, Receipt: receipt}, cmp.Or(hashErr, bodyErr, expiresErr, refusedErr)
}

func refusalsOf(byCode map[string][]int) (all []entity.Refusal, err error) {
	const field = "applied.key.refused"
	for code, records := range byCode {
		if _, known := api.Lookup(api.Code(code)); !known {
			return nil, api.BadField(field, "%q is not an error code", api.Shortened(code))
		}
		for _, n := range records {
			if n < 0 || n >= api.MaxRecords || len(all) == api.MaxRecords {
				return nil, api.BadField(field, "lists record %d, but records are numbered 0 to %d and may be listed only once", n, api.MaxRecords-1)
			}
			all = append(all, entity.Refusal{Record: n, Code: code})
		}
	}
	slices.SortFunc(all, func(a, b entity.Refusal) int { return cmp.Compare(a.Record, b.Record) })
	return all, nil
}

func loadedSource(s *api.AppliedSource) (command.Fact, error) {
	if len(s.Mark) > api.MaxMarkBytes {
		return nil, api.BadField("applied.source.mark", "has %d bytes, limit %d", len(s.Mark), api.MaxMarkBytes)
	}
	fact := command.LoadedSource{Name: s.Name, SourcePosition: entity.SourcePosition(s.SourcePosition), Refused: s.Refused}
	return fact, api.CheckID("applied.source.name", s.Name)
}

func deletedUser(u *api.AppliedDeletion) (command.Fact, error) {
	user, userErr := parseHash("applied.deleted_user.user_hash", u.UserHash)
	salt, saltErr := optionalHash("applied.deleted_user.salt", u.Salt)
	stamp, atErr := stampOf("applied.deleted_user.at", u.At)
	return command.DeletedUser{Salt: salt, User: user, Stamp: stamp, Everywhere: u.Everywhere}, cmp.Or(userErr, saltErr, atErr)
}

func stampOf(field string, at time.Time) (ident.Stamp, error) {
	if at.UnixMilli() < 0 {
		return 0, api.BadField(field, "is missing, or before 1970")
	}
	return ident.MakeStamp(at.UnixMilli()), nil
}

// parseHash reads 32 hex digits.
func parseHash(field, text string) ([16]byte, error) {
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != 16 {
		return [16]byte{}, api.BadField(field, "%q is not 32 hex digits", api.Shortened(text))
	}
	return [16]byte(b), nil
}

// optionalHash is like parseHash, but returns zeros for an empty string.
func optionalHash(field, text string) ([16]byte, error) {
	if text == "" {
		return [16]byte{}, nil
	}
	return parseHash(field, text)
}

// keyedSignal decodes a signal line with the hash of a key, adds its record, and passes the hash to attach.
func (d *Decoder) keyedSignal(kind string, key field, attach func(hash [16]byte)) error {
	if kind != api.KindSignal || has(d.found, "key") {
		return api.BadField(key.name, "only a signal without a key can have it")
	}
	hash, err := d.hash(key)
	if err != nil {
		return err
	}
	if err := d.change(kind, d.found, 0, false); err != nil {
		return err
	}
	attach(hash)
	return nil
}
