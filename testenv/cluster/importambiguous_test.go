package cluster

import (
	"os"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// stops fails unless the import of text is refused as ambiguous, with a message that has each of want.
func (s shop) stops(kind, text, flags string, want ...string) {
	s.t.Helper()
	s.load(exitcode.Refused, kind, text, flags+" --yes", append(want, "file_ambiguous", "nothing changed")...)
}

// interactions fails unless user has n interactions.
func (s shop) interactions(user string, n int) {
	s.t.Helper()
	var history api.UserHistory
	s.Until("a history", func() error {
		return s.Get(s.Members[0], "/users/"+user+"?consistency=linearizable&collection="+s.name, &history)
	})
	if len(history.Interactions) != n {
		s.t.Errorf("%s has the interactions %v, want %d", user, history.Interactions, n)
	}
}

func TestImport_StoresWhatTheFileMeansOrNothing(t *testing.T) {
	testenv.Slow(t)
	try := shops(t)
	const items, events = "id,title\na,A\nb,B\n", "user,item,ts\n"

	try("columns", func(s shop) {
		s.load(0, "items", "id,title,price\na,Mug,10\n", "--yes")
		s.stops("items", "id,price\na,9\n", "", "--merge", "--replace")
		s.load(exitcode.Refused, "items", "id,price\na,9\n", "", "file_ambiguous")
		s.has("a", `{"price":10,"title":"Mug"}`)

		s.load(0, "items", "id,title,price\na,Mug,\n", "--yes --delete-missing")
		s.has("a", `{"title":"Mug"}`)
	})
	try("repeats", func(s shop) {
		const sizes = "id,title,size\na,Scarf,S\na,Scarf,L\n"
		s.stops("items", sizes, "", "--repeated-ids variants")
		s.load(0, "items", sizes, "--yes --repeated-ids last")
		s.load(0, "items", "id,title,size\na,Scarf,S\na,Scarf,S\n", "--yes")
	})
	try("export", func(s shop) {
		const attrs = `{"note":"'=1","phone":"+49 30","tags":["-x","y"],"title":"Men's lamp, -20%"}`
		s.load(0, "items", `{"id":"-a",`+attrs[1:], "--yes")
		s.run(0, "export out.csv --collection export")
		text, err := os.ReadFile("out.csv")
		if err != nil {
			s.t.Fatal(err)
		}
		s.load(0, "items", string(text), "--yes", "0 new")
		s.has("-a", attrs)

		const quotation = "id,title\nq,'-ism' explained\n"
		s.stops("items", quotation, "", "--unguard=false")
		s.load(0, "items", quotation, "--yes --unguard=false")
		s.has("q", `{"title":"'-ism' explained"}`)
	})
	try("users", func(s shop) {
		s.load(0, "signals", "user,item\nNULL,a\nada,b\n", "--yes", "imported 2 signals")
		s.interactions("NULL", 0)

		s.stops("signals", "user,item\nNA,c\n", "", "--anonymous=NA")
		s.load(0, "signals", "user,item\nNA,c\n", "--yes --anonymous=NA")
		s.interactions("NA", 0)
	})
	try("former", func(s shop) {
		// These flags read the file as release 0.8.0 did.
		const text = "user,item\nNULL,a\nada,'-b\n"
		s.load(0, "items", items, "--yes")
		s.load(0, "signals", text, "--yes --anonymous= --unguard=false")
		s.load(0, "signals", text+"NULL,b\n", "--yes", "imported 1 signal into", "skipped 2")
		s.views("former", "a", 1)
		s.views("former", "b", 1)
		s.interactions("NULL", 1)
	})
	try("zeros", func(s shop) {
		const text = "user,item,rating\nu,a,0\nu,b,5\n"
		s.stops("signals", text, "", "--unrated=0")
		s.load(0, "signals", text, "--yes --unrated=", `1 row as "low_rating"`)
		s.load(0, "signals", "user,item,rating\nv,a,0\nv,b,4\n", "--yes", `1 row as "low_rating"`)
	})
	try("zone", func(s shop) {
		s.load(0, "signals", events+"u,a,2025-01-06 08:00\n", "--yes --time-zone Asia/Tokyo")
		s.stops("signals", events+"u,a,2025-01-07 08:00\n", "", "--time-zone Asia/Tokyo")
	})
	try("overlap", func(s shop) {
		const shared = "v,b,2025-01-06 20:00\n"
		const second = events + shared + "w,a,2025-01-07 08:00\n"
		s.load(0, "items", items, "--yes")
		s.load(0, "signals", events+"t,a,2025-01-06 07:00\nu,a,2025-01-06 08:00\n"+shared, "--yes")
		s.stops("signals", second, "", "--overlap skip", "--overlap count")
		s.load(0, "signals", second, "--yes --overlap skip", "imported 1 signal into", "skipped 1")
		s.load(0, "signals", second+"x,a,2025-01-07 09:00\n", "--yes", "imported 1 signal into", "skipped 2")
		s.views("overlap", "a", 4)
		s.views("overlap", "b", 1)

		// Other events, corrected rows and other signal types are no duplicates.
		s.load(0, "signals", events+"y,b,2025-01-06 09:00\n", "--yes --overlap count")
		s.load(0, "signals", "line,reason,user,item,ts\n5,time,z,b,2025-01-06 10:00\n", "--yes")
		s.views("overlap", "b", 3)
		s.load(0, "signals", events+"p,a,2025-02-01 08:00\n", "--yes --signal buy")
		s.load(0, "signals", events+"q,a,2025-01-06 09:00\n", "--yes --signal buy")
	})
}
