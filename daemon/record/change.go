package record

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"encoding/json/jsontext"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Change reads one line of a change feed, so that the lines of a feed make a copy of a cluster. A message about the
// stream adds no record, and neither does a change that the snapshot before it already contains.
func (d *Decoder) Change(line []byte) (err error) {
	if Blank(line) {
		return nil
	}
	if err := d.lineFields(line); err != nil {
		return err
	}
	kind, err := d.take("kind")
	if err != nil {
		return err
	}
	switch kind {
	case api.KindSnapshot:
		if phase, err := d.take("phase"); err != nil || phase != "begin" {
			return err
		}
		d.copied = copied{whole: true}
		return nil
	case api.KindResolved, api.KindEnd:
		return nil
	}
	index, err := d.index()
	if err != nil {
		return err
	}
	asOf, err := d.asOf()
	if err != nil {
		return err
	}
	if kind == api.KindApplied { // The last one decides, however often they are applied.
		return d.applied()
	}
	of := place{kind: kind}
	for _, f := range d.found {
		switch f.name {
		case "collection":
			of.collection, err = d.id(f)
		case "item":
			of.item, err = d.id(f)
		case "keep_activity":
			// A withdrawal changes only what the item's row in a snapshot shows, like a write of the item.
			if kind == api.KindDelete && string(f.value) == "true" {
				of.kind = api.KindItem
			}
		}
		if err != nil {
			return err
		}
	}
	if asOf > 0 {
		if !d.copied.row(of, asOf) {
			return nil
		}
	} else if skip, err := d.copied.skips(of, index); err != nil {
		return err
	} else if skip {
		return d.interactAgain(of)
	}
	if kind == api.KindInteraction {
		return d.interaction(d.found)
	}

	if key, ok := d.remove("key_hash"); ok {
		return d.keyedSignal(kind, key, d.Out.KeyLastCopied)
	}
	if key, ok := d.remove("filling_key_hash"); ok {
		return d.keyedSignal(kind, key, d.Out.KeyLastFilling)
	}
	return d.change(kind, d.found, len(line), asOf > 0)
}

// index removes the id of the line, and returns the log index in it: see change.Position.
func (d *Decoder) index() (uint64, error) {
	f, ok := d.remove("id")
	if !ok {
		return 0, d.missing("id")
	}
	id := string(f.value)
	_, rest, _ := strings.Cut(strings.Trim(id, `"`), "-")
	if end := strings.IndexAny(rest, "-@"); end >= 0 {
		rest = rest[:end]
	}
	index, err := strconv.ParseUint(rest, 10, 64)
	if err != nil {
		return 0, api.BadField("id", "%s is not a change feed line id", api.Shortened(id))
	}
	return index, nil
}

// asOf removes the field as_of; 0: there is none.
func (d *Decoder) asOf() (uint64, error) {
	f, ok := d.remove("as_of")
	if !ok {
		return 0, nil
	}
	n, err := strconv.ParseUint(string(f.value), 10, 64)
	if err != nil || n == 0 {
		return 0, api.BadField("as_of", "%s is not the index of a log entry", api.Shortened(f.value))
	}
	return n, nil
}

// copiedAge returns the age for the copy of an item whose row has the field created.
func copiedAge(f field) (int64, error) {
	original, err := strconv.ParseInt(string(f.value), 10, 64)
	created, ok := entity.CopiedAge(original)
	if err != nil || !ok {
		return 0, api.BadField(f.name, "%s is not from the snapshot of a change feed; leave it out to create the item now", api.Shortened(f.value))
	}
	return created, nil
}

