package cluster

import (
	"os"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv"
)

// nightlySync holds the flags of the nightly job in the import guide.
const nightlySync = "--delete-missing --max-missing 5% --yes"

func TestImport_RefusesAColumnThatLostItsValues(t *testing.T) {
	testenv.Slow(t)
	try := shops(t)
	const header = "sku,title,price\n"

	for name, text := range map[string]string{
		"short-rows":    header + "a,Hat\nb,Cap\n",
		"empty-cells":   header + "a,Hat,\nb,Cap,\n",
		"errors":        header + "a,Hat,#N/A\nb,Cap,#REF!\n",
		"text-errors":   header + "a,#N/A,10\nb,#REF!,20\n",
		"nulls":         `{"sku":"a","title":"Hat","price":null}` + "\n" + `{"sku":"b","title":"Cap","price":null}`,
		"empty-strings": `[{"sku":"a","title":"","price":10},{"sku":"b","title":"","price":20}]`,
	} {
		try(name, func(s shop) {
			s.load(0, "items", header+"a,Hat,10\nb,Cap,20\n", nightlySync)
			s.stops("items", text, nightlySync, "2 of 2", "--replace")
			s.stops("items", text, "", "--replace")
			s.has("a", `{"price":10,"title":"Hat"}`)

			s.load(0, "items", text, nightlySync+" --replace")
			s.load(0, "items", text, nightlySync)
		})
	}

	try("sale", func(s shop) {
		const header, others = "sku,price,sale_price\n", "c,30,\nd,40,\ne,50,\n"
		const during, after = header + "a,10,8\nb,20,15\n", header + "a,10,\nb,20,\n"

		s.load(0, "items", during+others, nightlySync)
		s.load(0, "items", after+others, nightlySync)
		s.has("a", `{"price":10}`)

		// All items in this file lose the attribute, but they are a minority of the collection.
		s.load(0, "items", during, "--yes")
		s.load(0, "items", after, "--yes")
		s.has("a", `{"price":10}`)
	})
}

func TestImport_ProtectsVariants(t *testing.T) {
	testenv.Slow(t)
	try := shops(t)
	const header = "handle,title,size\n"
	const hat, scarf = "a,Hat,S\na,,M\na,,L\n", "b,Scarf,S\nb,,M\nb,,L\n"

	try("rows", func(s shop) {
		s.load(0, "items", header+hat+scarf, nightlySync)
		s.load(exitcode.Refused, "items", header+hat+"b,Scarf,S\n", nightlySync, "too_many_missing", "2 of", "6 variants")
		s.load(exitcode.Refused, "items", header+"a,Hat,S\nb,Scarf,S\n", nightlySync+" --replace", "too_many_missing", "4 of")
		s.stops("items", header+"a,Hat,S\nb,Scarf,S\n", "", "4 of", "--replace")
		s.has("b", `{"size":"S","title":"Scarf","variants":[{"size":"S"},{"size":"M"},{"size":"L"}]}`)

		s.load(0, "items", header+hat+"b,Scarf,S\nb,,M\n", "--delete-missing --max-missing 20% --yes", "1 variant missing from the file will be removed")
		s.load(0, "items", header+"a,Hat,S\n", "--yes", "2 variants missing from the file will be removed")
		s.has("a", `{"size":"S","title":"Hat","variants":[{"size":"S"}]}`)
	})
	try("arrays", func(s shop) {
		const whole = `[{"id":"a","variants":[{"size":"S"},{"size":"M"}]}]`
		s.load(0, "items", whole, nightlySync)
		s.load(0, "items", whole, nightlySync)
		s.load(exitcode.Refused, "items", `[{"id":"a","variants":[{"size":"S"}]}]`, nightlySync, "too_many_missing")
	})
}

