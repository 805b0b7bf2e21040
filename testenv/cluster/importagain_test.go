package cluster

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv"
)

// Each case has a collection of its own with the items a, b and c.
func TestImport_MistakesAndTheirCorrections(t *testing.T) {
	testenv.Slow(t)
	shared := startImporting(t, 1)
	shared.write("items.csv", "id,title\na,A\nb,B\nc,C\n")
	type importText func(exit int, text, flags string, want ...string)
	try := func(name string, steps func(i *importing, signals importText)) {
		t.Run(name, func(t *testing.T) {
			i := &importing{Cluster: shared.Cluster, t: t, network: shared.network}
			i.run(0, "import items items.csv --yes --collection "+name)
			steps(i, func(exit int, text, flags string, want ...string) {
				t.Helper()
				i.write("f.csv", text)
				i.run(exit, "import signals f.csv --yes --collection "+name+" "+flags, want...)
			})
		})
	}
	const differs = "source_differs"

	try("flags", func(i *importing, signals importText) {
		const text = "who,item,timestamp\nu,a,2025-01-02 10:00\nv,b,2025-01-02 11:00\n"
		signals(0, text, "")
		for _, flags := range []string{"--user-column who", "--time-zone Europe/Berlin", "--signal buy", "--time-column=", "--item-column who"} {
			signals(exitcode.Refused, text, flags, differs, "nothing changed")
		}
		signals(exitcode.Refused, "ITEM;Who;Timestamp\r\na;u;2025-01-02 10:00\r\nb;v;2025-01-02 11:00\r\n", "--user-column who", differs)
		i.views("flags", "a", 1)
		signals(0, text, "--user-column who --again", "imported 2 signals")
		signals(0, text, "--user-column who", "skipped 2")
		signals(0, text, "", "skipped 2")
		i.views("flags", "a", 2)
	})
	try("encoding", func(i *importing, signals importText) {
		// The first rows, by which the file is recognized, read differently in Windows-1250.
		const text = "user,item\nPawe\xb3,a\nMicha\xb3,b\n"
		signals(0, text, "--encoding windows-1252")
		signals(exitcode.Refused, text, "--encoding windows-1250", differs, "--encoding windows-1252")
		signals(exitcode.Refused, "user,item\nPaweł,a\nMichał,b\n", "", differs)
		signals(0, text+"Ewa,c\n", "--encoding windows-1252", "imported 1 signal into", "skipped 2")
		i.views("encoding", "a", 1)
	})
	try("misencoded", func(i *importing, signals importText) {
		// The invalid byte lies beyond the reader's look-ahead of 4 MiB.
		start := "user,item,note\n" + strings.Repeat("u,a,"+strings.Repeat("x", 1000)+"\n", 5000)
		signals(exitcode.Usage, start+"Pawe\xb3,b,\n", "", "line 5002", "--encoding windows-1252")
		i.views("misencoded", "a", 0)
	})
	try("untyped", func(i *importing, signals importText) {
		// Naming the column refuses the first rows, by which the file would be recognized.
		const text = "user,item,feedback_type\nu,a,\nu,b,\nu,c,view\nv,c,like\n"
		signals(0, text, "")
		signals(exitcode.Refused, text, "--signal-column feedback_type", differs)
		i.views("untyped", "c", 1)
	})
	try("limit", func(_ *importing, signals importText) {
		signals(0, "user,item,rating,ts\nu,a,3,1700000000\nu,b,5,1700000060\n", "")
		signals(exitcode.Refused, "user;item;rating;ts\nu;a;3,0;2023-11-14 22:13:20\nu;b;5,0;2023-11-14 22:14:20\n", "--dislike-up-to 3", differs)
	})
	try("first", func(i *importing, signals importText) {
		signals(exitcode.Partial, "user,item\nu,\nv,b\n", "", "imported 1 signal into")
		signals(exitcode.Refused, "user,item\nu,a\nv,b\n", "", differs)
		signals(0, "line,reason,user,item\n2,empty,u,a\n", "", "imported 1 signal into")
		i.views("first", "b", 1)
	})
	try("last", func(i *importing, signals importText) {
		const good, corrected = "user,item,ts\nu,a,2025-01-02\nv,b,2025-01-03\n", "w,c,2025-01-04\n"
		signals(exitcode.Partial, good+"w,c,bad\n", "", "imported 2 signals")
		signals(0, "line,reason,user,item,ts\n4,time,"+corrected, "", "imported 1 signal into")
		signals(exitcode.Refused, good+corrected, "", differs)
		signals(exitcode.Refused, good+corrected+"x,a,2025-01-05\n", "--dry-run", differs)
		i.views("last", "c", 1)
		signals(exitcode.Partial, good+"w,c,bad\nx,a,2025-01-05\n", "", "imported 1 signal into", "skipped 2")
		signals(0, good+"x,a,2025-01-05\ny,a,2025-01-06\n", "", "imported 1 signal into", "skipped 3")
	})
	try("many", func(_ *importing, signals importText) {
		rest := strings.Repeat("v,b\n", 20)
		signals(exitcode.Partial, "user,item\n"+strings.Repeat("u,\n", 20)+rest, "")
		signals(exitcode.Refused, "user,item\n"+strings.Repeat("u,a\n", 20)+rest, "", differs)
	})
	try("named", func(_ *importing, signals importText) {
		signals(0, "user,item\nu,a\n", "--source monday")
		signals(0, "user,item\nu,a\nv,b\n", "", "imported 1 signal into", "skipped 1")
		signals(0, "user,item\nu,a\nv,b\n", "--source monday", "imported 0 signals")
		signals(0, "user,item\nv,b\nu,a\n", "", "imported 2 signals") // Without times, equal rows may be other events.
	})
	try("future", func(_ *importing, signals importText) {
		const text = "user,item,ts\nu,a,2162-01-02\nv,b,2025-01-02\n"
		signals(0, text, "--dry-run", "1 of 2 events are in the future", "line 2")
		signals(exitcode.Partial, text, "", "line 2: the time 2162-01-02T00:00:00Z is in the future")
		signals(exitcode.Refused, strings.Replace(text, "2162", "2025", 1), "", differs)
	})
	try("outlier", func(_ *importing, signals importText) {
		const text = "user,item,rating\nu,a,3\nu,b,5\n"
		signals(0, text, "")
		signals(exitcode.Partial, text+"u,c,44\n", "", "a rating above 2 becomes", "1 of 3 rows will be refused", "imported 0 signals", "skipped 2", "is 44")
	})
	try("preview", func(i *importing, signals importText) {
		signals(0, "user,item\nu,a\nv,b\n", "")
		signals(0, "user,item\nu,a\nv,b\nw,c\n", "--dry-run", "the first 2 of 3 events", "will be skipped")
		signals(0, "user,item\nu,a\nv,b\n", "", "all 2 events", "will be skipped")
		signals(exitcode.Refused, "user,item\nu,a\nw,c\n", "--dry-run", differs)
		signals(0, "user,item\nu,a\nw,c\n", "--dry-run --again")
		i.views("preview", "c", 0)
	})
	try("type", func(_ *importing, signals importText) {
		const text = "user,item,rating,type\nu,a,5,movie\nu,b,1,series\n"
		signals(0, text, "--dry-run", `"signal":"low_rating"`, "not imported: type")
		signals(0, text, "--dry-run --signal-column type", `"signal":"movie"`)
		signals(exitcode.Refused, "user,item,rating,event\nu,a,5,rate\n", "--dry-run", "--rating-column rating")
	})
	try("feedback", func(i *importing, signals importText) {
		// Earlier releases ignored the column, as the empty flag does.
		const text = "feedback_type,user,item\nstar,u,a\ndislike,v,b\n"
		signals(0, text, "--dry-run", `1 row as "dislike"`, `1 row as "star"`)
		signals(0, text, "--signal-column=", `2 rows as "view"`)
		signals(0, text+"star,w,a\n", "", "imported 1 signal into", "skipped 2", "keeps the signal types of its earlier import")
		i.views("feedback", "a", 2)
		signals(0, "feedback_type,user,item\ndislike,x,c\n", "", `1 row as "dislike"`)
	})
	try("unrated", func(_ *importing, signals importText) {
		const text = "user,item,rating\nu,a,0\nu,b,9\nv,a,0\n"
		signals(exitcode.Refused, text, "", `2 rows as "low_rating"`, "--unrated=0")
		signals(0, text, "--unrated 0", `2 rows as "view"`)
		signals(0, text, "", "skipped 3")
		signals(0, "user,item,rating\nw,c,0\n", "", `1 row as "view"`)
	})
	try("export", func(i *importing, _ importText) {
		i.run(0, "export all.ndjson.gz --collection export")
		for _, kind := range []string{"items", "signals", "embeddings"} {
			i.run(exitcode.Usage, "import "+kind+" all.ndjson.gz --dry-run", "tidalctl import export")
		}
		i.write("own.ndjson", `{"kind":"export","version":1,"at":"dock 4","id":"x"}`+"\n")
		i.run(0, "import items own.ndjson --dry-run")
	})
	try("lists", func(i *importing, _ importText) {
		i.write("lists.csv", "id,genres,tags,cast\n1,a,\"[\"\"x\"\"]\",\n2,b,,\n3,c,,\n4,a|b,,['Al']\n")
		i.run(0, "import items lists.csv --dry-run", "--list genres", "--list tags", "--list cast")
	})
}