// change adds the record of a change, or of a row of a snapshot. The fields of a feed that records name differently are renamed.
func (d *Decoder) change(kind string, fields []field, size int, row bool) error {
	if kind == api.KindSchema && has(fields, "reweigh") {
		return d.reweigh(fields)
	}
	at, err := d.originalTime(kind, fields)
	if err != nil {
		return err
	}
	if kind != api.KindSignal {
		fields = slices.DeleteFunc(fields, func(f field) bool { return f.name == "at" })
	}
	value := func(name string) (field, error) {
		i := slices.IndexFunc(fields, func(f field) bool { return f.name == name })
		if i < 0 {
			return field{}, d.missing(name)
		}
		f := fields[i]
		fields = slices.Delete(fields, i, i+1)
		return f, nil
	}
	switch kind {
	case api.KindSignal:
		for i := range fields {
			if fields[i].name == "at" {
				fields[i].name = "ts"
			}
		}
		d.replayed = true
		err := d.signal(fields)
		d.replayed = false
		return err
	case api.KindItem:
		if !has(fields, "attrs") {
			return d.missing("attrs")
		}
		for i, f := range fields {
			if f.name == "item" {
				fields[i].name = "id"
			}
		}
		if !has(fields, "created") {
			return d.item(fields, size, true)
		}

		original, _ := value("created") // It exists.
		created, err := copiedAge(original)
		if err != nil {
			return err
		}
		return d.agedItem(fields, size, true, created)
	case api.KindSchema:
		schema, err := value("schema")
		if err != nil {
			return err
		}
		c, err := d.only(fields, "collection")
		if err != nil {
			return err
		}
		parsed, _, err := Schema(schema.value) // whether the copy is sharded is decided where it is made
		if err != nil {
			return err
		}
		parsed.PlacedAs = ""
		declared := command.Collection{Name: c.collection, Schema: parsed}
		if row && d.copied.reweighs(c.collection, parsed) {
			d.Out.Add(command.Amend{Collection: declared, Reweigh: true})
		} else {
			d.Out.Add(declared)
		}
		return nil
	case api.KindDelete, api.KindDeleteUser:
		if !has(fields, "collection") {
			return d.missing("collection")
		}
		if kind == api.KindDeleteUser && has(fields, "keep_later") {
			return d.datedDeletion(fields, at)
		}
		return d.deletion(kind, fields, command.DeleteUser{At: at})
	case api.KindHardNeg:
		return d.hardNeg(fields, at)
	case api.KindDeleteCollection:
		return d.deleteCollection(fields)
	case api.KindTotals:
		totals, err := value("totals")
		if err != nil {
			return err
		}
		c, err := d.only(fields, "collection", "item")
		if err != nil {
			return err
		}
		t := command.Totals{Collection: c.collection, Item: c.item}
		if t.Types, err = d.totals(totals); err != nil {
			return err
		}
		d.Out.Add(t)
		return nil
	}
	return d.add(kind, fields, size)
}

// originalTime returns the At of the record for a hard negative or the deletion of a user, which orders it with the tombstone of the user.
func (d *Decoder) originalTime(kind string, fields []field) (int64, error) {
	timed := kind == api.KindHardNeg || kind == api.KindDeleteUser
	i := slices.IndexFunc(fields, func(f field) bool { return f.name == "at" })
	if !timed || i < 0 || fields[i].null() {
		return 0, nil
	}
	return d.time(fields[i])
}

// datedDeletion adds the deletion of a user from a line with the field keep_later. at is the line's time.
func (d *Decoder) datedDeletion(fields []field, at int64) error {
	keepsLater, fields, err := cutFlag(fields, "keep_later")
	switch {
	case err != nil:
		return err
	case keepsLater && !d.Dated:
		return api.NewProblem(api.CodeCapabilityMissing, "keep_later needs the dated capability, which the log does not use yet")
	case keepsLater && at == 0:
		return d.missing("at")
	}
	return d.deletion(api.KindDeleteUser, fields, command.DeleteUser{At: at, KeepsLater: keepsLater})
}

// cutFlag returns the value of a boolean field, which is false if it is missing, and the other fields.
func cutFlag(fields []field, name string) (isSet bool, others []field, _ error) {
	i := slices.IndexFunc(fields, func(f field) bool { return f.name == name })
	if i < 0 {
		return false, fields, nil
	}

	text := string(fields[i].value)
	if text != "true" && text != "false" {
		return false, nil, api.BadField(name, "%s is neither true nor false", api.Shortened(text))
	}
	return text == "true", slices.Delete(fields, i, i+1), nil
}

