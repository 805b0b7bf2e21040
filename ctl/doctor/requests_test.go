package doctor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestRequestErrors(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		code      api.Code
		count     uint64
		succeeded uint64
		age       time.Duration
		bad       bool
	}{
		"a tenth has a wrong key":  {api.CodeUnauthorized, 100, 900, 0, true},
		"a tenth fails":            {api.CodeNoLeader, 100, 900, 0, true},
		"the errors have ended":    {api.CodeUnauthorized, 100, 900, 11 * time.Second, false},
		"a hundredth":              {api.CodeBadRequest, 100, 9900, 0, false},
		"a few on an idle cluster": {api.CodeBadRequest, 3, 0, 0, false},
		"items that do not exist":  {api.CodeNotFound, 900, 100, 0, false},
	} {
		s := sound()
		kind := api.RequestKind{Route: "GET /feed", Collection: "films", Key: "shop", Status: api.NewProblem(tc.code, "").Status, Code: tc.code}
		for _, r := range s.Regions {
			r.Upkeep.Minutes = nil
		}
		s.Regions[0].Upkeep.Succeeded = tc.succeeded
		s.Regions[1].Upkeep.Failing = []api.RequestRow{{RequestKind: kind, Count: tc.count, LastAt: s.At.Add(-tc.age)}}
		f := doctor.RequestErrors(s.Status)
		if f.Bad() != tc.bad || f.Fails() || tc.bad && (*f.Measured != 10 || !strings.HasPrefix(f.Detail, string(tc.code)+" on GET /feed in films with the key shop;")) {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

func TestRequestsFail_NamesItsRow(t *testing.T) {
	t.Parallel()
	s := sound()
	minute := api.RequestCount{Requests: 100, Failed: 10}
	for _, r := range s.Regions {
		r.Upkeep.Minutes = []api.RequestCount{minute, minute, minute}
		r.Upkeep.Failing = []api.RequestRow{
			{RequestKind: api.RequestKind{Route: "POST /items", Status: 400, Code: api.CodeBadRequest}, Count: 500},
			{RequestKind: api.RequestKind{Route: "GET /feed", Collection: "films", Key: "shop", Status: 429, Code: api.CodeOverloaded}, Count: 10},
		}
	}
	f := doctor.Named("requests_fail").Check(s)
	if !f.Fails() || f.Command != "tidalctl requests" || !strings.HasPrefix(f.Detail, "overloaded on GET /feed in films with the key shop;") {
		t.Errorf("%+v", f)
	}
}