func TestImport_ProtectsTheValuesOfVariants(t *testing.T) {
	testenv.Slow(t)
	try := shops(t)
	const header = "handle,title,size,price\n"

	try("rows", func(s shop) {
		const hat, scarf = "a,Hat,S,1\na,,M,2\na,,L,3\n", "b,Scarf,S,4\nb,,M,5\nb,,L,6\n"
		const bareHat, bareScarf = "a,Hat,S,1\na,,M,\na,,L,\n", "b,Scarf,S,4\nb,,M,\nb,,L,\n"
		s.load(0, "items", header+hat+scarf, nightlySync)
		s.stops("items", header+bareHat+bareScarf, nightlySync, "4 of 6 variants", `"price"`, "--replace")
		s.stops("items", header+bareHat+bareScarf, "--merge", "4 of 6 variants")

		s.load(0, "items", header+hat+bareScarf, nightlySync, `"variants.price" from 1 item`)
		s.load(0, "items", header+bareHat+bareScarf, nightlySync+" --replace")
		s.load(0, "items", header+bareHat+bareScarf, nightlySync)
	})
	try("a-sale-in-arrays", func(s shop) {
		const sale, regular = `"variants":[{"price":1,"was":2},{"price":1,"was":2}]}` + "\n", `"variants":[{"price":2},{"price":2}]}` + "\n"
		s.load(0, "items", `{"id":"a",`+sale+`{"id":"b",`+sale, nightlySync)
		s.stops("items", `{"id":"a",`+regular+`{"id":"b",`+regular, nightlySync, "--clear-empty")
		s.load(0, "items", `{"id":"a",`+regular+`{"id":"b",`+regular, nightlySync+" --clear-empty variants.was")
		s.has("a", `{"variants":[{"price":2},{"price":2}]}`)
	})
	try("a-sale-on-first-rows", func(s shop) {
		s.load(0, "items", "handle,title,size,variant was\na,Hat,S,9\na,,M,\n", nightlySync)
		s.has("a", `{"size":"S","title":"Hat","variant was":9,"variants":[{"size":"S","variant was":9},{"size":"M"}]}`)
	})
	try("first-rows", func(s shop) {
		s.load(0, "items", header+"a,Hat,S,1\na,,M,2\na,,L,3\nb,Cap,S,4\nb,,M,5\nb,,L,6\n", nightlySync)
		s.stops("items", header+"a,Hat,S,\na,,M,2\na,,L,3\nb,Cap,S,\nb,,M,5\nb,,L,6\n", nightlySync, "2 of 6 variants", `"price"`)
	})
	try("few-continuation-rows", func(s shop) {
		const others = "c,Bag,S,5\nd,Belt,S,6\n"
		s.load(0, "items", header+"a,Hat,S,1\na,,M,2\nb,Cap,S,3\nb,,M,4\n"+others, nightlySync)
		s.stops("items", header+"a,Hat,S,1\na,,M,\nb,Cap,S,3\nb,,M,\n"+others, nightlySync, "2 of 6 variants")
	})
	try("arrays", func(s shop) {
		items := func(variants string) string {
			return `{"id":"a","variants":[` + variants + "]}\n" + `{"id":"b","variants":[` + variants + "]}\n"
		}
		s.load(0, "items", items(`{"sku":"S","price":1,"sale":1},{"sku":"M","price":2},{"sku":"L","price":3}`), nightlySync)
		s.stops("items", items(`{"sku":"S","price":null},{"sku":"M","price":null},{"sku":"L"}`), nightlySync, "6 of 6 variants", `"price"`)
		s.stops("items", items(`{"sku":"","price":1},{"sku":"","price":2},{"sku":"","price":3}`), nightlySync, `"sku"`)
		s.load(0, "items", items(`{"sku":"S","price":1},{"sku":"M","price":2},{"sku":"L","price":3}`), nightlySync)
	})
	try("null-lists", func(s shop) {
		s.load(0, "items", `[{"id":"a","variants":[{"price":1}]},{"id":"b","variants":[{"price":2}]}]`, nightlySync)
		s.stops("items", `[{"id":"a","variants":null},{"id":"b","variants":null}]`, nightlySync, "2 of 2 variants")
	})
}

