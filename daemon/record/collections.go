package record

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
)

// deleteCollection adds the record for a change feed line that deletes a collection.
func (d *Decoder) deleteCollection(fields []field) error {
	c, err := d.only(fields, "collection")
	if err != nil {
		return err
	}
	if !d.MayDeleteCollections {
		return api.NewProblem(api.CodeNotAllowed, "a line that deletes a collection needs a key with the operate role")
	}
	d.Out.Add(command.DeleteCollection{Name: c.collection})
	return nil
}

// reweigh adds the record for a change feed line that changes the half-life or signal weights. It preserves
// the time of the change, so that earlier signals have the same scores in both clusters.
func (d *Decoder) reweigh(fields []field) (err error) {
	if !slices.ContainsFunc(fields, func(f field) bool { return f.name == "schema" }) {
		return d.missing("schema")
	}
	var a command.Amend
	var others []field
	for _, f := range fields {
		switch f.name {
		case "at":
			a.At, err = d.time(f)
		case "schema":
			a.Collection.Schema, _, err = Schema(f.value)
		case "reweigh":
			a.Reweigh = f.value.Kind() == 't'
			if !a.Reweigh && f.value.Kind() != 'f' {
				err = wants(f.name, "true or false", f.value)
			}
		default:
			others = append(others, f)
		}
		if err != nil {
			return err
		}
	}
	c, err := d.only(others, "collection")
	if err != nil {
		return err
	}
	a.Collection.Name = c.collection
	d.Out.Add(a)
	return nil
}
