package operator

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// importedRows is the number of rows in an imported file.
const importedRows = 5

// exists reports whether the named collection exists.
func (x *crossing) exists(collection string) fact {
	_, _, err := x.currentClient().CurrentCollection(x.t.Context(), collection)
	if err != nil && !client.HasCode(err, api.CodeUnknownCollection) && !client.HasCode(err, api.CodeNotFound) {
		return unsure
	}
	return factOf(err == nil)
}

// writing returns a command's begin function that records a write of each row.
func (x *crossing) writing(rows ...expect.Row) func(expect.Source) func(expect.Outcome) {
	return func(by expect.Source) func(expect.Outcome) {
		var ends []func(expect.Outcome, uint64)
		for _, row := range rows {
			ends = append(ends, x.rows.BeginWrite(expect.Write{Row: row, By: by}))
		}

		return func(outcome expect.Outcome) {
			for _, end := range ends {
				end(outcome, 0)
			}
		}
	}
}

// deleting returns a command's begin function that records a deletion.
func (x *crossing) deleting(matches func(expect.Row) bool) func(expect.Source) func(expect.Outcome) {
	return func(by expect.Source) func(expect.Outcome) {
		return x.rows.BeginDeletion(expect.Deletion{Matches: matches, By: by})
	}
}

func (x *crossing) createCommand(collection string) *command {
	c := newCommand("collections create", collection, "--settings", `{"search":{"fields":{"title":1}}}`)
	if collection == sharded {
		c.args = append(c.args, "--sharded")
	}
	c.reached = func() fact { return x.exists(collection) }
	return c
}

func (x *crossing) createMissingCollections() {
	for _, collection := range limitedCollections() {
		if x.exists(collection) == isFalse {
			x.runAndCheck(x.createCommand(collection))
		}
	}
}

// pickMissing returns one of the limited key's collections, and prefers one that has been deleted.
func (x *crossing) pickMissing(r *rand.Rand) string {
	choice := oneOf(r, limitedCollections()...)
	for _, collection := range limitedCollections() {
		if x.exists(collection) == isFalse {
			choice = collection
		}
	}
	return choice
}

func (x *crossing) createCollection(r *rand.Rand) *command { return x.createCommand(x.pickMissing(r)) }

func (x *crossing) deleteCommand(collection string) *command {
	c := newCommand("collections delete", collection, "--confirm="+collection)
	c.reached = func() fact { return x.exists(collection).not() }
	c.begin = x.deleting(expect.OfCollection(collection))
	return c
}

func (x *crossing) deleteCollection(r *rand.Rand) *command {
	return x.deleteCommand(oneOf(r, limitedCollections()...))
}

// changeCollection starts or stops indexing the attribute that the token may not see.
func (x *crossing) changeCollection(r *rand.Rand) *command {
	patch := fmt.Sprintf(`{"search":{"fields":{"secret":%s}}}`, oneOf(r, "1", "null"))
	return newCommand("collections set", oneOf(r, limitedCollections()...), "--settings", patch)
}

func (x *crossing) setItem(r *rand.Rand) *command {
	row := expect.Row{Collection: oneOf(r, allCollections()...), Kind: api.KindItem, Item: x.workload.newID()}
	x.bare[row.Item] = true
	c := newCommand("items set", row.Item, "title=plain", "--replace", "--collection", row.Collection, "--yes")
	c.begin = x.writing(row)
	return c
}

