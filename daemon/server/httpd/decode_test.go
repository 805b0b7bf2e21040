package httpd

import (
	"errors"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestParams(t *testing.T) {
	t.Parallel()
	known := append([]string{"limit", "user", "diversity", "ack"}, readParams...)
	for _, tc := range []struct{ query, wantErr string }{
		{query: ""},
		{query: "limit=20&user=u&consistency=linearizable&min_index=18446744073709551615"},
		{query: "diversity=a:b:1000&ack=leader"},
		{query: "colour=us", wantErr: `bad_request: colour: this route has no such parameter; it accepts ["limit" "user" "diversity" "ack" "consistency" "min_index" "max_lag" "region"]`},
		{query: "diversity=genre", wantErr: `bad_request: diversity: "genre" has no number; expected attribute:number`},
		{query: "diversity=genre:0", wantErr: `bad_request: diversity: 0 is below the minimum of 1`},
		{query: "diversity=:2", wantErr: `bad_request: diversity: is empty; an id has 1 to 256 bytes`},
		{query: "ack=local", wantErr: `bad_request: ack: local is only possible with POST /signals and POST /hardnegs; here, use quorum or leader`},
		{query: "limit=1&limit=2", wantErr: `bad_request: limit: given 2 times`},
		{query: "limit=%zz", wantErr: `bad_request: the query is malformed: invalid URL escape "%zz"`},
		{query: "limit=0", wantErr: `bad_request: limit: 0 is below the minimum of 1`},
		{query: "limit=1001", wantErr: `bad_request: limit: 1001 is above the limit 1000`},
		{query: "limit=-1", wantErr: `bad_request: limit: "-1" is not a whole number`},
		{query: "limit=99999999999999999999", wantErr: `bad_request: limit: "99999999999999999999" is above the limit 1000`},
		{query: "user=", wantErr: `bad_request: user: is empty; an id has 1 to 256 bytes`},
		{query: "user=%ff", wantErr: `bad_request: user: "\xff" is not valid UTF-8`},
		{query: "consistency=strong", wantErr: `bad_request: consistency: "strong" is neither local nor linearizable`},
	} {
		p, err := parseParams(tc.query, known)
		if err == nil {
			_, err = p.uint("limit", 20, 1, 1000)
		}
		if err == nil {
			_, err = p.id("user", "")
		}
		if err == nil {
			_, err = p.read()
		}
		if err == nil {
			_, err = p.diversity()
		}
		if err == nil {
			_, err = p.ack("quorum")
		}
		if tc.query == "limit=99999999999999999999" && err != nil {
			if p, _ := errors.AsType[*api.Problem](err); p.Threshold != nil {
				t.Errorf("a number beyond uint64 is not measured")
			}
		}
		got := ""
		if err != nil {
			got = err.Error()
		}
		if got != tc.wantErr {
			t.Errorf("%s: %s\n   want %s", tc.query, got, tc.wantErr)
		}
	}
}
