package cluster

import (
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv"
)

func TestImport_KeepsTheStoredFormOfAColumn(t *testing.T) {
	testenv.Slow(t)
	try := shops(t)

	try("types", func(s shop) {
		const file = "sku,ean,discount\na,4006381333931,5%\n"
		s.load(0, "items", file, "--yes --number ean --text discount")
		s.load(0, "items", file, "--yes", "--text ean", "--number discount")
		s.has("a", `{"discount":"5%","ean":4006381333931}`)

		s.load(0, "items", file, "--yes --text ean --number discount")
		s.load(0, "items", file, "--yes")
		s.has("a", `{"discount":5,"ean":"4006381333931"}`)
	})

	try("units", func(s shop) {
		s.load(0, "items", "sku,volume\na,750 ml\n", "--yes")
		s.load(exitcode.Usage, "items", "sku,volume\na,0.75 l\n", "--yes", `the unit "ml"`, "--number volume")
		s.has("a", `{"volume":750}`)

		s.load(0, "items", "sku,volume\na,0.75 l\n", "--yes --number volume")
		s.load(0, "items", "sku,volume\na,1 l\n", "--yes")
		s.has("a", `{"volume":1}`)
	})

	try("floats", func(s shop) {
		s.load(0, "items", "id,stock\n7.0,1\n", "--yes --text id")
		s.load(0, "items", "id,stock\n8.0,3\n7.0,2\n", "--yes")
		s.has("7.0", `{"stock":2}`)
		s.has("8.0", `{"stock":3}`)

		s.load(0, "signals", "user,item\n12901.0,7.0\n", "--yes --text user")
		s.load(0, "signals", "user,item\n12901.0,8.0\n", "--dry-run", `"item":"8.0"`, `"user":"12901.0"`)
	})

	try("integers", func(s shop) {
		s.load(0, "items", "id,stock\n7,1\n", "--yes")
		s.load(0, "signals", "user,item\n12901,7\n", "--yes")
		s.load(0, "signals", "user,item\n12901.0,7.0\n", "--dry-run", `"item":"7"`, `"user":"12901"`)
	})
}