func TestImport_DoesNotCountImagesAsVariants(t *testing.T) {
	testenv.Slow(t)

	shops(t)("images", func(s shop) {
		const header = "Handle,Title,Variant SKU,Image Src,Image Position\n"
		const hat, scarf = "a,Hat,S,a.jpg,1\na,,M,,\n", "b,Scarf,S,b.jpg,1\nb,,M,,\n"
		s.load(0, "items", header+hat+"a,,,c.jpg,2\na,,,d.jpg,3\n"+scarf+"b,,,e.jpg,2\n", nightlySync)
		s.load(0, "items", header+hat+scarf, nightlySync)

		// A new image does not make up for a missing variant.
		s.load(exitcode.Refused, "items", header+hat+"b,Scarf,S,b.jpg,1\nb,,,e.jpg,2\n", nightlySync, "too_many_missing", "4 variants")
	})
}

func TestImport_TakesAMissingJSONKeyForAnEmptyCell(t *testing.T) {
	testenv.Slow(t)

	shops(t)("sale", func(s shop) {
		const others = `{"id":"b","title":"Cap","price":20}` + "\n" + `{"id":"c","title":"Bag","price":30}` + "\n"
		s.load(0, "items", others+`{"id":"a","title":"Hat","price":10,"sale_price":5}`, nightlySync)
		s.stops("items", `{"id":"a","price":9}`, "", `no column for "title",`, "--merge")

		s.load(0, "items", others+`{"id":"a","title":"Hat","price":10}`, nightlySync, `"sale_price" from 1 item`)
		s.has("a", `{"price":10,"title":"Hat"}`)
	})
}

func TestImport_DoesNotTakeADuplicateForAVariant(t *testing.T) {
	testenv.Slow(t)
	try := shops(t)
	const clean = "sku,title,price,sale\na,Hat,10,yes\nb,Cap,20,\n"
	const doubled = "sku,title,price,sale\na,Hat,10,yes\na,Hat,8,\nb,Cap,20,\n"

	try("titled", func(s shop) {
		s.load(0, "items", clean, nightlySync)
		s.stops("items", doubled, nightlySync, "line 3", "--repeated-ids last")
		s.load(0, "items", doubled, nightlySync+" --repeated-ids last")
		s.has("a", `{"price":8,"title":"Hat"}`)
	})
	try("untitled", func(s shop) {
		s.stops("items", "sku,label,price,sale\na,Hat,10,yes\na,Hat,8,\nb,Cap,20,\n", "", "line 3", "--repeated-ids last")
		s.load(0, "items", "sku,label,price,sale\na,Hat,10,yes\na,,8,\nb,Cap,20,\n", "--yes", "1 continuation row")
	})
	try("named", func(s shop) {
		s.load(0, "items", "name,brand,size\nWool hat,Acme,S\nWool hat,,L\n", "--yes --id-column name", "1 continuation row")
	})
	try("undo", func(s shop) {
		s.load(0, "items", doubled, nightlySync+" --repeated-ids variants")

		// Other items keep their variants here, so this one must still match the same filters.
		s.load(0, "items", "sku,title,price\nb,Cap,20\n", "--replace --yes")
		s.has("b", `{"price":20,"title":"Cap","variants":[{"price":20,"title":"Cap"}]}`)

		s.load(0, "items", clean, "--delete-missing --replace --yes")
		s.load(0, "items", clean, nightlySync)
		s.has("a", `{"price":10,"sale":"yes","title":"Hat"}`)
		s.has("b", `{"price":20,"title":"Cap"}`)
	})
}

