package record

import (
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// interaction decodes a line of kind "interaction" and adds its record.
func (d *Decoder) interaction(fields []field) (err error) {
	var i command.Interaction
	var others []field
	for _, f := range fields {
		switch f.name {
		case "at":
			i.At, err = d.time(f)
			i.At = command.ObservedAt(i.At)
		case "ts":
			i.Observed, err = d.time(f)
		case "means":
			i.Meaning, err = meaning(f.name, f)
		case "signal":
			i.Type, err = d.id(f)
		case "salt":
			i.Salt, err = d.hash(f)
		case "user_hash":
			i.User, err = d.hash(f)
		default:
			others = append(others, f)
		}
		if err != nil {
			return err
		}
	}
	of, err := d.only(others, "collection", "item")
	switch {
	case err != nil:
		return err
	case i.Salt == entity.Salt{}:
		return d.missing("salt")
	case i.User == entity.User{}:
		return d.missing("user_hash")
	case i.Observed == 0 && (i.Meaning != entity.Interest || i.Type != ""):
		return d.missing("ts")
	}
	i.Collection, i.Item, d.copied.salt = of.collection, of.item, i.Salt
	d.Out.Add(i)
	return nil
}

// hash reads 32 hex digits.
func (d *Decoder) hash(f field) ([16]byte, error) {
	text, err := d.id(f)
	if err != nil {
		return [16]byte{}, err
	}
	return parseHash(f.name, text)
}

// interactAgain handles a change that the snapshot already includes. For a signal, it replays the
// interaction, because earlier replayed changes may have deleted the user, created the item, or made another
// item the most recent.
func (d *Decoder) interactAgain(of place) error {
	if of.kind != api.KindSignal || d.copied.salt == (entity.Salt{}) {
		return nil
	}
	user, err := d.take("user")
	if err != nil || user == "" {
		return err
	}
	if err := api.CheckWritable("collection", of.collection); err != nil {
		return err
	}
	i := command.Interaction{Collection: of.collection, Item: of.item, Salt: d.copied.salt, User: d.copied.salt.User(user)}
	for _, f := range d.found {
		switch f.name {
		case "at":
			i.Observed, err = d.time(f)
		case "signal":
			i.Type, err = d.id(f)
		}
		if err != nil {
			return err
		}
	}
	d.Out.Add(i)
	return nil
}
