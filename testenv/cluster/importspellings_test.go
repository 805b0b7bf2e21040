package cluster

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv"
)

func TestImport_KeepsStoredSpellings(t *testing.T) {
	testenv.Slow(t)
	try := shops(t)

	try("strings", func(s shop) {
		// The item sorts after a whole page of others, so a sample would miss it.
		var items strings.Builder
		for n := range 1500 {
			fmt.Fprintf(&items, `{"id":"i%d","code":"1","note":"x"}`+"\n", n)
		}
		s.load(0, "items", items.String()+`{"id":"z","code":"12901.0","note":"a.\\nB b"}`, "--yes")

		s.load(0, "items", "id,code,note\n"+`z,12901.0,a.\nB b`+"\n"+`new,7.0,c.\nD d`+"\n", "--yes")
		s.has("z", `{"code":"12901.0","note":"a.\\nB b"}`)
		s.has("new", `{"code":"7","note":"c.\nD d"}`)
	})

	try("ids", func(s shop) {
		const header = "user_id,item_id\n"
		s.load(0, "items", "id,title\n5.0,Mug\n", "--text id --yes")

		s.load(0, "signals", header+"7.0,5.0\n", "--yes")
		s.interactions("7.0", 1)

		// The collection has none of this file's ids.
		s.load(0, "signals", header+"8.0,6.0\n", "--yes")
		s.interactions("8.0", 1)
	})

	try("integers", func(s shop) {
		const header = "user_id,item_id\n"
		s.load(0, "items", "id,title\n5.0,Mug\n", "--text id --yes")
		s.load(0, "signals", header+"7,4\n", "--yes")

		s.load(0, "signals", header+"7.0,5.0\n", "--yes")
		s.interactions("7", 2)

		s.load(0, "signals", header+"8.0,6.0\n", "--yes")
		s.interactions("8", 1)
	})
}

func TestImport_DoesNotSyncAFileThatIsCutOff(t *testing.T) {
	testenv.Slow(t)

	shops(t)("cut", func(s shop) {
		const start = "sku,price,brand\na,1.5,x\nb,9"
		s.load(0, "items", start+"9.5,y\n", "--yes")

		s.load(exitcode.Refused, "items", start, "--delete-missing --max-missing 5% --yes", "file_incomplete", "cut off")
		s.has("b", `{"brand":"y","price":99.5}`)
	})
}

func TestImport_DoesNotSyncAFileThatIsCutInItsLastCell(t *testing.T) {
	testenv.Slow(t)
	try := shops(t)
	const sync = "--delete-missing --max-missing 50% --yes"

	try("number", func(s shop) {
		const start = "sku,price\na,1.5\nb,"
		restock := func() { s.load(0, "items", start+"249.90\nc,3\n", "--yes") }
		restock()
		s.load(exitcode.Refused, "items", start+"2", sync, "file_incomplete", "line 3", "249.9")
		s.load(exitcode.Refused, "items", start+"249.", sync, "file_incomplete")
		s.has("b", `{"price":249.9}`)

		// Each of these files lacks one of the signs of a cut.
		for _, end := range []string{"2\n", `"2"`, "249.90", "249.9", "199", "", "2\nc,3"} {
			s.load(0, "items", start+end, sync)
			restock()
		}
		s.load(0, "items", start+"2", "--yes")
	})
	try("variant", func(s shop) {
		const start = "handle,title,colour\na,Hat,red\na,,"
		s.load(0, "items", start+"green\na,,blue\n", "--yes")
		s.load(exitcode.Refused, "items", start+"gr", sync, "file_incomplete", "green")
		s.load(0, "items", start+"green", sync)
	})
}
