package transfer

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestRefusedForSalt(t *testing.T) {
	t.Parallel()
	const (
		salt = "0123456789abcdef0123456789abcdef"
		hash = "fedcba9876543210fedcba9876543210"
		line = `{"id":"h-7","kind":"interaction","collection":"films","item":"alien","ts":"2025-01-02T00:00:00Z","means":"seen","salt":"` + salt + `","user_hash":"` + hash + `"}`
	)
	for name, tc := range map[string]struct {
		code     api.Code
		from, to string // an edit of the line
		want     bool
	}{
		"a valid interaction": {code: api.CodeBadRequest, want: true},
		"another code":        {code: api.CodeUnknownSignal},
		"another kind":        {code: api.CodeBadRequest, from: "interaction", to: "signal"},
		"no item":             {code: api.CodeBadRequest, from: "alien"},
		"a short salt":        {code: api.CodeBadRequest, from: salt, to: "01"},
		"a salt of zeros":     {code: api.CodeBadRequest, from: salt, to: strings.Repeat("0", 32)},
		"no user":             {code: api.CodeBadRequest, from: hash},
		"an unknown meaning":  {code: api.CodeBadRequest, from: "seen", to: "heard"},
		"an invalid time":     {code: api.CodeBadRequest, from: "2025", to: "year"},
		"an unknown field":    {code: api.CodeBadRequest, from: "means", to: "says"},
	} {
		r := load.Refusal{Code: tc.code, Line: load.Line{Text: []byte(strings.Replace(line, tc.from, tc.to, 1))}}
		if got := refusedForSalt(r); got != tc.want {
			t.Errorf("%s: refusedForSalt = %t, want %t", name, got, tc.want)
		}
	}
}