// deleteItems deletes the shown items in a range of serial numbers, among those that the workload wrote before the
// last checkpoint.
func (x *crossing) deleteItems(r *rand.Rand) *command {
	collection := oneOf(r, allCollections()...)
	var serials []int
	for row := range x.checkpoints[len(x.checkpoints)-1].rows {
		if serial, _ := serialOf(row.Item); row.Collection == collection && row.Kind == api.KindItem && !x.bare[row.Item] {
			serials = append(serials, serial)
		}
	}
	if len(serials) == 0 {
		return nil
	}

	slices.Sort(serials)
	serials = serials[r.IntN(len(serials)):]
	serials = serials[:min(len(serials), 6)]
	inRange := func(row expect.Row) bool {
		serial, _ := serialOf(row.Item)
		return row.Collection == collection && slices.Contains(serials, serial)
	}
	matches := func(row expect.Row) bool {
		serial, _ := serialOf(row.Item)
		return inRange(row) && isShown(serial)
	}

	bounds := fmt.Sprintf("n:%d..%d", serials[0], serials[len(serials)-1])
	c := newCommand("items delete", "--collection", collection, "--confirm="+collection)
	if r.IntN(3) == 0 {
		c.args = append(c.args, "--filter", "shown:true", "--filter", bounds)
		c.tags = []string{tagRepeatedFlag}
	} else {
		c.args = append(c.args, "--filter", "shown:true,"+bounds)
	}

	c.begin = func(by expect.Source) func(expect.Outcome) {
		// If the other items in the range disappear, this entry makes the ledger blame the command.
		x.deleting(inRange)(by)(expect.Refused)
		return x.deleting(matches)(by)
	}
	return c
}

// importCommand returns a command that imports a CSV file into the default collection. cells follow each row's id.
func (x *crossing) importCommand(name, kind, header, cells string) *command {
	var rows []expect.Row
	text := header + "\n"
	for range importedRows {
		id := x.workload.newID()
		x.bare[id] = true
		rows = append(rows, expect.Row{Collection: replicated, Kind: kind, Item: id})
		text += id + "," + cells + "\n"
	}

	c := newCommand(name, x.write(rows[0].Item+".csv", text), "--yes", "--timeout", "40s")
	c.begin = x.writing(rows...)
	return c
}

func (x *crossing) importItems(*rand.Rand) *command {
	return x.importCommand("import items", api.KindItem, "id,title", "plain")
}

func (x *crossing) importSignals(*rand.Rand) *command {
	return x.importCommand("import signals", api.KindSignal, "item,signal", "view")
}

func (x *crossing) importEmbeddings(*rand.Rand) *command {
	return x.importCommand("import embeddings", api.KindEmbedding, "item,d0,d1", "0.6,0.8")
}

// importExport exports a collection, deletes it, and returns the command that loads it again.
func (x *crossing) importExport(r *rand.Rand) *command {
	collection := oneOf(r, limitedCollections()...)
	file := filepath.Join(x.dir, x.workload.newID()+".ndjson")
	if x.runAndCheck(newCommand("export", file, "--collection", collection, "--timeout", "20s"))[0].exit != exitcode.OK {
		return nil
	}
	if x.runAndCheck(x.deleteCommand(collection))[0].exit != exitcode.OK {
		return nil
	}

	var exported expect.Replica
	applyFile(&exported, file)
	c := newCommand("import export", file, "--yes", "--timeout", "40s")
	c.begin = x.refilling(exported.Rows())
	return c
}

// refilling returns a command's begin function that records how rows return to a deleted collection.
func (x *crossing) refilling(rows expect.Rows) func(expect.Source) func(expect.Outcome) {
	var certain, ofErased []expect.Row
	for row := range rows.Only(isTracked) {
		if x.wasDeleted(row.User) {
			ofErased = append(ofErased, row)
		} else {
			certain = append(certain, row)
		}
	}

	return func(by expect.Source) func(expect.Outcome) {
		x.writing(ofErased...)(by)(expect.Unknown) // checkErasures knows which of these may return.
		return x.writing(certain...)(by)
	}
}

// applyFile applies the lines of an export or of a forwarder's file to replica. It skips an incomplete last line.
func applyFile(replica *expect.Replica, path string) {
	text, _ := os.ReadFile(path) // A forwarder may have renamed the file. The comparison then fails, and is repeated.
	for line := range strings.Lines(string(text)) {
		var change api.Change
		if json.Unmarshal([]byte(line), &change) == nil {
			replica.Apply(change)
		}
	}
}