// deletion adds the deletion of an item, or of a user. For a user, it completes the record ofUser.
func (d *Decoder) deletion(kind string, fields []field, ofUser command.DeleteUser) error {
	keepsActivity := false
	if kind == api.KindDelete {
		var err error
		keepsActivity, fields, err = cutFlag(fields, "keep_activity")
		if err != nil {
			return err
		}
	}

	names := []string{"item"}
	if kind == api.KindDeleteUser {
		names[0] = "user"
	}
	if has(fields, "collection") {
		names = append(names, "collection")
	}
	c, err := d.only(fields, names...)
	if err != nil {
		return err
	}

	collection := cmp.Or(c.collection, d.Collection)
	if kind == api.KindDelete {
		d.Out.Add(command.Delete{Collection: collection, ID: c.item, KeepsActivity: keepsActivity})
		return nil
	}

	if collection == "" && d.CheckUnnamedDeletion != nil {
		if err := d.CheckUnnamedDeletion(); err != nil {
			return err
		}
	}
	ofUser.Collection = collection
	ofUser.User = c.user
	d.Out.Add(ofUser)
	return nil
}

// only reads fields that must be exactly those with these names.
func (d *Decoder) only(fields []field, names ...string) (p place, err error) {
	for _, name := range names {
		if !has(fields, name) {
			return p, d.missing(name)
		}
	}
	for _, f := range fields {
		switch {
		case !slices.Contains(names, f.name):
			err = d.unknown(f, "this change")
		case f.name == "collection":
			p.collection, err = d.collection(f)
		case f.name == "user":
			p.user, err = d.id(f)
		default:
			p.item, err = d.id(f)
		}
		if err != nil {
			return p, err
		}
	}
	return p, nil
}

// sum reads the weight of several signals, and returns it in thousandths.
func sum(name string, v jsontext.Value) (uint64, error) {
	w, err := strconv.ParseFloat(string(v), 64)
	if v.Kind() != '0' || err != nil || w < 0 {
		return 0, api.BadField(name, "%s is not a sum of weights", api.Shortened(v))
	}
	if w *= entity.MilliPerWeight; w >= math.MaxUint64 {
		return math.MaxUint64, nil
	}
	return uint64(math.Round(w)), nil
}

// totals reads {signal: {"count": number, "weight": number, "at": time}, …}.
func (d *Decoder) totals(f field) (all []command.SignalTotal, err error) {
	named, err := ids(f)
	if err != nil {
		return nil, err
	}
	for _, n := range named {
		path := f.name + "." + api.Shortened(n.name)
		inner, err := within(path, n)
		if err != nil {
			return nil, err
		}
		t := command.SignalTotal{Type: n.name}
		for _, v := range inner {
			switch v.name {
			case "count":
				if t.Count, err = strconv.ParseUint(string(v.value), 10, 64); err != nil {
					err = api.BadField(path+".count", "%s is not a whole number", api.Shortened(v.value))
				}
			case "weight":
				t.Milli, err = sum(path+".weight", v.value)
			case "at":
				t.At, err = d.time(v)
			case "mantissa":
				if t.Mantissa, err = strconv.ParseUint(strings.Trim(string(v.value), `"`), 16, 64); err != nil || v.value.Kind() != '"' {
					err = api.BadField(path+".mantissa", "%s is not a string of at most 16 hexadecimal digits", api.Shortened(v.value))
				}
			default:
				err = api.BadField(path+"."+api.Shortened(v.name), "a total has no such field")
			}
			if err != nil {
				return nil, err
			}
		}
		all = append(all, t)
	}
	slices.SortFunc(all, func(a, b command.SignalTotal) int { return strings.Compare(a.Type, b.Type) })
	return all, nil
}

// place is what a line of a feed is about.
type place struct{ kind, collection, item, user string }

func has(fields []field, name string) bool {
	return slices.ContainsFunc(fields, func(f field) bool { return f.name == name })
}