func TestImport_DoesNotSyncAFileThatEndsWithAnError(t *testing.T) {
	testenv.Slow(t)

	shops(t)("error", func(s shop) {
		const whole = "sku,title,price\na,Hat,10\nb,Cap,20\n"
		s.load(0, "items", whole, nightlySync)
		s.load(exitcode.Refused, "items", whole+"ERROR 2013: Lost connection, retry later\n", nightlySync, "file_incomplete", "line 4")
		s.load(exitcode.Refused, "items", whole+"Killed\n\n", nightlySync, "file_incomplete", "line 4")
		for _, messages := range []string{
			"Warning: query failed, retrying\nFatal error: timeout, giving up\n",
			"Query failed, retrying\nStill no connection, giving up\n",
			"Error,timeout\nError,timeout\n",
			"Fatal error: timeout, retried twice, giving up\n",
		} {
			s.load(exitcode.Refused, "items", "sku,title,note\na,Hat,x\nb,Cap,y\n"+messages, nightlySync+" --replace", "file_incomplete", "line 4")
		}

		// Some programs omit a row's trailing empty cells.
		s.load(0, "items", whole+"c,Bag\nd,Belt\n", nightlySync)
	})
}

func TestImport_SaysWhatOverlapSkipLeftOut(t *testing.T) {
	testenv.Slow(t)

	shops(t)("skipped", func(s shop) {
		const header, overlapping = "user,item,ts\n", "u3,b,2025-01-06\n"
		const second = header + overlapping + "u4,c,2025-01-08\n"
		s.load(0, "items", "id\na\nb\nc\n", "--yes")
		s.load(0, "signals", header+"u1,a,2025-01-05\nu2,a,2025-01-07\n", "--yes")

		s.load(0, "signals", second, "--yes --overlap skip", "skipped 1 within the time ranges of earlier files")
		s.load(0, "signals", second, "--yes --overlap skip", "skipped 2 that an earlier run imported or left out")
		s.load(exitcode.Refused, "signals", second, "--yes --overlap count", "source_differs", "2025-01-06", "--source")

		s.load(0, "signals", header+overlapping, "--yes --source rest --overlap count", "imported 1 signal into")
		s.load(0, "signals", second+"u5,c,2025-01-09\n", "--yes --overlap count", "imported 1 signal into", "left out")
		s.views("skipped", "b", 1)
		s.views("skipped", "c", 2)

		s.load(0, "signals", second, "--yes --again")
		s.load(0, "signals", second, "--yes --overlap count", "all 2 events were imported")
	})
}

func TestImport_ReadsItsOwnExportWithoutAWarning(t *testing.T) {
	testenv.Slow(t)

	shops(t)("own", func(s shop) {
		s.load(0, "items", "sku,title\na,Hat\nb,Cap\n", "--yes")
		s.run(0, "export out.csv --collection own")
		text, err := os.ReadFile("out.csv")
		if err != nil {
			s.t.Fatal(err)
		}

		s.quiet("items", string(text), "")
		s.load(0, "items", "id,title\n1,Hat\n", "--dry-run", "--id-column sku")
	})
}

func TestImport_ContinuesAFileAfterAUserWasRemovedFromIt(t *testing.T) {
	testenv.Slow(t)

	shops(t)("orders", func(s shop) {
		const start, last = "user,item,ts\nu1,a,2025-01-01\nu2,a,2025-01-02\n", "u4,a,2025-01-04\n"
		const edited = start + last + "u5,a,2025-01-05\n"
		s.load(0, "items", "id\na\n", "--yes")
		s.load(0, "signals", start+"zoe,a,2025-01-03\n"+last, "--yes")

		s.load(exitcode.Refused, "signals", edited, "--yes", "source_differs")
		s.load(0, "signals", edited, "--yes --source orders-2 --overlap skip", "imported 1 signal into")
		s.load(0, "signals", edited+"u6,a,2025-01-06\n", "--yes --source orders-2", "imported 1 signal into")
		s.views("orders", "a", 6)
	})
}
