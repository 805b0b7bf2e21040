package table

import "testing"

func TestColumns_SerialDates(t *testing.T) {
	check(t, []fileCase{
		{name: "by the name", file: "released;created_at\n45760;45760,5\n", want: rows(`released="2025-04-13" created_at="2025-04-13T12:00:00"`)},
		{name: "other numbers", file: "price,update,released,date\n45760,45760,1984,20250413\n", want: rows("price=45760 update=45760 released=1984 date=20250413")},
		{name: "the flags", file: "since,date\n45760,45760\n", opts: Options{Dates: rows("since"), Numbers: rows("date")}, want: rows(`since="2025-04-13" date=45760`)},
	})
}
