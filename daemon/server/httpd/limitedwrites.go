package httpd

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/server/data"
)

// A limited key's records are checked in their encoded form, which is what the state machine applies. It
// therefore does not matter how the JSON spelled or omitted the collection.

// fenceCollection never exists, because clients cannot create a reserved collection.
const fenceCollection = api.ReservedPrefix + "fence"

// confineWrite returns an error if any record in write, the decoded body of r, is outside the scope of r's key.
func confineWrite(r *request, write *command.Builder) error {
	if !r.key.Limited() {
		return nil
	}

	if isFence(r) { // The collection that it names could exist, and belong to another application.
		write.Reset()
		write.Signal(command.Signal{Collection: fenceCollection, Item: "fence", Type: "fence", Milli: entity.MilliPerWeight})
		return nil
	}

	for records := command.MakeRecords(write.Bytes()); records.Next(); {
		collection, _ := data.TargetOf(records)
		if err := checkCollection(r.key, collection); err != nil {
			return err
		}
	}
	return nil
}

// isFence reports whether r is the write to a nonexistent collection with which the Go client uses up an
// idempotency key after a failover.
func isFence(r *request) bool {
	key := r.Header.Get("Idempotency-Key")
	return key != "" && string(r.body) == fmt.Sprintf(`[{"collection":%q,"item":"fence","signal":"fence"}]`, key)
}

// confineLines returns a version of read that refuses lines outside the scope of r's key. read must decode one line
// and add at most one record to out.
func confineLines(r *request, out *command.Builder, read func([]byte) error) func([]byte) error {
	if !r.key.Limited() {
		return read
	}

	return func(line []byte) error {
		before := *out // A Builder only appends, so restoring this copy removes the record.
		if err := read(line); err != nil || out.Count() == before.Count() {
			return err
		}

		added := out.Last()
		added.Next()
		if added.Kind() == command.RecordApplied {
			carried, _ := added.Record().(command.Carried)
			*out = before
			return addConfinedFact(r, out, carried)
		}

		collection, _ := data.TargetOf(added)
		err := r.checkCollection(collection)
		if err != nil {
			*out = before
		}
		return err
	}
}

// addConfinedFact adds the part of an export's deduplication state that affects only the collections of r's key. It
// skips the rest without an error, so that the key can import what an operator has exported. The strings in
// carried may alias out's spare capacity.
func addConfinedFact(r *request, out *command.Builder, carried command.Carried) error {
	if err := r.checkCollection(carried.Collection); err != nil {
		return err
	}

	add := func(fact command.Fact) {
		out.Add(command.Carried{Collection: strings.Clone(carried.Collection), Fact: fact})
	}
	switch fact := carried.Fact.(type) {
	case command.LoadedSource:
		fact.Name = strings.Clone(fact.Name)
		fact.Mark = strings.Clone(fact.Mark)
		add(fact)
	case command.DeletedUser:
		fact.Everywhere = false
		add(fact)
	case command.Origin: // A collection inherits its origin's deleted users, and would reveal them.
		if r.checkCollection(string(fact)) == nil {
			add(command.Origin(strings.Clone(string(fact))))
		}
	case command.UsedKey: // All collections share the receipts, so a forged one could suppress others' writes.
	}
	return nil
}
