package record

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
)

const (
	someHash = `"000102030405060708090a0b0c0d0e0f"`
	someTime = `"2026-01-02T00:00:00Z"`
)

// facts has lists of facts, with the field for which each is refused.
var facts = map[string]string{
	`[{"origin":"books"}]`:                                                                             "",
	`[{"source":{"name":"s","lines":3,"mark":"m"}}]`:                                                   "",
	`[{"deleted_user":{"user_hash":` + someHash + `,"at":` + someTime + `}}]`:                          "",
	`[{"key":{"hash":` + someHash + `,"expires":` + someTime + `,"refused":{"unknown_signal":[2]}}}]`:  "",
	`[{"key":{"hash":` + someHash + `,"expires":` + someTime + `,"refused":{"unknown_signal":[-1]}}}]`: "applied.key.refused",
	`[{"key":{"hash":` + someHash + `,"expires":` + someTime + `,"refused":{"no such code":[0]}}}]`:    "applied.key.refused",
	`[{"key":{"hash":` + someHash + `}}]`:                                                              "applied.key.expires",
	`[{"key":{"hash":"12","expires":` + someTime + `}}]`:                                               "applied.key.hash",
	`[{"deleted_user":{"user_hash":` + someHash + `}}]`:                                                "applied.deleted_user.at",
	`[{"source":{"lines":3}}]`:                                                                         "applied.source.name",
	`[{"source":{"name":"s","mark":"` + strings.Repeat("m", api.MaxMarkBytes+1) + `"}}]`:               "applied.source.mark",
	`[{"origin":"a","source":{"name":"s"}}]`:                                                           "applied",
	`[{"origin":"a"},{"origin":"b"}]`:                                                                  "applied",
	`[{"origen":"a"}]`:                                                                                 "applied",
	`[]`:                                                                                               "applied",
	`null`:                                                                                             "applied",
}

func factLine(list string) []byte {
	return []byte(`{"id":"00000000-5","kind":"applied","collection":"films","applied":` + list + `}`)
}

func TestChange_NamesTheFieldOfABadFact(t *testing.T) {
	t.Parallel()
	for list, field := range facts {
		var d Decoder
		err := d.Change(factLine(list))
		switch {
		case field == "" && (err != nil || d.Out.Count() != 1):
			t.Errorf("%s gives %d records: %v", list, d.Out.Count(), err)
		case field != "" && (err == nil || api.ProblemOf(err).Field != field || d.Out.Count() != 0):
			t.Errorf("%.80s gives %d records and the error %v, want one for %s", list, d.Out.Count(), err, field)
		}
	}
}

// FuzzFact checks that every member can decode the record of a fact that was accepted.
func FuzzFact(f *testing.F) {
	for list := range facts {
		f.Add(list)
	}
	f.Fuzz(func(t *testing.T, list string) {
		var d Decoder
		if d.Change(factLine(list)) != nil {
			return
		}
		if _, err := command.DecodeWrite(d.Out.Bytes()); err != nil {
			t.Fatalf("%q: %v", list, err)
		}
	})
}
